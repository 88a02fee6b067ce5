package partitions

import (
	"time"

	"golang.org/x/time/rate"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
)

// entryThrottle has the entries for a partition's learners share the node's limit with its file transfers. They pay in advance, or many
// small partitions would all pass at once.
type entryThrottle struct {
	files *files
	// paid bytes may be sent from the time at on. They were reserved at the limit rate.
	paid int
	at   time.Time
	rate rate.Limit
}

// throttleBacklog is how far ahead entries may reserve the limit. Pieces of files wait behind them, and must not seem stuck.
const throttleBacklog = 5 * time.Second

// throttle returns replica.Config.Throttle. The cluster's metadata has none, as a new node can't start without it.
func (r *replicaActor) throttle() replica.Throttle {
	if r.snapshots() == nil || r.spec.ID.Topic == msg.MetadataTopicID {
		return nil
	}
	return &entryThrottle{files: r.host.files}
}

func (t *entryThrottle) Limited() bool { return t.files.limit.Limit() != rate.Inf }

func (t *entryThrottle) Waits() bool {
	now, limit := t.files.host.o.System.Clock().Now(), t.files.limit
	if current := limit.Limit(); current != t.rate {
		t.paid, t.rate = 0, current
	}
	if t.paid > 0 {
		return now.Before(t.at)
	}
	return -limit.TokensAt(now) > float64(t.rate)*throttleBacklog.Seconds()
}

func (t *entryThrottle) Admit(bytes int) bool {
	now := t.files.host.o.System.Clock().Now()
	if wait := t.files.delay(now, bytes-t.paid); wait > 0 && t.paid == 0 {
		t.paid, t.at = bytes, now.Add(wait)
		return false
	}
	t.paid = 0
	return true
}
