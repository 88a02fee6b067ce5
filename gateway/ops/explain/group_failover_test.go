package explain

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

func TestMemberIsNotBlamedForAFailover(t *testing.T) {
	for _, tt := range []struct {
		heard                         time.Duration
		newCoordinator, fencedReplica bool
		reason, why                   string
	}{
		{16 * time.Second, true, true, lagFailover, "the coordinator has just changed, and has had no heartbeat of the member for 16s"},
		{time.Second, true, false, lagFailover, "the coordinator has just changed"},
		{time.Second, false, true, lagFailover, "the leader may have changed"},
		{16 * time.Second, false, false, lagNoHeartbeat, "no heartbeat of the member for 16s"},
		{time.Second, false, false, lagNotPolling, "does not poll"},
	} {
		p := lagging(paused, 200, 0)
		p.watched, p.HeardMillis, p.newCoordinator, p.fencedReplica = true, tt.heard.Milliseconds(), tt.newCoordinator, tt.fencedReplica
		s := &GroupStory{State: "Stable", Partitions: []GroupPartition{p}}
		s.judge(trend{}, -1)
		v, p := s.Verdict, s.Partitions[0]
		if v.Reason != tt.reason || !strings.Contains(v.Why, tt.why) || !strings.Contains(p.Why, tt.why) {
			t.Errorf("got %+v and %q, want %q and %q", *v, p.Why, tt.reason, tt.why)
		}
	}
}

func TestLagWithoutHistoryAfterAFailoverIsCountedAsUnchecked(t *testing.T) {
	joined := []msg.GroupEvent{{What: "joined"}}
	resumed := append([]msg.GroupLag{{From: ago(10 * time.Minute).UnixMilli(), To: ago(time.Minute).UnixMilli(), Lag: 9}}, history(9, 9)...)
	for name, tt := range map[string]struct {
		progress msg.GroupProgress
		events   []msg.GroupEvent
		history  []msg.GroupLag
		want     int
	}{
		"a new coordinator":        {at(100), nil, history(9, 9), 1},
		"a leader was missing":     {at(100), joined, resumed, 1},
		"keeps up":                 {reading(10), nil, history(9, 9), 0},
		"a new group":              {at(100), joined, history(9, 9), 0},
		"the failover is long ago": {at(100), nil, history(9, 9, 9, 9, 9, 9, 9, 9, 9, 8), 0},
	} {
		a, g := &Attention{}, &msg.ExplainGroup{State: "Stable", Partitions: []msg.GroupProgress{tt.progress}, Events: tt.events}
		if g.Lags = tt.history; a.suspects(g, start) || a.Unsettled != tt.want {
			t.Errorf("%s: got %d unsettled groups, want %d and no suspicion", name, a.Unsettled, tt.want)
		}
	}
}

func TestVerdictMentionsAFailoverWhileTheMemberStillFetches(t *testing.T) {
	p := lagging(reading(-1), 200, 0)
	p.newCoordinator, p.HeardMillis = true, 16_000
	s := &GroupStory{State: "Stable", Partitions: []GroupPartition{p}}
	s.judge(trend{}, -1)
	want := "its coordinator has just changed, and measures anew; no heartbeat of a member has arrived for 16s"
	if !strings.HasSuffix(s.Verdict.Why, want) {
		t.Errorf("got %q, want %q", s.Verdict.Why, want)
	}
}

func TestVerdictBlamesTheMemberThatDelaysARebalance(t *testing.T) {
	waiting, stuck := lagging(paused, 900, 0), lagging(paused, 200, 0)
	waiting.watched, waiting.HeardMillis = true, -1
	stuck.watched, stuck.Partition = true, 1
	for want, partitions := range map[string][]GroupPartition{"not polling": {waiting, stuck}, "rebalancing": {waiting}} {
		s := &GroupStory{State: "PreparingRebalance", Partitions: partitions}
		s.judge(trend{}, -1)
		if v, p := s.Verdict, s.Partitions[0]; v.Reason != want || !v.Problem || p.Reason != "rebalancing" {
			t.Errorf("got %+v and %q for the waiting member, want the problem %q and rebalancing", *v, p.Reason, want)
		}
	}
}
