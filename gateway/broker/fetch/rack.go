package fetch

import (
	"errors"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// Reading from a follower. The records for a NATS or HTTP client pass through the node that it is connected to, so that node's rack is the
// client's. If the leader is in another rack, Read first tries a follower in this one, here or by a call. A follower serves only offsets
// that its log has. Everything else, and every error, is left to the leader: so only the leader ever says that an offset is out of range.

// Follower returns an in-sync follower in this node's rack, if reads with InRack should try it before the leader.
func (r *Reader) Follower(id msg.TopicPartition) (node msg.NodeID, found bool) {
	image := r.o.Image()
	here, known := image.Node(r.o.Node)
	if !known || here.Rack == "" || r.o.ReadsInRack == nil {
		return msg.NoNode, false
	}
	isNear := func(id msg.NodeID) bool {
		n, known := image.Node(id)
		return known && n.Rack == here.Rack && !n.Fenced
	}
	led, known := r.o.Directory.Leadership(id)
	if !known || led.Leader == msg.NoNode || isNear(led.Leader) || !r.o.ReadsInRack() {
		return msg.NoNode, false
	}
	if slices.Contains(led.InSync, r.o.Node) {
		return r.o.Node, true
	}
	if i := slices.IndexFunc(led.InSync, isNear); i >= 0 && r.o.Calls != nil {
		return led.InSync[i], true
	}
	return msg.NoNode, false
}

// followerFor returns the follower that a read tries first.
func (r *Reader) followerFor(q *Request) (node msg.NodeID, found bool) {
	if !q.InRack || q.Start.Offset == nil || q.MaxBytes == 0 {
		return msg.NoNode, false
	}
	return r.Follower(q.id())
}

// follows reports whether a node has a follower of the partition that is in sync, as far as this node knows.
func (r *Reader) follows(id msg.TopicPartition, node msg.NodeID) bool {
	if node == r.o.Node {
		p, _ := r.followed(id)
		return p != nil
	}
	led, known := r.o.Directory.Leadership(id)
	return known && led.Leader != node && slices.Contains(led.InSync, node)
}

// followed returns a partition of which this node has a follower that is in sync, or nil. One that knows no leader may be cut off from the
// cluster, and its clients would wait for records that never arrive. So would those of one whose disk is sick.
func (r *Reader) followed(id msg.TopicPartition) (msg.Partition, msg.View) {
	p, here := r.o.Directory.Partition(id)
	if !here || r.o.FallsBehind != nil && r.o.FallsBehind(r.o.Node) {
		return nil, nil
	}
	view := p.View()
	if s := view.State(); s.Role != msg.Follower || s.Leader == msg.NoNode || s.Leader == r.o.Node || s.Err != nil {
		return nil, nil
	}
	if led, known := r.o.Directory.Leadership(id); !known || !slices.Contains(led.InSync, r.o.Node) {
		return nil, nil
	}
	return p, view
}

// beginAtFollower reads from a follower and, if that fails, from the leader for the rest of the wait.
func (o *operation) beginAtFollower(node msg.NodeID) {
	r := o.reader
	until := r.o.Clock.Now().Add(o.q.Wait)
	first := &operation{reader: r, client: o.client, q: o.q, charged: o.charged, known: o.known, done: func(result Result) {
		if result.Err == nil || errors.Is(result.Err, ErrNoMemory) || o.cancelled() != nil {
			o.done(result)
		} else if err := o.q.rule().Recheck(r.o.Authority, o.client, o.q.Topic); err != nil { // this may be why it has failed
			o.done(Result{Err: err})
		} else {
			o.q.Wait = max(0, until.Sub(r.o.Clock.Now()))
			o.beginAtLeader()
		}
	}}
	first.q.atFollower = true
	o.onCancel(func() { first.cancel(o.cancelled()) })
	if node == r.o.Node {
		first.beginHere()
	} else {
		first.call(node)
	}
}
