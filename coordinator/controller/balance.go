package controller

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/planner"
)

// The lists of an answer to DescribeBalance are cut, so that it fits into a message between nodes.
const (
	maxListedMoves = 1000
	maxListedNotes = 200
)

// awaitPlan keeps a request that needs a new plan until there is one, and reports whether it does.
func (c *core) awaitPlan(q request) bool {
	describe, ok := q.(*msg.DescribeBalance)
	if _, balance := q.(*msg.BalanceCluster); !balance && (!ok || !describe.DryRun) {
		return false
	}
	if len(c.moves.asked) >= maxWaiting {
		c.answer(q, msg.Errorf(kerr.ThrottlingQuotaExceeded, "%d requests are waiting for a plan: try again later", maxWaiting))
	} else {
		c.moves.asked = append(c.moves.asked, q)
	}
	return true
}

// findAnswer decides FindAnswer. A request that waits for a plan must not be withdrawn and sent again, or a slow plan would never serve it.
func (c *core) findAnswer(q *msg.FindAnswer) {
	is := func(o request) bool { return o.Slot().Attempt == q.Of }
	if slices.ContainsFunc(c.moves.asked, is) {
		q.Outcome = msg.OutcomeUnknown
		return
	}
	c.answers.find(q)
}

// answerAsked lets the round that carries out a job decide the requests that have waited for it.
func (c *core) answerAsked(r *round, j *job) {
	m := &c.moves
	for _, q := range m.asked[:m.served] {
		if q, ok := q.(*msg.DescribeBalance); ok {
			q.Balance = r.describeWaits(j.preview)
			describeMoves(&q.Balance, j)
		}
	}
	c.waiting, m.asked = slices.Concat(m.asked[:m.served], c.waiting), m.asked[m.served:]
}

// balanceCluster decides BalanceCluster, whose first moves have been written.
func (c *core) balanceCluster(r *round, q *msg.BalanceCluster) {
	if r.paused() {
		r.refuse(q, msg.Errorf(kerr.PolicyViolation, "the balancer is paused; resume it with `troupe cluster balance --resume`"))
		return
	}
	c.leaders.checkNextRound()
	q.Leaders, q.Moves = c.balanceLeaders(r), c.moves.last.Running
}

// describeBalance decides DescribeBalance. A dry run has its answer already.
func (r *round) describeBalance(q *msg.DescribeBalance) {
	if !q.DryRun {
		q.Balance = r.describeWaits(r.core.moves.last)
	}
}

func (r *round) describeWaits(plan planner.Plan) msg.Balance {
	b := msg.Balance{Paused: r.paused(), Balancing: r.core.moves.last.Thorough, Waiting: plan.Waiting,
		Waits: slices.Clone(plan.Waits[:min(len(plan.Waits), maxListedNotes)])}
	var down []msg.NodeID
	for _, q := range r.image().Quorum() {
		if n, ok := r.image().Node(q.Node); ok && (n.Fenced || n.Sick.For(false) != 0) && !n.Leaving {
			down = append(down, q.Node)
		}
	}
	for _, n := range r.image().Nodes() {
		if q, _ := r.image().QuorumOf(n.ID); n.Leaving && len(down) > 0 && (q.Voter || r.core.voters.isVoter(q)) {
			b.Waiting++
			b.Waits = append(b.Waits, msg.Obstacle{Node: n.ID, Partition: -1, Reason: fmt.Sprintf(
				"node %d keeps its vote on the metadata while the nodes %v are down or sick; repair or decommission them", n.ID, down)})
		}
	}
	return b
}

func describeMoves(b *msg.Balance, j *job) {
	for _, move := range j.preview.Moves {
		if len(b.Moves) < maxListedMoves {
			b.Moves = append(b.Moves, move.PlannedMove)
		}
		b.Bytes += move.Bytes
		if move.Optional && !slices.ContainsFunc(move.To, func(id msg.NodeID) bool { return !slices.Contains(move.From, id) }) {
			b.Reorders++
		} else {
			b.Copies++
		}
	}
	for _, t := range j.image.Topics() {
		placed := countManual(t.Partitions)
		b.PlacedPartitions += placed
		if placed > 0 && len(b.Placed) < maxListedNotes {
			b.Placed = append(b.Placed, t.Name)
		}
	}
}

func countManual(partitions []metadata.Partition) (count int) {
	for i := range partitions {
		if partitions[i].Manual {
			count++
		}
	}
	return count
}
