package explain

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

func TestQueueVerdictNamesWhatTheRecordsWaitFor(t *testing.T) {
	grows, stands := trend{known: true, grows: true, slope: 3}, trend{known: true, stands: true}
	for _, c := range []struct {
		lag      int64
		activity msg.ShareActivity
		blocker  *Blocker
		workers  int
		trend    trend
		read     float64
		reason   string
		why      string
		problem  bool
	}{
		{lag: 0, activity: msg.ShareActivity{Locked: 3}, workers: 1, reason: lagNone, why: "has no lag"},
		{lag: -1, workers: 1, reason: lagUnknown, why: "no leader responded for 1 partition"},
		{lag: 9, reason: lagNoOwner, why: "has no workers", problem: true},
		{lag: 9, activity: msg.ShareActivity{Locked: 12}, workers: 1, reason: lagKeepingUp, why: "9 records in progress"},
		{lag: 9, activity: msg.ShareActivity{Retrying: 8}, workers: 1, reason: lagRetrying, why: "8 records in backoff"},
		{lag: 9, activity: msg.ShareActivity{Locked: 1, Blocked: 8}, workers: 1, trend: grows, reason: lagKeyOrder,
			why: "same key", problem: true},
		{lag: 900, activity: msg.ShareActivity{Locked: 2}, workers: 2, trend: grows, read: 5, reason: lagTooSlow, why: "add workers",
			problem: true},
		{lag: 900, workers: 2, trend: trend{known: true, shrinks: true}, read: 5, reason: lagCatchingUp, why: "900 records waiting"},
		{lag: 900, workers: 2, trend: stands, reason: lagNotPolling, why: "take none", problem: true},
		{lag: 9, blocker: unnamedBlocker(), workers: 1, trend: stands, reason: lagTransaction, why: "read_committed", problem: true},
		{lag: 9, activity: msg.ShareActivity{Dying: 1, Problem: "no topic"}, reason: lagDeadLetters, why: "jobs:0: no topic",
			problem: true},
		{lag: 9, activity: msg.ShareActivity{Problem: "full"}, workers: 1, reason: lagStalled, why: "jobs:0: full", problem: true},
	} {
		counts := countsOf(&msg.DescribedShare{Lag: c.lag, ShareActivity: c.activity})
		q := Queue{Workers: c.workers,
			Partitions: []QueuePartition{{Topic: "jobs", QueueCounts: counts, problem: c.activity.Problem, blocker: c.blocker}}}
		q.Total.add(counts)
		q.judge(c.trend, c.read)
		if v := q.Verdict; v.Reason != c.reason || !strings.Contains(v.Why, c.why) || v.Problem != c.problem {
			t.Errorf("%+v: got %+v, want the reason %q with %q, and problem %t", counts, v, c.reason, c.why, c.problem)
		}
	}
}
