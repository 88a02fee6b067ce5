package transfer

import (
	"time"

	"golang.org/x/time/rate"

	"github.com/troupe/troupe/partitions/replica"
)

// entryThrottle has the entries for a partition's learners share the node's limit with its file transfers. They pay in advance, or many
// small partitions would all pass at once.
type entryThrottle struct {
	node *Node
	// paid bytes may be sent from the time at on. They were reserved at the limit rate.
	paid int
	at   time.Time
	rate rate.Limit
}

// throttleBacklog is how far ahead entries may reserve the limit. Pieces of files wait behind them, and must not seem stuck.
const throttleBacklog = 5 * time.Second

// Throttle returns the replica.Config.Throttle of one partition.
func (f *Node) Throttle() replica.Throttle { return &entryThrottle{node: f} }

func (t *entryThrottle) Limited() bool { return t.node.limit.Limit() != rate.Inf }

func (t *entryThrottle) Waits() bool {
	now, limit := t.node.o.System.Clock().Now(), t.node.limit
	if current := limit.Limit(); current != t.rate {
		t.paid, t.rate = 0, current
	}
	if t.paid > 0 {
		return now.Before(t.at)
	}
	return -limit.TokensAt(now) > float64(t.rate)*throttleBacklog.Seconds()
}

func (t *entryThrottle) Admit(bytes int) bool {
	now := t.node.o.System.Clock().Now()
	if wait := t.node.Reserve(now, bytes-t.paid); wait > 0 && t.paid == 0 {
		t.paid, t.at = bytes, now.Add(wait)
		return false
	}
	t.paid = 0
	return true
}
