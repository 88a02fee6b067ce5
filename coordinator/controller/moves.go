package controller

import (
	"slices"
	"strconv"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/configs"
)

// moves is what the controller remembers about its checks of replica placement.
type moves struct {
	// checkedImage is the image that was last checked, at checkedAt.
	checkedImage *metadata.Image
	checkedAt    time.Time
	// balancing is set while replicas are being balanced, which starts when nodes are too uneven or an operator
	// requests it.
	balancing bool
}

const (
	// minCheckInterval is the minimum time between two checks, since there may be many replicas.
	minCheckInterval = 100 * time.Millisecond
	// maxCheckInterval is the interval between checks if the image doesn't change. Load and missing heartbeats aren't
	// part of the image. They don't matter to a node without others.
	maxCheckInterval = 5 * time.Second
	// autoFactor is the number of replicas of a partition whose topic doesn't specify one.
	autoFactor = 3
)

// due reports whether an image has not been checked yet.
func (m *moves) due(image *metadata.Image) bool { return m.checkedImage != image }

// planMoves starts the moves that the state of the cluster calls for. In this order, they take replicas off leaving
// nodes and lost disks, add replicas where no replication factor was specified, and balance the load of the nodes. The
// number of concurrent moves is limited.
func (c *core) planMoves(r *round) {
	m, since := &c.moves, c.now.Sub(c.moves.checkedAt)
	nodes := r.image().Nodes()
	leaving := slices.ContainsFunc(nodes, func(n *metadata.Node) bool { return n.Leaving })
	if since < minCheckInterval || !m.due(c.image) && !leaving && (since < maxCheckInterval || len(nodes) == 1) {
		return
	}
	m.checkedImage, m.checkedAt = c.image, c.now
	p := c.newPlan(r)
	p.replaceReplicas()
	p.addReplicas()
	m.balancing = p.balanceReplicas(m.balancing)
	p.spreadLeaders()
	p.write(r)
	c.removeNodes(r)
}

// plan collects the moves of one check.
type plan struct {
	*layout
	core           *core
	wanted         func(*metadata.Topic) int
	leaderRacks    func(*metadata.Topic) configs.Racks
	firstNewRaftID uint64
	moves          []metadata.PartitionMoving
	moved          []metadata.PartitionMoved
	// taken holds the partitions that this check already moves.
	taken map[msg.TopicPartition]bool
}

func (c *core) newPlan(r *round) *plan {
	l := newLayout(r.image(), &c.leases)
	return &plan{layout: l, core: c, wanted: r.wantedReplicas, leaderRacks: r.leaderRacks, firstNewRaftID: l.nextRaftID,
		taken: map[msg.TopicPartition]bool{}}
}

// hasRoom reports whether another move may start.
func (p *plan) hasRoom() bool { return p.moving < p.core.settings.MaxMoves }

// addMove adds a move to the plan.
func (p *plan) addMove(t *metadata.Topic, number int, target []metadata.Replica) {
	part := &t.Partitions[number]
	p.count(part.Members(), -1)
	p.count(target, 1)
	p.moves = append(p.moves, metadata.PartitionMoving{Topic: t.ID, Number: int32(number), Target: target})
	p.taken[msg.TopicPartition{Topic: t.ID, Partition: int32(number)}] = true
	p.moving++
}

// eachMovable calls f for every partition that this check has not moved yet and whose group can change its members,
// while there is room for moves.
func (p *plan) eachMovable(f func(t *metadata.Topic, number int, part *metadata.Partition)) {
	for _, t := range p.image.Topics() {
		for n := range t.Partitions {
			if !p.hasRoom() {
				return
			}
			if !p.taken[msg.TopicPartition{Topic: t.ID, Partition: int32(n)}] && p.canChangeMembers(&t.Partitions[n]) {
				f(t, n, &t.Partitions[n])
			}
		}
	}
}

// replaceReplicas moves replicas away from nodes where they can't stay.
func (p *plan) replaceReplicas() {
	p.eachMovable(func(t *metadata.Topic, n int, part *metadata.Partition) {
		if target := p.withReplacements(t, part); !slices.Equal(target, part.Members()) {
			p.addMove(t, n, target)
		}
	})
}

// withReplacements returns a partition's members, with replacements for those that can't stay.
func (p *plan) withReplacements(t *metadata.Topic, part *metadata.Partition) []metadata.Replica {
	target := slices.Clone(part.Members())
	for i, r := range target {
		n := p.node(r)
		joining := !slices.Contains(part.Replicas, r)
		switch {
		case !n.Leaving && !n.Fenced && n.Directory != r.Directory:
			target[i] = p.replicaOf(part, n) // its disk was lost
		case n.Leaving, joining && n.Fenced && p.core.leases.silence(n.ID, p.core.now) >= p.core.settings.ReplaceAfter:
			if other, ok := p.pickNode(slices.Delete(slices.Clone(target), i, i+1), p.leaderRacks(t)); ok {
				target[i] = p.replicaOf(part, other)
			}
		}
	}
	return target
}

// addReplicas adds replicas to partitions that were created when there were too few nodes.
func (p *plan) addReplicas() {
	p.eachMovable(func(t *metadata.Topic, n int, part *metadata.Partition) {
		want := p.wanted(t)
		if part.Moving() || len(part.Replicas) >= want || len(p.receivers) < want {
			return
		}
		target := slices.Clone(part.Replicas)
		for len(target) < want {
			node, _ := p.pickNode(target, p.leaderRacks(t)) // always found: there are at least as many receivers as wanted replicas
			target = append(target, p.replicaOf(part, node))
		}
		p.addMove(t, n, target)
	})
}

// write writes the plan's records.
func (p *plan) write(r *round) {
	if p.nextRaftID > p.firstNewRaftID {
		r.must(metadata.RaftIDsIssued{Next: p.nextRaftID})
	}
	for _, move := range p.moves {
		r.must(move)
	}
	for _, moved := range p.moved {
		r.must(moved)
	}
}

// factorConfigs names the configs with the replication factors of internal topics.
var factorConfigs = map[string]string{
	"__consumer_offsets":  "offsets.topic.replication.factor",
	"__transaction_state": "transaction.state.log.replication.factor",
	"__share_group_state": "share.coordinator.state.topic.replication.factor",
}

// wantedReplicas is the number of replicas that a topic's partitions grow to, or 0 if they don't grow.
func (r *round) wantedReplicas(t *metadata.Topic) int {
	if !t.AutoFactor {
		return 0
	}
	if config, ok := factorConfigs[t.Name]; ok {
		n, _ := r.brokerNumber(config)
		return n
	}
	return autoFactor
}

// removeNodes removes leaving nodes that hold neither partitions nor a vote on the metadata log any more.
func (c *core) removeNodes(r *round) {
	for _, n := range r.image().Nodes() {
		if !n.Leaving || n.ID == c.node.ID || r.image().Holds(n.ID) {
			continue
		}
		if _, member := r.image().QuorumOf(n.ID); !member || c.dropMember(r, n.ID) {
			r.must(metadata.NodeRemoved{Node: n.ID, Directory: n.Directory})
		}
	}
}

// dropMember removes a node from the metadata log's group. It returns false if the node is not a member, or still has a
// vote.
func (c *core) dropMember(r *round, node msg.NodeID) bool {
	q, ok := r.image().QuorumOf(node)
	if !ok || q.Voter || c.voters.isVoter(q) {
		return false
	}
	rest := slices.DeleteFunc(slices.Clone(r.image().Quorum()), func(o metadata.Quorum) bool { return o == q })
	r.must(metadata.QuorumChanged{Quorum: rest})
	return true
}

// brokerBool returns a boolean broker config in force on this node.
func (r *round) brokerBool(name string) bool {
	v := configs.Resolve(msg.BrokerResource, name, r.node.Broker(r.image()))
	on, err := strconv.ParseBool(*v.Value)
	return err == nil && on
}
