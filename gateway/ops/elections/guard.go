package elections

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/admin"
)

const (
	pollInterval = 250 * time.Millisecond
	// longestWait bounds one request. It is longer than patience, and shorter than the command line's default timeout.
	longestWait = 12 * time.Second
	// roundLifetime is how long a round counts after the last request.
	roundLifetime = time.Minute
)

// Guard holds forced recoveries back. They share one wait, so that many hopeless partitions take no longer than one. The zero value is
// ready for use, and safe for concurrent use.
type Guard struct {
	mu    sync.Mutex
	round round
}

// round is one wait for all partitions that lacked a leader when it began.
type round struct {
	// running has the incarnations of the nodes that ran at its last use. Any other brings new votes, and so begins another round.
	running  map[msg.NodeID]string
	pending  map[msg.TopicPartition]bool
	progress Progress
	// hopeless is final, or the forced recoveries themselves would look like progress.
	hopeless bool
	used     time.Time
}

// Await returns nil once a partition may be forced, and an error if it has a leader or elections still succeed after longestWait.
// leads confirms with a node that it is the leader, since its announcement may be outdated.
func (g *Guard) Await(ctx context.Context, c *admin.Client, id msg.TopicPartition, leads func(msg.NodeID) bool) error {
	for deadline := c.Clock.Now().Add(longestWait); ctx.Err() == nil; {
		v := look(c)
		t, exists := v.image.TopicByID(id.Topic)
		if !exists || !v.canElect(&t.Partitions[id.Partition]) {
			return nil
		}
		switch leader := v.leader(id); {
		case leader != msg.NoNode && leads(leader):
			return msg.Errorf(kerr.ElectionNotNeeded, "recovering partition %d of %s: node %d leads it; it needs no recovery", id.Partition,
				t.Name, leader)
		case g.release(v, id):
			return nil
		case v.now.After(deadline):
			return msg.Errorf(kerr.LeaderNotAvailable, "recovering partition %d of %s: a majority of its replicas is on running nodes, "+
				"and may still elect a leader; nothing was changed, try again", id.Partition, t.Name)
		}
		clock.Sleep(ctx, c.Clock, pollInterval)
	}
	return ctx.Err()
}

// release reports whether a partition has waited enough, and then removes it from the round.
func (g *Guard) release(v view, id msg.TopicPartition) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	r := &g.round
	if !r.covers(v, id) {
		*r = round{pending: v.electing()}
		r.pending[id] = true
	}
	r.running, r.used = v.running, v.now
	if !r.hopeless {
		maps.DeleteFunc(r.pending, func(other msg.TopicPartition, _ bool) bool { return other != id && v.leader(other) != msg.NoNode })
		r.hopeless = r.progress.Observe(len(r.pending), v.now) == 0
	}
	if r.hopeless {
		delete(r.pending, id)
	}
	return r.hopeless
}

func (r *round) covers(v view, id msg.TopicPartition) bool {
	for node, incarnation := range v.running {
		if before, ran := r.running[node]; !ran || before != incarnation {
			return false
		}
	}
	return r.pending[id] && v.now.Sub(r.used) < roundLifetime
}

// view is what a node knows at one moment.
type view struct {
	client  *admin.Client
	image   *metadata.Image
	now     time.Time
	running map[msg.NodeID]string
}

func look(c *admin.Client) view {
	v := view{c, c.Image(), c.Clock.Now(), map[msg.NodeID]string{}}
	for _, n := range v.image.Nodes() {
		runs := !n.Fenced
		if !runs && c.Health != nil { // a node that starts is heard before it registers
			_, runs = c.Health(n.ID)
		}
		if runs {
			v.running[n.ID] = n.Incarnation
		}
	}
	return v
}

func (v view) leader(id msg.TopicPartition) msg.NodeID {
	if led, known := v.client.Directory.Leadership(id); known && v.image.Alive(led.Leader) {
		return v.image.Current(id, led).Leader
	}
	return msg.NoNode
}

// canElect also counts the target of a move, which may have the votes already, unless it replaces lost replicas.
func (v view) canElect(p *metadata.Partition) bool {
	gone := func(r metadata.Replica) bool { return v.image.Gone(p, r) }
	hasMajority := func(voters []metadata.Replica) bool {
		running := 0
		for _, r := range voters {
			if _, runs := v.running[r.Node]; runs && !gone(r) {
				running++
			}
		}
		return Possible(running, len(voters))
	}
	return hasMajority(p.Replicas) || hasMajority(p.Target) && !slices.ContainsFunc(p.Replicas, gone)
}

// electing returns the partitions that have no leader, and can elect one.
func (v view) electing() map[msg.TopicPartition]bool {
	all := map[msg.TopicPartition]bool{}
	for _, t := range v.image.Topics() {
		for i := range t.Partitions {
			id := msg.TopicPartition{Topic: t.ID, Partition: int32(i)}
			if v.leader(id) == msg.NoNode && v.canElect(&t.Partitions[i]) {
				all[id] = true
			}
		}
	}
	return all
}
