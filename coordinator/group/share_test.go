package group

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

type shareTest struct{ *coreTest }

func newShareTest(t *testing.T, partitions int) shareTest {
	s := shareTest{newCoreTest(t)}
	s.topic("t", partitions)
	return s
}

func (s shareTest) ask(q request) error {
	s.core.Handle(q, s.now)
	out := s.core.TakeEffects()
	s.log.add(out, s.now)
	return out.Answers[0].Err
}

func (s shareTest) must(q request) {
	s.t.Helper()
	if err := s.ask(q); err != nil {
		s.t.Fatalf("%T: got %v, want no error", q, err)
	}
}

func (s shareTest) load(partition int32) msg.LoadedShare {
	q := &msg.LoadShares{Group: "g", Workers: msg.ShareWorkers{Node: 1, Count: 1},
		Partitions: []msg.LoadedShare{{ID: msg.TopicPartition{Topic: topicNamed("t"), Partition: partition}, Start: 7, LogStart: 2}}}
	s.must(q)
	return q.Partitions[0]
}

func (s shareTest) save(p msg.LoadedShare, sequence, start int64) error {
	q := &msg.SaveShares{Group: "g", Workers: msg.ShareWorkers{Node: 1}, Sequence: sequence,
		Partitions: []msg.SavedShare{{ID: p.ID, Owner: p.Owner, State: &msg.ShareState{Start: start, Ranges: []byte("r")}}}}
	s.must(q)
	return q.Partitions[0].Err
}

func TestOnlyTheLatestOwnerSavesAShareStateAndOnlyForwards(t *testing.T) {
	s := newShareTest(t, 1)
	old := s.load(0)
	s.core.random.(*countingRandom).n++ // a token's last bit is always set
	owner := s.load(0)
	if err := s.save(owner, 5, 10); err != nil {
		t.Fatal(err)
	}
	s.reload(s.log)
	for name, err := range map[string]error{"an earlier owner": s.save(old, 9, 8), "a late request": s.save(owner, 4, 9)} {
		if !errors.Is(err, kerr.FencedStateEpoch) {
			t.Errorf("%s: got %v, want FENCED_STATE_EPOCH", name, err)
		}
	}
	if got := s.load(0).State; got.Start != 10 || string(got.Ranges) != "r" {
		t.Errorf("got %+v, want the state that was saved", got)
	}
}

func TestWorkersKeepAShareGroupFromBeingResetUntilTheirReportEnds(t *testing.T) {
	s := newShareTest(t, 1)
	owner := s.load(0)
	reset := func() *msg.ResetShares {
		return &msg.ResetShares{Group: "g", Offsets: []msg.CommittedOffset{{Topic: "t", Offset: 3}}}
	}
	if err := s.ask(reset()); !errors.Is(err, kerr.NonEmptyGroup) {
		t.Errorf("got %v, want NON_EMPTY_GROUP", err)
	}
	s.advance(msg.ShareReportLife)
	s.must(reset())
	if err := s.save(owner, 1, 9); !errors.Is(err, kerr.FencedStateEpoch) || s.load(0).State.Start != 3 {
		t.Errorf("got %v and the start %d, want FENCED_STATE_EPOCH and 3", err, s.load(0).State.Start)
	}
}

func TestNewCoordinatorAwaitsReportsOfWorkersBeforeItTakesAShareGroupForEmpty(t *testing.T) {
	for _, q := range []func() request{
		func() request {
			return &msg.ResetShares{Group: "g", Offsets: []msg.CommittedOffset{{Topic: "t", Offset: 3}}}
		},
		func() request { return &msg.DeleteShares{Group: "g"} },
		func() request { return &msg.DeleteGroup{Group: "g"} },
	} {
		s := newShareTest(t, 1)
		s.load(0)
		s.reload(s.log)
		if err := s.ask(q()); !errors.Is(err, kerr.CoordinatorLoadInProgress) {
			t.Errorf("%T: got %v, want COORDINATOR_LOAD_IN_PROGRESS", q(), err)
		}
		s.advance(reportsWithin)
		s.must(q())
	}
}

func TestShareGroupReadsAnAddedPartitionFromItsStart(t *testing.T) {
	s := newShareTest(t, 2)
	s.load(0)
	s.topic("t", 3)
	s.reload(s.log)
	if got := [2]int64{s.load(2).State.Start, s.load(1).State.Start}; got != [2]int64{2, 7} {
		t.Errorf("got the starts %v, want 2 for the added partition and 7 for the other", got)
	}
}

func TestShareStatesEndWithTheirTopicOrGroup(t *testing.T) {
	for name, remove := range map[string]func(shareTest){
		"topic": func(s shareTest) { s.core.forgetTopics(map[string][]msg.TopicID{"t": {topicNamed("t")}}) },
		"group": func(s shareTest) { s.must(&msg.DeleteGroup{Group: "g"}) },
	} {
		s := newShareTest(t, 1)
		if err := s.save(s.load(0), 1, 9); err != nil {
			t.Fatal(err)
		}
		remove(s)
		s.must(&msg.ListGroups{})
		if s.reload(s.log); s.load(0).State.Start != 7 {
			t.Errorf("without the %s: got the start %d, want that of a new group, 7", name, s.load(0).State.Start)
		}
	}
}

func TestShareMembersSurviveAFailoverUntilTheirSessionEnds(t *testing.T) {
	s := newShareTest(t, 2)
	join := &msg.HeartbeatShare{Group: "g", MemberID: "a", Topics: []string{"t"}}
	s.must(join)
	s.reload(s.log)
	beat := &msg.HeartbeatShare{Group: "g", MemberID: "a", Epoch: join.NewEpoch}
	if s.must(beat); beat.Assignment == nil || named(*beat.Assignment) != named(*join.Assignment) {
		t.Errorf("got the assignment %v, want %v", beat.Assignment, join.Assignment)
	}
	s.advance(time.Minute)
	if err := s.ask(&msg.HeartbeatShare{Group: "g", MemberID: "a", Epoch: beat.NewEpoch}); !errors.Is(err, kerr.UnknownMemberID) {
		t.Errorf("got %v, want UNKNOWN_MEMBER_ID", err)
	}
}

func TestEachShareMemberHasPartitionsAndEachPartitionSeveralMembers(t *testing.T) {
	for _, size := range [][2]int{{2, 1}, {200, 1}, {200, 21}, {7, 5000}, {199, 333}} {
		members, partitions := size[0], size[1]
		s, readers := newShareTest(t, partitions), make([]int, partitions)
		for round := range 2 {
			for n := range members {
				q := &msg.HeartbeatShare{Group: "g", MemberID: fmt.Sprint(n), Topics: []string{"t"}}
				if s.must(q); len(*q.Assignment) == 0 {
					t.Fatalf("%v: got nothing for member %d, want partitions", size, n)
				}
				for _, p := range (*q.Assignment)[0].Partitions {
					readers[p] += round
				}
			}
		}
		for p, got := range readers {
			if got < 2 {
				t.Fatalf("%v: got %d members for partition %d, want at least 2", size, got, p)
			}
		}
	}
}
