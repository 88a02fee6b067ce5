package controller

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// transfer is a request to the leader of a partition to transfer leadership to another node.
type transfer struct {
	leader    msg.NodeID
	partition msg.TopicPartition
	to        msg.NodeID
}

// leaders is what the controller remembers about partition leadership.
type leaders struct {
	// checked is when the actual leaders were last compared with the preferred ones, drained when the draining nodes
	// were last checked.
	checked, drained time.Time
	// requested holds the partitions for which a transfer was requested recently.
	requested map[msg.TopicPartition]requestedTransfer
	pinning   pinning
	// displaced holds since when each partition could have had its preferred leader.
	displaced map[msg.TopicPartition]time.Time
	// urgent makes the next check return all leaders at once. unfinished is set if the last one had more than maxTransfers.
	urgent, unfinished bool
}

type requestedTransfer struct {
	at time.Time
	to msg.NodeID
}

var metadataLog = msg.TopicPartition{Topic: msg.MetadataTopicID}

const (
	// transferRetryDelay is the delay before a transfer that has not happened is requested again.
	transferRetryDelay = 5 * time.Second
	// drainInterval is the interval between checks of nodes that must not lead.
	drainInterval = 200 * time.Millisecond
	// Without a configured interval, leaders are checked every preferInterval, and return to a replica that has been in sync for
	// preferDelay. A node that keeps failing right after its start gets none.
	preferInterval = 5 * time.Second
	preferDelay    = 10 * time.Second
	// maxTransfers limits the transfers requested in one check.
	maxTransfers = 500
	// maxLeaderCheck is longer than any interval between two checks.
	maxLeaderCheck = 100 * 365 * 24 * time.Hour
)

// checkNextRound makes the next round compare the actual leaders with the preferred ones.
func (l *leaders) checkNextRound() { l.urgent, l.unfinished = true, false }

// balanceLeaders moves leadership away from nodes that must not lead, into the racks to which it is pinned, and periodically
// to the preferred leaders, as configured by leader.imbalance.check.interval.seconds and auto.leader.rebalance.enable.
// It returns the number of transfers requested.
func (c *core) balanceLeaders(r *round) int {
	if c.leadership == nil {
		return 0
	}
	before := len(c.out.transfers)
	if c.now.Sub(c.leaders.drained) >= drainInterval {
		c.leaders.drained = c.now
		c.drainLeaders(r)
	}
	c.pinLeaders(r)
	if r.brokerBool("auto.leader.rebalance.enable") {
		c.returnLeaders(r)
	}
	return len(c.out.transfers) - before
}

// returnLeaders compares the actual leaders with the preferred ones if that is due.
func (c *core) returnLeaders(r *round) {
	l, interval := &c.leaders, preferInterval
	seconds, source := r.brokerNumber("leader.imbalance.check.interval.seconds")
	switch {
	case l.unfinished:
		interval = drainInterval
	case l.urgent:
		interval = 0
		clear(l.requested)
	case source != configs.Default:
		interval = min(time.Duration(seconds), maxLeaderCheck/time.Second) * time.Second
	}
	if l.checked.IsZero() {
		l.checked = c.now
	}
	if c.now.Sub(l.checked) < interval {
		return
	}
	maps.DeleteFunc(l.requested, func(_ msg.TopicPartition, t requestedTransfer) bool { return c.now.Sub(t.at) >= transferRetryDelay })
	if l.unfinished && c.transfersUnderWay() > maxTransfers/2 { // more would overload the nodes, and fail
		l.checked = c.now
		return
	}
	if len(r.image().Nodes()) > 1 {
		c.preferLeaders(r, l.urgent || source != configs.Default)
	}
	l.checked, l.unfinished = c.now, len(c.out.transfers) >= maxTransfers
	l.urgent = l.urgent && l.unfinished
}

// transfersUnderWay counts the transfers that were requested recently, and have not happened yet.
func (c *core) transfersUnderWay() (count int) {
	for tp, t := range c.leaders.requested {
		if l, _ := c.leadership(tp); l.Leader != t.to {
			count++
		}
	}
	return count
}

// drainLeaders requests transfers for the partitions that draining and leaving nodes lead.
func (c *core) drainLeaders(r *round) {
	image, draining := r.image(), false
	for _, n := range image.Nodes() {
		draining = draining || n.Draining || n.Leaving
	}
	if !draining {
		return // the usual case: no need to go through the partitions
	}
	if n, ok := image.Node(c.node.ID); ok && (n.Draining || n.Leaving) {
		c.transferLogLeadership(image)
	}
	for _, t := range image.Topics() {
		for i := range t.Partitions {
			tp := msg.TopicPartition{Topic: t.ID, Partition: int32(i)}
			l, ok := c.leadership(tp)
			if n, known := image.Node(l.Leader); ok && known && (n.Draining || n.Leaving) {
				c.transfer(image, tp, l, c.untriedFirst(tp, image.LeaderOrder(t.Partitions[i].Replicas, r.leaderRacks(t))))
			}
		}
	}
}

// untriedFirst rotates an order of successors past the one to which a transfer has just failed. A member of the ISR can be too far
// behind to lead, while another one is not.
func (c *core) untriedFirst(tp msg.TopicPartition, order []metadata.Replica) []metadata.Replica {
	last := c.leaders.requested[tp]
	if c.now.Sub(last.at) >= 2*transferRetryDelay {
		return order
	}
	next := slices.IndexFunc(order, func(r metadata.Replica) bool { return r.Node == last.to }) + 1
	return slices.Concat(order[next:], order[:next])
}

// transferLogLeadership transfers leadership of the metadata log to another voter.
func (c *core) transferLogLeadership(image *metadata.Image) {
	l, voters := c.logLeadership(image)
	c.transfer(image, metadataLog, l, voters)
}

// logLeadership describes the metadata log like a partition whose replicas are the live voters.
func (c *core) logLeadership(image *metadata.Image) (l msg.Leadership, voters []metadata.Replica) {
	l.Leader = c.node.ID
	for _, q := range image.Quorum() {
		if q.Voter && c.voters.isVoter(q) && image.Alive(q.Node) {
			l.InSync = append(l.InSync, q.Node)
			voters = append(voters, metadata.Replica{Node: q.Node})
		}
	}
	return l, voters
}

// transfer requests that a partition's leadership goes to the first replica in order that may lead, if there is one.
func (c *core) transfer(image *metadata.Image, tp msg.TopicPartition, l msg.Leadership, order []metadata.Replica) {
	if len(c.out.transfers) >= maxTransfers || c.now.Sub(c.leaders.requested[tp].at) < transferRetryDelay {
		return
	}
	for _, r := range order {
		if r.Node != l.Leader && c.mayLead(image, tp, l, r.Node) {
			if c.leaders.requested == nil {
				c.leaders.requested = map[msg.TopicPartition]requestedTransfer{}
			}
			c.leaders.requested[tp] = requestedTransfer{c.now, r.Node}
			c.out.transfers = append(c.out.transfers, transfer{l.Leader, tp, r.Node})
			return
		}
	}
}

// mayLead reports whether a node may take over a partition: it is alive, healthy, in sync, and not stopping, draining or leaving.
func (c *core) mayLead(image *metadata.Image, tp msg.TopicPartition, l msg.Leadership, node msg.NodeID) bool {
	n, ok := image.Node(node)
	return ok && !n.Fenced && !n.Draining && !n.Leaving && !isSickFor(image, n, tp) && slices.Contains(l.InSync, node) &&
		!c.isStopping(node)
}

// preferLeaders requests transfers to the preferred leaders of partitions that other nodes lead.
func (c *core) preferLeaders(r *round, atOnce bool) {
	image, before := r.image(), c.leaders.displaced
	c.leaders.displaced = map[msg.TopicPartition]time.Time{}
	for _, t := range image.Topics() {
		racks := r.leaderRacks(t)
		for i := range t.Partitions {
			p, tp := &t.Partitions[i], msg.TopicPartition{Topic: t.ID, Partition: int32(i)}
			l, ok := c.leadership(tp)
			to := image.LeaderOrder(p.Replicas, racks)[0]
			switch {
			case !ok || l.Leader == msg.NoNode || l.Leader == to.Node || !c.mayLead(image, tp, l, to.Node) ||
				!slices.Contains(p.Members(), to):
			case atOnce:
				c.transfer(image, tp, l, []metadata.Replica{to})
			case image.RackRank(l.Leader, racks) == image.RackRank(to.Node, racks): // else it is for pinLeaders
				since, known := before[tp]
				if !known || c.pinLeader(image, tp, l, to, since, preferDelay) {
					since = c.now
				}
				c.leaders.displaced[tp] = since
			}
		}
	}
}
