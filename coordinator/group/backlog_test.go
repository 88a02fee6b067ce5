package group

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// backlogTest has logs in which the record at offset n was written n seconds after origin, which is 100 s before the first round.
type backlogTest struct {
	*lagTest
	origin time.Time
	// marker is an offset that has no record while it is the last. silent leaders answer no ReadTimestamps.
	marker int64
	silent bool
	reads  int
}

func newBacklogTest(t *testing.T, partitions int) *backlogTest {
	s := &backlogTest{lagTest: newLagTest(t, partitions), marker: -1}
	s.origin = s.now.Add(firstLag - 100*time.Second)
	s.core.lags.backlogs = backlogs{enabled: true, timestamps: map[msg.LogOffset]*timestamp{}}
	return s
}

// round runs the next round, and checks the report and how many timestamps were read for it.
func (s *backlogTest) round(reads int, want ...string) {
	s.t.Helper()
	s.now, s.reads = s.core.lags.due, 0
	s.core.Tick(s.now)
	for sends := s.core.TakeEffects().Sends; len(sends) > 0; sends = s.core.TakeEffects().Sends {
		if q, is := sends[0].(*msg.ReadLogs); is {
			s.core.Receive(logsRead{s.answer(q)}, s.now)
		} else if !s.silent {
			s.read(sends[0].(*msg.ReadTimestamps))
		}
	}
	var got []string
	for _, b := range *s.core.lags.backlogs.report {
		got = append(got, fmt.Sprintf("%s %d %v", b.Group, b.Records, b.Age))
	}
	if !slices.Equal(got, want) || s.reads != reads {
		s.t.Fatalf("got %q with %d reads, want %q with %d", got, s.reads, want, reads)
	}
}

func (s *backlogTest) read(q *msg.ReadTimestamps) {
	for _, at := range q.Offsets {
		millis := s.origin.UnixMilli() + 1000*at.Offset
		if at.Offset == s.marker && s.ends[at.ID.Partition] == s.marker+1 {
			millis = msg.NoTimestamp
		}
		q.Timestamps = append(q.Timestamps, millis)
	}
	s.reads += len(q.Offsets)
	s.core.Receive(timestampsRead{q}, s.now)
}

func TestARecordIsReadOnceForAllGroupsThatStandAtIt(t *testing.T) {
	s := newBacklogTest(t, 2)
	s.ends[0], s.ends[1] = 100, 100
	s.commit("a", 90, 70)
	s.commit("b", 90, 100)
	s.round(2, "a 40 30s", "b 10 10s")
	s.ends[0]++
	s.round(0, "a 41 40s", "b 11 20s")
	s.commit("a", 101, 100)
	s.commit("b", 95, 100)
	s.round(1, "a 0 0s", "b 6 25s")
	if got := len(s.core.lags.backlogs.timestamps); got != 1 {
		t.Errorf("got %d remembered timestamps, want 1", got)
	}
}

func TestAMarkerHasNoAgeUntilARecordFollows(t *testing.T) {
	s := newBacklogTest(t, 1)
	s.ends[0], s.marker = 100, 99
	s.commit("g", 99)
	s.round(1, "g 1 0s")
	s.round(0, "g 1 0s")
	s.ends[0]++
	s.round(1, "g 2 21s")
}

func TestPartitionsWithoutAnOffsetAreSampledForTheAge(t *testing.T) {
	s := newBacklogTest(t, 100)
	for p := range int32(100) {
		s.ends[p] = int64(p / 50)
	}
	s.commit("g", 0)
	s.round(unreadSample, "g 50 1m40s")
}

func TestAnAgeThatCannotBeReadIsUnknownAndHoldsNothingBack(t *testing.T) {
	s := newBacklogTest(t, 1)
	s.ends[0] = 100
	s.commit("g", 90)
	s.silent, s.core.lags.backlogs.report = true, &[]Backlog{}
	s.round(0)
	s.ends[0] = 101
	s.round(0, "g 10 -1ns")
	s.round(0, "g 11 -1ns")
	s.silent = false
	s.round(1, "g 11 40s")
}

func TestABacklogOutlastsAnElectionButNotAnOutage(t *testing.T) {
	s := newBacklogTest(t, 1)
	s.ends[0] = 5
	s.commit("g", 5)
	for range backlogLife / lagInterval {
		s.round(0, "g 0 0s")
		delete(s.ends, 0)
	}
	s.round(0)
}

func TestJobsOfASilentOwnerCountAsWaiting(t *testing.T) {
	now := time.Unix(1e9, 0)
	s := &shareState{ShareState: msg.ShareState{DeadLettered: 1, Dropped: 2}, reported: now,
		activity: msg.ShareActivity{Locked: 4, Retrying: 3, Blocked: 2, Dying: 1}}
	for after, want := range map[time.Duration]Backlog{0: {Waiting: 5, Locked: 4, Dead: 3}, msg.ShareReportLife: {Waiting: 15, Dead: 3}} {
		got := Backlog{Waiting: 15}
		got.countJobs(s, 15, now.Add(after))
		if got != want {
			t.Errorf("%v after the report: got %+v, want %+v", after, got, want)
		}
	}
}

func TestGroupIsAbandonedADayAfterItsLastCommitOrWorker(t *testing.T) {
	s := newBacklogTest(t, 1)
	s.ends[0] = 7
	s.commit("a", 7)
	shareTest{s.coreTest}.load(0)
	s.now = s.now.Add(abandonedAfter - time.Minute)
	shareTest{s.coreTest}.must(&msg.SaveShares{Group: "g", Workers: msg.ShareWorkers{Node: 1, Count: 1}})
	for _, want := range [][2]bool{{false, false}, {true, false}} {
		s.core.lags.due = s.now
		s.round(0, "a 0 0s", "g 0 0s")
		report := *s.core.lags.backlogs.report
		if got := [2]bool{report[0].Abandoned(), report[1].Abandoned()}; got != want {
			t.Errorf("got abandoned: %v for the group that has committed and the one with a later worker, want %v", got, want)
		}
		s.now = s.now.Add(time.Hour)
	}
}

func TestWorkersCountAsMembersOfABacklog(t *testing.T) {
	s := newBacklogTest(t, 1)
	s.ends[0] = 7
	shareTest{s.coreTest}.load(0)
	shareTest{s.coreTest}.must(&msg.SaveShares{Group: "g", Workers: msg.ShareWorkers{Node: 1, Count: 2}})
	s.core.lags.due = s.now
	s.round(0, "g 0 0s")
	if got := (*s.core.lags.backlogs.report)[0].Members; got != 2 {
		t.Errorf("got %d members, want the 2 workers", got)
	}
}
