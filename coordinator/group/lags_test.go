package group

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// lagTest is a core that measures lags of groups that read the topic t, and the ends of its logs.
type lagTest struct {
	*coreTest
	ends map[int32]int64 // by partition
	// asked counts the questions about logs.
	asked int
}

func newLagTest(t *testing.T, partitions int) *lagTest {
	s := &lagTest{coreTest: newCoreTest(t), ends: map[int32]int64{}}
	s.core.lags.enabled = true
	s.topic("t", partitions)
	return s
}

func (s *lagTest) commit(group string, offsets ...int64) {
	q := &msg.CommitOffsets{Group: group, Epoch: msg.Unassigned, Retention: -1}
	for p, at := range offsets {
		q.Offsets = append(q.Offsets, msg.CommittedOffset{Topic: "t", Partition: int32(p), Offset: at, LeaderEpoch: -1})
	}
	s.core.Handle(q, s.now)
	clear(s.core.gaps.jumps) // these tests count the questions of the rounds
	s.core.TakeEffects()
}

// pass lets time pass, and answers the questions about logs. The ends of partitions that ends lacks are not known.
func (s *lagTest) pass(d time.Duration) {
	until := s.now.Add(d)
	for !s.core.NextDeadline().After(until) {
		s.now = s.core.NextDeadline()
		s.core.Tick(s.now)
		for sends := s.core.TakeEffects().Sends; len(sends) > 0; sends = s.core.TakeEffects().Sends {
			s.asked++
			s.core.Receive(logsRead{s.answer(sends[0].(*msg.ReadLogs))}, s.now)
		}
	}
	s.now = until
}

func (s *lagTest) answer(q *msg.ReadLogs) *msg.ReadLogs {
	for _, t := range q.Logs {
		for _, p := range t.Partitions {
			end, known := s.ends[p]
			if !known {
				end = -1
			}
			q.Starts, q.Ends = append(q.Starts, 0), append(q.Ends, end)
		}
	}
	return q
}

// lags returns the history of a group: lag*seconds for each run of equal values.
func (s *lagTest) lags(group string) []string {
	q := &msg.ExplainGroup{Group: group}
	s.core.Handle(q, s.now)
	s.core.TakeEffects()
	all := []string{}
	for _, l := range q.Lags {
		all = append(all, fmt.Sprintf("%d*%d", l.Lag, (l.To-l.From)/1000))
	}
	return all
}

func (s *lagTest) want(group string, want ...string) {
	s.t.Helper()
	if got := s.lags(group); !slices.Equal(got, want) {
		s.t.Errorf("group %s: got lags %v, want %v", group, got, want)
	}
}

func TestLagsAreRemembered(t *testing.T) {
	s := newLagTest(t, 2)
	s.ends[0], s.ends[1] = 10, 20
	s.commit("g", 4, 20)
	s.pass(31 * time.Second)
	s.want("g", "6*30")
	s.ends[1] = 25
	s.pass(10 * time.Second)
	s.commit("g", 10, 25)
	s.pass(20 * time.Second)
	s.want("g", "6*30", "11*0", "0*10")
}

func TestLagIsLeftOutWhileAnEndIsUnknown(t *testing.T) {
	s := newLagTest(t, 2)
	s.ends[0], s.ends[1] = 10, 5
	s.commit("g", 4, 5)
	s.pass(time.Second)
	delete(s.ends, 1)
	s.pass(4 * lagInterval)
	s.want("g", "6*0")
	q := &msg.ListGroups{Detailed: true}
	if s.core.Handle(q, s.now); len(q.Groups) != 1 || q.Groups[0].Lag != -1 {
		t.Errorf("got %+v, want one group with the lag -1", q.Groups)
	}
}

func TestPartitionsWithoutACommitCountAsLag(t *testing.T) {
	s := newLagTest(t, 2)
	s.ends[0], s.ends[1] = 10, 22_407
	s.commit("g", 5)
	s.pass(time.Second)
	s.want("g", "22412*0")
}

func TestGroupsShareOneRequestForALargeTopic(t *testing.T) {
	s := newLagTest(t, lagStep+1)
	for i := range 10 {
		s.commit(fmt.Sprint(i), 5)
	}
	if s.pass(firstLag); s.asked != 1 {
		t.Errorf("got %d requests, want 1", s.asked)
	}
}

func TestAssignedPartitionsCountTowardsAStep(t *testing.T) {
	s := newLagTest(t, lagStep)
	for _, group := range []string{"a", "b"} {
		s.core.Handle(&msg.HeartbeatConsumer{Completion: msg.Completion{Done: func(error) {}}, Group: group, MemberID: "m",
			RebalanceTimeout: time.Minute, Topics: []string{"t"}, Owned: []msg.AssignedTopic{}}, s.now)
		s.core.TakeEffects()
	}
	if s.pass(firstLag); s.asked != 2 {
		t.Errorf("got %d steps, want 2", s.asked)
	}
}

func TestLagsOfAnHourAreKept(t *testing.T) {
	s := newLagTest(t, 1)
	s.commit("g", 0)
	for i := range 500 {
		s.ends[0] = int64(i)
		s.pass(lagInterval)
	}
	got, want := s.lags("g"), int(lagSpan/lagInterval)
	if len(got) < want || len(got) > want+1 || got[len(got)-1] != "499*0" {
		t.Errorf("got %d values up to %s, want %d up to 499*0", len(got), got[len(got)-1], want)
	}
}

// An answer may be lost, with the node that should have given it.
func TestLagsAreMeasuredAfterALostAnswer(t *testing.T) {
	s := newLagTest(t, 1)
	s.ends[0] = 3
	s.commit("g", 0)
	s.now = s.core.NextDeadline()
	s.core.Tick(s.now)
	s.core.TakeEffects()
	s.want("g")
	s.pass(2 * lagInterval)
	s.want("g", "3*0")
}

func TestManyGroupsAreMeasuredInSteps(t *testing.T) {
	const groups = 3 * lagStep
	s := newLagTest(t, 1)
	s.ends[0] = 7
	for i := range groups {
		s.commit(fmt.Sprint(i), 5)
	}
	s.pass(firstLag)
	if s.asked < 3 {
		t.Errorf("the coordinator asked %d times, want several steps", s.asked)
	}
	for _, g := range []int{0, groups / 2, groups - 1} {
		s.want(fmt.Sprint(g), "2*0")
	}
}

// BenchmarkLags measures the lags of ten thousand idle groups with ten partitions each once, as happens every lagInterval in the
// whole cluster.
func BenchmarkLags(b *testing.B) {
	s := newLagTest(&testing.T{}, 10)
	for p := range int32(10) {
		s.ends[p] = 100
	}
	for i := range 10_000 {
		s.commit(fmt.Sprint(i), 1, 2, 3, 4, 5, 6, 7, 8, 9, 10)
	}
	b.ReportAllocs()
	for b.Loop() {
		s.pass(lagInterval)
	}
}
