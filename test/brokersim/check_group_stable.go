package brokersim

import (
	"fmt"
	"strings"

	"github.com/troupe/troupe/actors/msg"
)

// A group must be stable within healsWithin after the last change: each partition has one owner, every member has
// partitions if there are enough, and everything written is read and committed.

// sick appends a description of everything that is not stable yet.
func (g *Group) sick(to *strings.Builder) {
	g.unsettled(to)
	for _, m := range g.members {
		for _, r := range m.has {
			if r != nil {
				g.behind(m, r, to)
			}
		}
	}
}

// unsettled describes what is wrong with the assignment.
func (g *Group) unsettled(to *strings.Builder) {
	g.unsettledStandbys(to)
	owners := make([]int, len(g.topic.partitions))
	running := 0
	for _, m := range g.members {
		if m.life.dead {
			continue
		}
		running++
		for _, p := range m.owned() {
			owners[p]++
		}
	}
	for _, m := range g.members {
		if n := len(m.owned()); !m.life.dead && n < len(owners)/running {
			fmt.Fprintf(to, "\ngroup %s: %s has %d partitions of %d, and there are %d members", g.name, m, n, len(owners), running)
		}
	}
	for p, n := range owners {
		if n != 1 {
			fmt.Fprintf(to, "\ngroup %s: partition %d has %d owners", g.name, p, n)
		}
	}
}

// behind describes how far a member's position is behind the end of the log, and its commit behind its position.
func (g *Group) behind(m *member, r *reading, to *strings.Builder) {
	end := g.cluster.checks.committed.log(g.topic.partitions[r.partition]).next
	committed := int64(0)
	if log := g.book.offsets.log[r.partition]; len(log) > 0 {
		committed = log[len(log)-1].offset
	}
	if r.position != end || committed != end {
		fmt.Fprintf(to, "\ngroup %s: %s is at offset %d of partition %d, which ends at %d, and has committed %d", g.name, m, r.position,
			r.partition, end, committed)
	}
}

// heal resumes all paused members, and ensures that at least one member reads.
func (g *Group) heal() {
	somebody := false
	for _, m := range g.members {
		m.resume()
		somebody = somebody || !m.life.dead
	}
	if !somebody {
		g.Restart(1)
	}
}

// audit fetches the committed offsets from the coordinator once more.
func (g *Group) audit() {
	g.book.offsets.settled()
	q := &msg.FetchOffsets{Group: g.name, MemberEpoch: msg.Unassigned, All: true}
	asks := newMember(g, 0, eager)
	acked, answered := g.book.offsets.acknowledged(), false
	asks.ask(q, requestTimeout, nil, func(err error) {
		if answered = err == nil; answered {
			g.book.offsets.fetched("an administrator", q.Offsets, acked)
		}
	})
	for end := g.cluster.Now() + 2*requestTimeout; !answered && g.cluster.broken == nil; {
		if g.cluster.Run(retryAfter); g.cluster.Now() > end {
			g.audit()
			return
		}
	}
}
