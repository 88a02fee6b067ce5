package brokersim

import (
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// These methods let a test query a group, or wait for it.

// Settle advances the time until each partition has one owner and every member has its share. A group that takes longer
// than healsWithin breaks its promise.
func (g *Group) Settle() {
	for late := g.cluster.Now() + healsWithin; g.cluster.broken == nil; g.cluster.Run(50 * time.Millisecond) {
		var why strings.Builder
		if g.unsettled(&why); why.Len() == 0 {
			return
		}
		if g.cluster.Now() >= late {
			g.cluster.violated("group stable", "%v after it was asked to settle:%s", healsWithin, &why)
		}
	}
}

// Coordinator returns the node that leads the group's partition of the offsets topic, or 0 if there is none.
func (g *Group) Coordinator() int { return g.cluster.Leader(msg.OffsetsTopic, int(g.book.partition)) }

// Commits returns how many of the members' commits were acknowledged.
func (g *Group) Commits() int { return g.book.commits.acknowledged }

// Owner returns the place of the member that owned a partition at a time, according to the member itself, or 0. If two
// members believed that they owned it, it is the one that got it last.
func (g *Group) Owner(partition int, at time.Duration) int {
	owner := 0
	for _, c := range g.book.history {
		switch {
		case c.at > at || int(c.partition) != partition:
		case c.got:
			owner = c.member.place
		case owner == c.member.place:
			owner = 0
		}
	}
	return owner
}

// Moved returns how many partitions have another owner now than at the given time.
func (g *Group) Moved(since time.Duration) (n int) {
	for p := range g.topic.partitions {
		if g.Owner(p, since) != g.Owner(p, g.cluster.Now()) {
			n++
		}
	}
	return n
}

// Paused returns the longest interval in which no member read a partition. It considers intervals that ended after the
// given time or have not ended yet.
func (g *Group) Paused(since time.Duration) (longest time.Duration) {
	for _, gap := range g.book.reads.gaps {
		if gap.to > since {
			longest = max(longest, gap.to-gap.from)
		}
	}
	for _, read := range g.book.reads.at {
		longest = max(longest, g.cluster.Now()-read)
	}
	return longest
}
