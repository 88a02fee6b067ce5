package explain

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// history returns what a coordinator remembers of lags that it has measured up to now.
func history(lags ...int64) (runs []msg.GroupLag) {
	for i, lag := range lags {
		when := ago(time.Duration(len(lags)-1-i) * sampleInterval).UnixMilli()
		if i > 0 && lags[i-1] == lag {
			runs[len(runs)-1].To = when
		} else {
			runs = append(runs, msg.GroupLag{From: when, To: when, Lag: lag})
		}
	}
	return runs
}

func reading(perSecond float64) msg.GroupProgress {
	return owned(func(p *msg.GroupProgress) { p.Rate = perSecond })
}

func left(since time.Duration) msg.GroupProgress {
	return msg.GroupProgress{Topic: "t", Committed: 100, At: ago(since), Rate: 13}
}

var growing = history(300, 350, 400, 450, 500, 550, 600)

var verdictCases = map[string]struct {
	state      string
	partitions []msg.GroupProgress
	lags       []int64 // of the partitions
	history    []msg.GroupLag
	// sampled is the rate of each partition in rateSpan, and arriving that of all by their timestamps.
	sampled, arriving float64
	reason, why       string
	problem           bool
	read              float64
}{
	"too slow, with producers that send in bursts": {partitions: []msg.GroupProgress{reading(2), reading(3)}, lags: []int64{300, 300},
		history: growing, arriving: 10, reason: lagTooSlow, why: "falls behind: it reads 5 records/s, 10/s arrive", problem: true, read: 5},
	"too slow, and reads partitions in turn": {partitions: []msg.GroupProgress{reading(5), reading(5), at(100)}, lags: []int64{50, 50, 500},
		history: growing, arriving: 10, reason: lagTooSlow, why: "it reads 5 records/s, 10/s arrive", problem: true, read: 5},
	"too slow, with timestamps of the past": {partitions: []msg.GroupProgress{reading(5)}, lags: []int64{600}, history: growing,
		reason: lagTooSlow, why: "it reads 5 records/s, 10/s arrive", problem: true, read: 5},
	"too slow, with timestamps of the future": {partitions: []msg.GroupProgress{reading(5)}, lags: []int64{600}, history: growing,
		arriving: 9000, reason: lagTooSlow, why: "it reads 5 records/s, 10/s arrive", problem: true, read: 5},
	"a little too slow for long": {partitions: []msg.GroupProgress{reading(100)}, lags: []int64{9060},
		history: history(9000, 9200, 8900, 9030, 9230, 8930, 9060), arriving: 101, reason: lagTooSlow, why: "100 records/s, 101/s arrive",
		problem: true, read: 100},
	"catches up": {partitions: []msg.GroupProgress{reading(15)}, lags: []int64{300}, history: history(600, 550, 500, 450, 400, 350, 300),
		sampled: 99, arriving: 10, reason: lagCatchingUp, why: "it reads 15 records/s, 10/s arrive; that takes another 1m", read: 15},
	"commits every 5 s": {partitions: []msg.GroupProgress{reading(10)}, lags: []int64{48}, history: history(42, 43, 44, 45, 46, 47, 48),
		sampled: 14, arriving: -1, reason: lagKeepingUp, why: "keeps up", read: 10},
	"commits every 30 s": {partitions: []msg.GroupProgress{reading(10)}, lags: []int64{292},
		history: history(290, 90, 190, 291, 91, 191, 292), sampled: 11, reason: lagKeepingUp, why: "as fast as records arrive", read: 10},
	"one burst": {partitions: []msg.GroupProgress{reading(10)}, lags: []int64{800}, history: history(0, 0, 0, 0, 1000, 900, 800),
		reason: lagCatchingUp, why: "it reads 10 records/s, 0/s arrive", read: 10},
	"one member is stuck": {partitions: []msg.GroupProgress{reading(1000), {Topic: "t", Committed: 1, At: ago(time.Hour), Member: "x"}},
		lags: []int64{500, 20}, reason: lagNotCommitting, why: "does not commit t:1", problem: true, read: 1000},
	"the members have just left": {state: "Empty", partitions: []msg.GroupProgress{left(time.Second)}, lags: []int64{5}, reason: lagNoOwner,
		why: "has no members, and a recent commit", read: -1},
	"the members left long ago": {state: "Empty", partitions: []msg.GroupProgress{left(time.Hour)}, lags: []int64{600}, history: growing,
		reason: lagNoOwner, why: "has no members; its lag grows by 5 records/s", problem: true, read: -1},
	"no lag": {partitions: []msg.GroupProgress{at(100)}, lags: []int64{0}, reason: lagNone, why: "has no lag"},
	"no leader": {partitions: []msg.GroupProgress{at(100), at(100)}, lags: []int64{0, -1}, reason: lagUnknown,
		why: "no leader responded for 1 partition"},
}

func TestGroupGetsOneVerdict(t *testing.T) {
	for name, tt := range verdictCases {
		s := &GroupStory{State: "Stable"}
		if tt.state != "" {
			s.State = tt.state
		}
		for i, progress := range tt.partitions {
			p := newGroupPartition(progress, start)
			p.Partition, p.Lag, p.ProducedRate = int32(i), tt.lags[i], tt.sampled
			s.Partitions = append(s.Partitions, p)
		}
		s.judge(trendOf(tt.history, sum(s.Partitions).CommittedRate, start), tt.arriving)
		if v := s.Verdict; v.Reason != tt.reason || !strings.Contains(v.Why, tt.why) || v.Problem != tt.problem ||
			v.CommittedRate != tt.read {
			t.Errorf("%s: got %+v, want %q, %q, problem %v and %v records/s", name, *v, tt.reason, tt.why, tt.problem, tt.read)
		}
	}
}

func TestOnlyLagsThatGrowOrStandStillAreSuspicious(t *testing.T) {
	stale := []msg.GroupLag{{From: 1000, To: 1000, Lag: 1}, {From: 11_000, To: 11_000, Lag: 500}, {From: 21_000, To: 21_000, Lag: 900}}
	for name, tt := range map[string]struct {
		state    string
		progress msg.GroupProgress
		history  []msg.GroupLag
		want     bool
	}{
		"grows":                     {"Stable", reading(5), growing, true},
		"grows without members":     {"Empty", left(time.Hour), growing, true},
		"grows between two commits": {"Stable", reading(1000), growing, false},
		"grew long ago":             {"Stable", reading(5), stale, false},
		"too few samples":           {"Stable", reading(5), history(100, 900), false},
		"stands still":              {"Stable", at(100), history(9, 9, 9, 9, 9, 9, 9), true},
		"stands behind a marker":    {"Stable", at(100), history(1, 1, 1, 1, 1, 1, 1), false},
		"abandoned":                 {"Empty", left(time.Hour), history(9, 9, 9, 9, 9, 9, 9), false},
		"not measured":              {"Stable", at(100), nil, false},
	} {
		g := &msg.ExplainGroup{State: tt.state, Partitions: []msg.GroupProgress{tt.progress}, Lags: tt.history}
		if got := new(Attention).suspects(g, start); got != tt.want {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}

func TestQueueWhoseJobsWaitWithoutWorkersIsSuspicious(t *testing.T) {
	g := &msg.ExplainGroup{Group: "mails", State: "Empty", Partitions: []msg.GroupProgress{left(time.Hour)}}
	g.Lags = history(1, 1, 1, 1, 1, 1, 1)
	if a := (&Attention{Queues: []string{"mails"}}); !a.suspects(g, start) {
		t.Error("got no suspicion of a queue with a job and no workers, want one")
	}
}

func TestPartitionsHaveTheArrivalsOfTheTrendOrMarkTheirSample(t *testing.T) {
	for arriving, want := range map[float64]string{10: "5 records/s, 10/s arrive", -1: "5 records/s, 80/s arrive (in a sample of 1s)"} {
		s := &GroupStory{State: "Stable", Partitions: []GroupPartition{lagging(reading(5), 700, 80)}}
		s.Partitions[0].arrived = 10
		s.judge(trendOf(growing, 5, start), arriving)
		if got := s.Partitions[0].Why; !strings.HasSuffix(got, want) || s.Verdict.Sampled {
			t.Errorf("got %q and %+v, want %q and a verdict by the trend", got, *s.Verdict, want)
		}
	}
}
