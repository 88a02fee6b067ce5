package group

import (
	"fmt"
	"math/rand"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

const (
	// delivery is how long a request or its answer travels.
	delivery = time.Millisecond
	// handover is how long a client takes to commit and give up partitions, or to begin with new ones.
	handover = 20 * time.Millisecond
)

// timedMember is a client of the consumer protocol. It sends a heartbeat when the last answer told it to, and at once after its
// partitions have changed, as Kafka's clients do.
type timedMember struct {
	id      string
	epoch   int32
	has     []int32
	next    time.Time
	changed bool
	beats   int
}

// timedGroup is a group that reads one topic.
type timedGroup struct {
	*coreTest
	members []*timedMember
	// stopped is when each partition lost its reader; zero while it has one.
	stopped map[int32]time.Time
	longest time.Duration
}

func newTimedGroup(t *testing.T, n, partitions int, r *rand.Rand) *timedGroup {
	s := &timedGroup{coreTest: newCoreTest(t), stopped: map[int32]time.Time{}}
	s.topic("t", partitions)
	for i := range n {
		s.join(fmt.Sprintf("m%02d", i), r)
	}
	s.run(2 * time.Minute)
	return s
}

func (s *timedGroup) join(id string, r *rand.Rand) {
	s.members = append(s.members, &timedMember{id: id, next: s.now.Add(time.Duration(r.Int63n(int64(5 * time.Second))))})
}

// run lets time pass.
func (s *timedGroup) run(span time.Duration) {
	for until := s.now.Add(span); ; {
		m := slices.MinFunc(s.members, func(a, b *timedMember) int { return a.next.Compare(b.next) })
		if m.next.After(until) {
			s.advance(until.Sub(s.now))
			return
		}
		s.advance(m.next.Sub(s.now))
		s.beat(m)
	}
}

func (s *timedGroup) beat(m *timedMember) {
	q := &msg.HeartbeatConsumer{Completion: msg.Completion{Done: func(error) {}}, Group: "g", MemberID: m.id, ClientID: m.id,
		Epoch: m.epoch, RebalanceTimeout: -1}
	if m.epoch == 0 {
		q.Topics, q.RebalanceTimeout = []string{"t"}, time.Minute
	}
	if m.epoch == 0 || m.changed {
		q.Owned = []msg.AssignedTopic{}
		if len(m.has) > 0 {
			q.Owned = append(q.Owned, msg.AssignedTopic{Topic: topicNamed("t"), Partitions: m.has})
		}
	}
	if answer, _ := s.handle(q); answer != "yes" {
		s.t.Fatalf("%s: got %s", m.id, answer)
	}
	m.beats++
	m.epoch, m.next, m.changed = q.NewEpoch, s.now.Add(q.Interval+2*delivery), false
	if q.Assignment == nil {
		return
	}
	var now []int32
	for _, t := range *q.Assignment {
		now = append(now, t.Partitions...)
	}
	s.move(m, now)
}

// move gives a reader these partitions instead of those that it had.
func (s *timedGroup) move(m *timedMember, now []int32) {
	slices.Sort(now)
	if slices.Equal(now, m.has) {
		return
	}
	for _, p := range m.has {
		if !slices.Contains(now, p) {
			s.stopped[p] = s.now
		}
	}
	for _, p := range now {
		if at, stands := s.stopped[p]; stands && !slices.Contains(m.has, p) {
			s.longest = max(s.longest, s.now.Add(handover).Sub(at))
			delete(s.stopped, p)
		}
	}
	m.has, m.changed, m.next = now, true, s.now.Add(handover)
}

func (s *timedGroup) leave(i int) {
	m := s.members[i]
	s.handle(&msg.HeartbeatConsumer{Completion: msg.Completion{Done: func(error) {}}, Group: "g", MemberID: m.id, Epoch: leaveEpoch,
		RebalanceTimeout: -1})
	s.move(m, nil)
	s.members = slices.Delete(s.members, i, i+1)
}

// maxJoinPause and maxPause are how long a partition may stand still when a member of a group of twenty comes, and when it goes.
const maxJoinPause, maxPause = 150 * time.Millisecond, 500 * time.Millisecond

func TestPartitionsHardlyPauseWhenMembersComeAndGo(t *testing.T) {
	const members = 20
	for seed := range int64(10) {
		r := rand.New(rand.NewSource(seed))
		s := newTimedGroup(t, members, 10*members, r)
		s.join("new", r)
		s.longest = 0
		s.run(30 * time.Second)
		if s.longest > maxJoinPause {
			t.Errorf("seed %d: got a pause of %v after a member joined, want at most %v", seed, s.longest, maxJoinPause)
		}
		s.longest = 0
		s.leave(r.Intn(members))
		s.run(30 * time.Second)
		if s.longest > maxPause {
			t.Errorf("seed %d: got a pause of %v after a member left, want at most %v", seed, s.longest, maxPause)
		}
		if len(s.stopped) > 0 {
			t.Errorf("seed %d: got %d partitions without a reader half a minute after a member left, want none", seed, len(s.stopped))
		}
		for _, m := range s.members {
			if len(m.has) != 10 {
				t.Errorf("seed %d: got %d partitions for %s in the end, want 10 for each member", seed, len(m.has), m.id)
			}
		}
	}
}

func TestAnotherCoordinatorSpreadsPartitionsOfMembersThatLeft(t *testing.T) {
	s := newTimedGroup(t, 4, 12, rand.New(rand.NewSource(1)))
	s.leave(0)
	for !slices.ContainsFunc(s.members, func(m *timedMember) bool { return len(m.has) == 6 }) {
		s.run(100 * time.Millisecond)
	}
	s.core.Stop(nil)
	s.collectAnswers(nil)
	s.reload(s.log)
	s.run(30 * time.Second)
	for _, m := range s.members {
		if len(m.has) != 4 {
			t.Errorf("got %d partitions for %s, want 4 for each member", len(m.has), m.id)
		}
	}
}

func TestGroupAtRestSendsNoMoreHeartbeatsThanItsIntervalAsks(t *testing.T) {
	const members = 20
	s := newTimedGroup(t, members, members, rand.New(rand.NewSource(1)))
	for _, m := range s.members {
		m.beats = 0
	}
	s.run(time.Minute)
	for _, m := range s.members {
		if m.beats > 13 {
			t.Errorf("got %d heartbeats of %s in a minute, want one in 5 s", m.beats, m.id)
		}
	}
}

func TestPartitionsOfDeadMembersAreTakenOverWhenTheirSessionsEnd(t *testing.T) {
	const members, session = 20, 45 * time.Second
	s := newTimedGroup(t, members, 10*members, rand.New(rand.NewSource(1)))
	dead := s.members[7]
	last := dead.next.Add(-5 * time.Second)
	for _, p := range dead.has {
		s.stopped[p] = last.Add(session)
	}
	s.members = slices.Delete(s.members, 7, 8)
	s.longest = 0
	s.run(2 * session)
	if s.longest > maxPause || len(s.stopped) > 0 {
		t.Errorf("got a pause of %v after the session ended and %d partitions without a reader, want at most %v and none", s.longest,
			len(s.stopped), maxPause)
	}
}
