package controller

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/planner"
)

// moves is what the controller remembers about its plans.
type moves struct {
	// checkedImage is the image of the last job, which began at checkedAt. The next one waits until rest has passed since then.
	checkedImage *metadata.Image
	checkedAt    time.Time
	rest         time.Duration
	// postponed is set if checkedImage has changes that the last job did not see.
	postponed bool
	// job is the one in progress, or nil. Its results may be read once planned is set.
	job     *job
	planned bool
	// asked are the requests that wait for a plan. The job is for the first served of them.
	asked  []request
	served int
	// last is the plan that was last carried out.
	last planner.Plan
}

const (
	// minCheckInterval is the minimum time between two plans, since there may be many replicas.
	minCheckInterval = 100 * time.Millisecond
	// Load and missing heartbeats aren't part of the image. So without a change there is a plan every maxCheckInterval, or every
	// troubledInterval while a node is down or something waits.
	maxCheckInterval = 30 * time.Second
	troubledInterval = 5 * time.Second
	// A plan looks at every partition. From manyPartitions on, routine changes wait for one by delayPerPartition for each, so that
	// planning takes the same share of a processor in a cluster of any size.
	manyPartitions    = 1000
	delayPerPartition = time.Millisecond
	// jobTimeout is when a job counts as lost, as after a panic of the planner.
	jobTimeout = time.Minute
	// maxLeaderChanges limits the partitions that get a new preferred leader in one round.
	maxLeaderChanges = 1000
)

// due reports whether a job should begin soon.
func (m *moves) due(image *metadata.Image) bool {
	return m.job == nil && (m.checkedImage != image || len(m.asked) > 0)
}

// postpone keeps a routine change of a large cluster, such as a new topic or ACL, from making a job due.
func (m *moves) postpone(before, after *metadata.Image, c metadata.Changes) {
	routine := !c.Nodes && !c.Quorum && len(c.Moved) == 0 && before.Level() == after.Level() &&
		maps.Equal(before.Overrides(msg.BrokerResource, ""), after.Overrides(msg.BrokerResource, ""))
	if routine && m.checkedImage == before && after.Partitions() >= manyPartitions {
		m.checkedImage, m.postponed = after, true
	}
}

// finishJob takes a job back from the planner. The next round carries it out.
func (c *core) finishJob(j *job) {
	if j == c.moves.job {
		c.moves.planned = true
	}
}

// planMoves carries out the plan that has arrived, or requests the next one. There is one at a time, so each knows the moves of the last.
func (c *core) planMoves(r *round) {
	m, since, nodes := &c.moves, c.now.Sub(c.moves.checkedAt).Abs(), r.image().Nodes()
	if m.planned {
		c.carryOut(r)
		return
	}
	interval := maxCheckInterval
	switch {
	case m.job != nil:
		interval = jobTimeout
	case len(m.asked) > 0:
		interval = m.rest
	case len(nodes) == 1:
		m.checkedImage, m.last = c.image, planner.Plan{}
		return
	case m.due(c.image):
		interval = max(minCheckInterval, m.rest)
	case slices.ContainsFunc(nodes, func(n *metadata.Node) bool { return n.Leaving }):
		interval = max(c.settings.HeartbeatInterval, m.rest)
	case m.last.Waiting > 0 || slices.ContainsFunc(nodes, func(n *metadata.Node) bool { return n.Fenced }):
		interval = troubledInterval
	}
	if m.postponed && m.job == nil {
		interval = min(interval, max(m.rest, time.Duration(c.image.Partitions())*delayPerPartition))
	}
	if since >= interval && len(r.records) == 0 {
		m.job, m.postponed = c.newJob(r), false
		m.checkedImage, m.checkedAt, m.served, c.out.job = c.image, c.now, len(m.asked), m.job
	}
}

func (c *core) newJob(r *round) *job {
	j := &job{image: c.image, configs: r.node, factors: r.factors()}
	for _, q := range c.moves.asked {
		_, dryRun := q.(*msg.DescribeBalance)
		j.requested, j.dryRun = j.requested || !dryRun, j.dryRun || dryRun
	}
	j.cluster = planner.Cluster{MaxMoves: c.settings.MaxMoves, Paused: r.paused(), Thorough: j.requested || c.moves.last.Thorough}
	timeout, err := strconv.ParseInt(*configs.Resolve(msg.BrokerResource, configs.DeadNodeTimeout, r.node.Broker(c.image)).Value, 10, 64)
	for _, n := range c.image.Nodes() {
		silence := c.leases.silence(n.ID, c.now)
		j.cluster.Nodes = append(j.cluster.Nodes, planner.Node{
			Node: n, Stopping: c.isStopping(n.ID), Away: n.Fenced && silence >= c.settings.ReplaceAfter,
			Dead: n.Fenced && err == nil && timeout >= 0 && silence.Milliseconds() >= timeout,
		})
	}
	return j
}

func (r *round) paused() bool { return !r.brokerBool(configs.BalancerEnable) }

// carryOut starts the moves of a finished job, unless the nodes have changed since it began.
func (c *core) carryOut(r *round) {
	m, j := &c.moves, c.moves.job
	m.job, m.planned, m.rest = nil, false, 0
	if !slices.Equal(j.image.Nodes(), r.image().Nodes()) || j.cluster.Paused != r.paused() {
		return
	}
	if len(j.plan.Moves) == 0 {
		m.rest = min(2*c.now.Sub(m.checkedAt), troubledInterval) // planning in vain takes at most half a processor
	}
	m.last = j.plan
	c.startMoves(r, j)
	c.removeNodes(r)
	c.answerAsked(r, j)
}

// startMoves writes the moves of a plan, except for partitions that have changed since.
func (c *core) startMoves(r *round, j *job) {
	next, reorders := r.image().NextRaftID(), 0
	var records []metadata.Record
	for _, move := range j.plan.Moves {
		t, _ := j.image.Topic(move.Topic)
		p, ok := r.partition(msg.TopicPartition{Topic: t.ID, Partition: move.Partition})
		if !ok || !p.Equal(t.Partitions[move.Partition]) || c.factorChanged(t) {
			continue
		}
		if len(move.To) < len(move.From) {
			r.keepFactor(t.ID)
		}
		var target []metadata.Replica
		for _, id := range move.To {
			n, _ := r.image().Node(id)
			target = append(target, replicaOn(p, n, &next))
		}
		if p.Moving() || !sameGroup(target, p.Replicas) {
			records = append(records, metadata.PartitionMoving{Topic: t.ID, Number: move.Partition, Target: target})
			c.out.moves = append(c.out.moves, move.PlannedMove)
		} else if reorders < maxLeaderChanges {
			records = append(records, metadata.PartitionMoved{Topic: t.ID, Number: move.Partition, Replicas: target})
			reorders++
		}
	}
	if next > r.image().NextRaftID() {
		r.must(metadata.RaftIDsIssued{Next: next})
	}
	for _, record := range records {
		r.must(record)
	}
}

// replicaOn returns a partition's replica on a node: the existing or planned one, or a new one with the next raft id. A lost one is not
// replaced while its node is down or leaving, since the move would wait for that node.
func replicaOn(p *metadata.Partition, n *metadata.Node, next *uint64) metadata.Replica {
	for _, r := range p.Members() {
		if r.Node == n.ID && (r.Directory == n.Directory || n.Fenced || n.Leaving) {
			return r
		}
	}
	if r, ok := placedOn(p, n.ID, n.Directory); ok {
		return r
	}
	*next++
	return metadata.Replica{Node: n.ID, Directory: n.Directory, RaftID: *next - 1}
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
