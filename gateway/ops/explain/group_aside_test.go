package explain

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// lagging is a partition whose log ends at an offset, and grows by some records per second.
func lagging(progress msg.GroupProgress, end int64, arriving float64) GroupPartition {
	p := newGroupPartition(progress, start)
	p.reach(logSpan{0, end})
	p.ProducedRate, p.LastStable = arriving, end
	return p
}

// neverCommitted is a quiet partition of 9000 records whose member has fetched at an offset.
func neverCommitted(position int64, since time.Duration) GroupPartition {
	p := lagging(msg.GroupProgress{Topic: "t", Partition: 1, Committed: -1, Rate: -1, Member: "m"}, 9000, 0)
	p.watched = true
	p.fetched(msg.Reader{Offset: position, At: ago(since)}, start)
	return p
}

func TestOnlyLagThatIsToBeReadIsAProblem(t *testing.T) {
	type all = []GroupPartition
	dropped := lagging(msg.GroupProgress{Topic: "old", Committed: 5, At: ago(time.Hour)}, 9005, 500)
	foreign := lagging(msg.GroupProgress{Topic: "t", Partition: 1, Committed: -1, Rate: -1}, 9000, 5)
	unseen := lagging(msg.GroupProgress{Topic: "t", Committed: -1, Rate: -1, Member: "m"}, 9000, 0)
	healthy, stands, noise := lagging(reading(10), 130, 10), history(9000, 9000, 9000, 9000, 9000, 9000, 9000), history(9010, 9020, 9030)
	for name, tt := range map[string]struct {
		state      string
		partitions all
		history    []msg.GroupLag
		hadMembers bool
		why        string
		problem    bool
	}{
		"began at the end":           {"Stable", all{neverCommitted(9000, 0)}, stands, true, "no records left to fetch; 9000", false},
		"began at the end of one":    {"Stable", all{healthy, neverCommitted(9000, 0)}, noise, true, "keeps up", false},
		"fetches and never commits":  {"Stable", all{neverCommitted(9000, 0)}, growing, true, "does not commit what it fetches", true},
		"fetched the end, and hangs": {"Stable", all{neverCommitted(9000, time.Minute)}, stands, true, "does not poll", true},
		"position not known":         {"Stable", all{unseen}, stands, true, "may have begun at the end", false},
		"not known, and lag grows":   {"Stable", all{unseen}, growing, true, "does not commit t:0", true},
		"is not at the end":          {"Stable", all{neverCommitted(8000, 0)}, stands, true, "does not commit t:1", true},
		"dropped a topic":            {"Stable", all{dropped, healthy}, growing, true, "no member subscribes to, such as old", false},
		"dropped a topic, no lag":    {"Stable", all{dropped, lagging(at(100), 100, 0)}, growing, true, "has no records left", false},
		"dropped a topic, and slow": {"Stable", all{dropped, lagging(reading(10), 900, 20)}, growing, true,
			"reads 10 records/s, 20/s arrive", true},
		"has nothing assigned":        {"Stable", all{dropped}, growing, true, "has no member for old:0", true},
		"lacks a member for a part":   {"Stable", all{healthy, foreign}, growing, true, "has no member for t:1", true},
		"assigns itself a part":       {"Empty", all{lagging(left(time.Second), 130, 13), foreign}, growing, false, "recent commit", false},
		"commits with checkpoints":    {"Empty", all{lagging(left(time.Minute), 880, 13)}, growing, false, "recent commit", false},
		"assigns itself, and is slow": {"Empty", all{lagging(left(time.Second), 9000, 18)}, growing, false, "its lag grows", true},
		"members left a minute ago":   {"Empty", all{lagging(left(time.Minute), 880, 13)}, growing, true, "has no members; its lag", true},
	} {
		s := &GroupStory{State: tt.state, Partitions: tt.partitions}
		if tt.hadMembers {
			s.Events = []msg.GroupEvent{{What: "joined"}}
		}
		s.judge(trendOf(tt.history, sum(s.Partitions).CommittedRate, start), -1)
		if v := s.Verdict; !strings.Contains(v.Why, tt.why) || v.Problem != tt.problem {
			t.Errorf("%s: got %+v, want %q and problem %v", name, *v, tt.why, tt.problem)
		}
	}
}
