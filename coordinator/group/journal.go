package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// journalSize is the number of events that a group's journal holds.
const journalSize = 64

// The kinds of events in the journal.
const (
	memberJoined    = "joined"
	memberRejoined  = "rejoined"
	memberReplaced  = "replaced"
	memberLeft      = "left"
	memberExpired   = "expired"
	memberLate      = "late"
	rebalanceBegan  = "rebalance"
	generationBegan = "generation"
	groupStable     = "stable"
	groupEmpty      = "empty"
	targetComputed  = "target"
	targetFailed    = "no target"
	protocolChanged = "protocol"

	shutdownRequested = "shutdown"
)

// journal holds the latest events of a group and their causes, so that a rebalance can be explained. It isn't written
// to the log, so a coordinator that takes over starts with an empty one.
type journal struct {
	events []msg.GroupEvent // a ring buffer once it is full
	next   int
}

func (j *journal) add(e msg.GroupEvent) {
	if len(j.events) < journalSize {
		j.events = append(j.events, e)
		return
	}
	j.events[j.next] = e
	j.next = (j.next + 1) % journalSize
}

// all returns the events, oldest first.
func (j *journal) all() []msg.GroupEvent {
	return append(append([]msg.GroupEvent{}, j.events[j.next:]...), j.events[:j.next]...)
}

// addEvent adds an event to a group's journal, unless a limit on memory is reached.
func (c *core) addEvent(g *group, what, member string, took time.Duration, why string) {
	if c.reserve(g.id, eventOverhead+len(member)+len(why), kerr.GroupMaxSizeReached) != nil {
		return
	}
	g.journal.add(msg.GroupEvent{At: c.now, What: what, Member: member, Generation: g.kind.currentEpoch(), Took: took, Why: why})
}

// explain returns a group's journal, its progress, its lag in the last hour, and what open transactions are about to commit.
func (c *core) explain(q *msg.ExplainGroup) error {
	g, ok := c.find(q.Group)
	if !ok {
		return msg.Errorf(kerr.GroupIDNotFound, "Group %s not found.", q.Group)
	}
	q.Events, q.Partitions, q.Pending, q.Lags = g.journal.all(), c.progress(g), c.describePending(g), g.lags.describe()
	q.State = g.kind.stateName()
	return nil
}
