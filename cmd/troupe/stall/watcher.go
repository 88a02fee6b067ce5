package stall

import (
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// patience exceeds a usual failover.
	patience = 5 * time.Second
	// longestBackoff exceeds franz-go's pauses between attempts. A failure that comes later begins a new series.
	longestBackoff = 7 * time.Second
	// repeatAfter is the shortest interval between two reports about one address or error code.
	repeatAfter = 30 * time.Second
)

// Watcher is the logger and the hooks of any number of franz-go clients.
type Watcher struct {
	report func(cause string)

	mu       sync.Mutex
	pending  map[attempt]*time.Timer
	failing  map[string]series
	reported map[string]time.Time
	// responded is when any broker last did.
	responded time.Time
}

// series are the failures of one thing.
type series struct {
	first, last time.Time
	count       int
}

// New returns a watcher that calls report, one call at a time. The causes name no flags, and may contain any text of a broker.
func New(report func(cause string)) *Watcher {
	return &Watcher{report: report, pending: map[attempt]*time.Timer{}, failing: map[string]series{}, reported: map[string]time.Time{}}
}

// Level implements kgo.Logger.
func (*Watcher) Level() kgo.LogLevel { return kgo.LogLevelDebug }

// Log implements kgo.Logger.
func (w *Watcher) Log(_ kgo.LogLevel, text string, pairs ...any) {
	switch text {
	case "opening connection to broker":
		w.beginConnection(field[string](pairs, "addr"), field[string](pairs, "broker"))
	case "metadata update triggered", "immediate metadata update triggered", "immediate metadata update triggered, bypassing normal wait":
		w.notePartitionErrors(field[string](pairs, "why"))
	case "immediate metadata update had inner errors, re-updating":
		w.notePartitionErrors(field[string](pairs, "errors"))
	case "produced":
		w.noteRetriedBatches(field[string](pairs, "to"))
	case "retrying request", "sharded request failed, resharding and reissuing":
		for _, key := range []string{"request_error", "response_error", "err"} {
			w.noteRetriedRequest(field[error](pairs, key))
		}
	}
}

func field[T any](pairs []any, key string) (value T) {
	for i := 0; i+1 < len(pairs); i += 2 {
		if pairs[i] == key {
			value, _ = pairs[i+1].(T)
		}
	}
	return value
}

// keepsFailing counts a failure, and reports whether its series has lasted for some time. The caller holds mu.
func (w *Watcher) keepsFailing(what string, atLeast time.Duration) bool {
	now := time.Now()
	s := w.failing[what]
	if now.Sub(s.last) > longestBackoff {
		maps.DeleteFunc(w.failing, func(_ string, old series) bool { return now.Sub(old.last) > longestBackoff })
		s = series{first: now}
	}
	s.last, s.count = now, s.count+1
	w.failing[what] = s
	return s.count > 2 && now.Sub(s.first) >= atLeast
}

// say reports a cause, unless there was a recent one about its subject. The caller holds mu.
func (w *Watcher) say(subject, cause string) {
	if time.Since(w.reported[subject]) >= repeatAfter {
		w.reported[subject] = time.Now()
		w.report(cause)
	}
}
