package explain

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

var start = time.Unix(1000, 0)

func ago(d time.Duration) time.Time { return start.Add(-d) }

// owned is a partition whose member has just committed offset 100, at 50 records/s.
func owned(change func(*msg.GroupProgress)) msg.GroupProgress {
	p := msg.GroupProgress{Topic: "t", Committed: 100, At: ago(2 * time.Second), Rate: 50, Member: "m", ClientID: "c", ClientHost: "/h",
		Heard: ago(time.Second)}
	if change != nil {
		change(&p)
	}
	return p
}

// at is a partition whose member committed an offset an hour ago.
func at(committed int64) msg.GroupProgress {
	return owned(func(p *msg.GroupProgress) { p.Committed, p.At = committed, ago(time.Hour) })
}

func reads(d time.Duration) *msg.Reader { return &msg.Reader{Offset: 150, At: ago(d)} }

var (
	paused = owned(func(p *msg.GroupProgress) { p.At = ago(20 * time.Second) })
	mover  = &Blocker{ID: "mover", OpenMillis: 90_000, TimeoutMillis: 600_000}
)

var lagCases = map[string]struct {
	progress msg.GroupProgress
	state    string
	end      int64
	produced float64
	reader   *msg.Reader
	unseen   bool     // some node has not reported what the member fetches
	blocker  *Blocker // begins at offset 150
	pending  *Blocker
	trend    trend
	working  bool
	reason   string
	why      string
}{
	"no lag":        {progress: owned(nil), end: 100},
	"end not known": {progress: owned(nil), end: -1, why: "no leader"},
	"an empty group": {progress: msg.GroupProgress{Committed: 5, At: ago(time.Hour)}, state: "Empty", end: 9, reason: lagNoOwner,
		why: "the group has no members; the last commit is 1h old"},
	"in a rebalance": {progress: msg.GroupProgress{Committed: 5, At: ago(time.Minute)}, state: "PreparingRebalance", end: 9,
		reason: lagNoOwner, why: "it is not assigned while the group is PreparingRebalance"},
	"not subscribed": {progress: msg.GroupProgress{Committed: 5, At: ago(time.Minute)}, end: 9, reason: lagNoOwner,
		why: "check that they still subscribe"},
	"heartbeats only": {progress: paused, end: 200, reason: lagNotPolling,
		why: "m (client c at /h) does not poll: it has fetched nothing of this partition, and its last heartbeat was 1s ago"},
	"fetched long ago": {progress: paused, end: 200, reader: reads(time.Minute), reason: lagNotPolling,
		why: "nothing of this partition for 1m, since it was at offset 150"},
	"perhaps it polls": {progress: paused, end: 500, unseen: true, produced: 10, reason: lagCatchingUp, why: "catches up"},
	"never committed": {progress: owned(func(p *msg.GroupProgress) { p.Committed, p.At, p.Rate = -1, time.Time{}, -1 }), end: 200,
		reader: reads(time.Second), reason: lagNotCommitting,
		why: "does not commit: no offset is committed, while it fetches from offset 150"},
	"committed long ago": {progress: owned(func(p *msg.GroupProgress) { p.At = ago(time.Minute) }), end: 200, reader: reads(0),
		reason: lagNotCommitting, why: "the last commit is 1m old"},
	"slower": {progress: owned(nil), end: 500, produced: 80, reader: reads(0), reason: lagTooSlow,
		why: "it reads 50 records/s, 80/s arrive"},
	"catching up": {progress: owned(nil), end: 500, produced: 10, reader: reads(0), reason: lagCatchingUp,
		why: "that takes another 10s"},
	"too early": {progress: owned(func(p *msg.GroupProgress) { p.Rate = -1 }), end: 200, produced: 10, reader: reads(0),
		reason: lagUnclear,
		why:    "not committed often enough"},
	"between two commits": {progress: owned(nil), end: 200, produced: 80, reader: reads(0), reason: lagKeepingUp, why: "keeps up"},
	"works on one fetch for long": {progress: owned(nil), end: 500, produced: 80, reader: reads(time.Minute), reason: lagTooSlow,
		why: "falls behind"},
	"works on other partitions": {progress: at(100), end: 500, reader: reads(time.Minute), working: true, reason: lagBusy,
		why: "commits other partitions"},
	"first records after a quiet hour": {progress: at(100), end: 150, reader: reads(0), trend: trend{wasLevel: true}, reason: lagUnclear,
		why: "has not advanced"},
	"a marker at the end": {progress: at(149), end: 150, reader: reads(0), reason: lagUnclear, why: "may be a transaction marker"},
	"fetches at the last stable offset": {progress: at(100), end: 200, reader: reads(0), blocker: mover, reason: lagTransaction,
		why: "waits for the transaction mover (open for 1m30s, timeout 10m): it stands at the last stable offset 150"},
	"committed up to a marker before it": {progress: at(149), end: 200, unseen: true, blocker: mover, reason: lagTransaction,
		why: "waits for the transaction mover"},
	"at the last stable offset, and silent": {progress: at(150), end: 200, reader: reads(time.Minute), blocker: mover,
		reason: lagTransaction, why: "may be stuck as well"},
	"past the last stable offset": {progress: at(160), end: 200, reader: reads(0), blocker: mover, reason: lagNotCommitting,
		why: "the last commit is 1h old"},
	"stuck before the transaction": {progress: at(100), end: 200, blocker: mover, reason: lagNotPolling,
		why: "from offset 150 on are held back by the transaction mover"},
	"commits in an open transaction": {progress: at(100), end: 200, pending: mover, reason: lagPending,
		why: "is committed in the transaction mover"},
}

// TestWhyAPartitionLags checks the reason that is reported for a lag.
func TestWhyAPartitionLags(t *testing.T) {
	for name, tt := range lagCases {
		if tt.state == "" {
			tt.state = "Stable"
		}
		p := newGroupPartition(tt.progress, start)
		p.reach(logSpan{0, tt.end})
		p.ProducedRate, p.watched = tt.produced, !tt.unseen
		if tt.reader != nil {
			p.fetched(*tt.reader, start)
		}
		if p.LastStable, p.blocker, p.pending = tt.end, tt.blocker, tt.pending; tt.blocker != nil {
			p.LastStable = 150
		}
		p.judge(situation{tt.state, tt.trend, map[string]bool{"m": tt.working}})
		if p.Reason != tt.reason || !strings.Contains(p.Why, tt.why) || tt.why == "" && p.Why != "" {
			t.Errorf("%s: %q, %q; want %q, %q", name, p.Reason, p.Why, tt.reason, tt.why)
		}
	}
}
