package group

import (
	"fmt"
	"math/rand"
	"slices"
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

// assignorTest holds members, topics, and the current assignment.
type assignorTest struct {
	members []subscriber
	topics  sizes
	racks   map[msg.TopicID][][]string
}

func (s *assignorTest) input() assignorInput {
	return assignorInput{members: s.members, topics: s.topics, racks: s.racks}
}

// randomAssignorTest returns members that read any of a few topics.
func randomAssignorTest(r *rand.Rand) assignorTest {
	s := assignorTest{topics: sizes{}}
	var names []msg.TopicID
	for i := range 1 + r.Intn(5) {
		t := topicNamed(fmt.Sprintf("t%d", i))
		names = append(names, t)
		s.topics[t] = r.Intn(12)
	}
	for i := range 1 + r.Intn(8) {
		s.members = append(s.members, s.member(r, fmt.Sprintf("m%02d", i), names))
	}
	return s
}

func (s *assignorTest) member(r *rand.Rand, id string, names []msg.TopicID) subscriber {
	m := subscriber{id: id, before: assignment{}}
	for _, t := range names {
		if r.Intn(3) > 0 {
			m.topics = append(m.topics, t)
		}
	}
	return m
}

// change changes the members or topics a little: a member comes or goes, or a topic grows or shrinks.
func (s *assignorTest) change(r *rand.Rand, result map[string]assignment) {
	for i := range s.members {
		s.members[i].before = result[s.members[i].id]
	}
	names := make([]msg.TopicID, 0)
	for t := range s.topics {
		names = append(names, t)
	}
	slices.SortFunc(names, compareTopics)
	switch {
	case r.Intn(3) == 0 && len(s.members) > 1:
		at := r.Intn(len(s.members))
		s.members = slices.Delete(s.members, at, at+1)
	case r.Intn(2) == 0:
		s.members = append(s.members, s.member(r, fmt.Sprintf("n%04d", r.Intn(10000)), names))
		slices.SortFunc(s.members, func(a, b subscriber) int { return slices.Compare([]byte(a.id), []byte(b.id)) })
	default:
		s.topics[names[r.Intn(len(names))]] = r.Intn(14)
	}
}

// check verifies an assignment by counting, without knowledge of the algorithm.
func (s *assignorTest) check(t *testing.T, result map[string]assignment) {
	t.Helper()
	owners := map[msg.TopicID]map[int32]string{}
	for _, m := range s.members {
		for topic, partitions := range result[m.id] {
			if !slices.Contains(m.topics, topic) || !slices.IsSorted(partitions) || len(partitions) == 0 {
				t.Fatalf("%s has %v of a topic; it reads %v", m.id, partitions, m.topics)
			}
			for _, p := range partitions {
				if owners[topic] == nil {
					owners[topic] = map[int32]string{}
				}
				if other, taken := owners[topic][p]; taken || int(p) >= s.topics[topic] {
					t.Fatalf("%s has partition %d of %d, which %q has too", m.id, p, s.topics[topic], other)
				}
				owners[topic][p] = m.id
			}
		}
	}
	for topic, n := range s.topics {
		read := slices.ContainsFunc(s.members, func(m subscriber) bool { return slices.Contains(m.topics, topic) })
		if read && len(owners[topic]) != n {
			t.Fatalf("of %d partitions %d have an owner", n, len(owners[topic]))
		}
	}
}

// checkEven checks that no partition could go to a reader that has two less.
func (s *assignorTest) checkEven(t *testing.T, result map[string]assignment) {
	t.Helper()
	for _, a := range s.members {
		for topic := range result[a.id] {
			for _, b := range s.members {
				if slices.Contains(b.topics, topic) && result[b.id].count()+1 < result[a.id].count() {
					t.Fatalf("%s has %d, and %s, which reads the same topic, %d", a.id, result[a.id].count(), b.id, result[b.id].count())
				}
			}
		}
	}
}

func TestUniformIsCompleteEvenAndStable(t *testing.T) {
	for seed := range int64(500) {
		r := rand.New(rand.NewSource(seed))
		s := randomAssignorTest(r)
		result := uniform(s.input())
		for range 8 {
			s.check(t, result)
			s.checkEven(t, result)
			s.change(r, result)
			result = uniform(s.input())
			// Assigning again with the result as the current assignment changes nothing.
			again := assignorTest{topics: s.topics}
			for _, m := range s.members {
				m.before = result[m.id]
				again.members = append(again.members, m)
			}
			repeated := uniform(again.input())
			for id, a := range result {
				if !a.equal(repeated[id]) {
					t.Fatalf("seed %d: %s has %v, and asked again %v", seed, id, a, repeated[id])
				}
			}
		}
	}
}

func TestRangeIsCompleteAndContiguous(t *testing.T) {
	for seed := range int64(200) {
		s := randomAssignorTest(rand.New(rand.NewSource(seed)))
		result := ranges(s.input())
		s.check(t, result)
		for id, a := range result {
			for _, partitions := range a {
				if int(partitions[len(partitions)-1]-partitions[0]) != len(partitions)-1 {
					t.Fatalf("seed %d: %s has %v, which is no run", seed, id, partitions)
				}
			}
		}
	}
}

// largeGroup is n members that all read topics with many partitions.
func largeGroup(n int, before map[string]assignment) assignorTest {
	s := assignorTest{topics: sizes{}}
	var names []msg.TopicID
	for i := range 10 {
		names = append(names, topicNamed(fmt.Sprintf("t%02d", i)))
		s.topics[names[i]] = 1000
	}
	for i := range n {
		id := fmt.Sprintf("m%04d", i)
		s.members = append(s.members, subscriber{id: id, topics: names, before: before[id]})
	}
	return s
}

// If a member joins or leaves, only the partitions that it gets or had are moved.
func TestUniformMovesFewestPartitions(t *testing.T) {
	s := largeGroup(100, nil)
	first := uniform(s.input())
	for _, n := range []int{101, 99} {
		s = largeGroup(n, first)
		next := uniform(s.input())
		s.checkEven(t, next)
		moved := 0
		for id, a := range next {
			moved += a.where(func(t msg.TopicID, p int32) bool { return !first[id].has(t, p) }).count()
		}
		if want := 10000 / max(n, 100); moved > want+1 {
			t.Errorf("with %d members instead of 100, %d partitions moved, want %d", n, moved, want)
		}
	}
}

func TestUniformTakesFewSteps(t *testing.T) {
	checkSteps(t, uniformSteps, func(*assignorTest) {}, 80_000)
}

func uniformSteps(q assignorInput) int {
	u := newUniform(q)
	u.assign(q.members)
	return u.steps
}

func rangeSteps(q assignorInput) int {
	l, steps := localityOf(q), 0
	for _, s := range groupTopics(q) {
		s.share(l)
		steps += s.steps
	}
	return steps
}

// checkSteps bounds the work of assigning 10,000 partitions to 1,000 members, and again with one more member. The
// benchmarks measure how long that takes.
func checkSteps(t *testing.T, count func(assignorInput) int, prepare func(*assignorTest), bound int) {
	t.Helper()
	s := largeGroup(1000, nil)
	prepare(&s)
	next := largeGroup(1001, uniform(s.input()))
	prepare(&next)
	for name, q := range map[string]assignorInput{"new members": s.input(), "one more member": next.input()} {
		steps := count(q)
		t.Logf("%s: %d steps", name, steps)
		if steps > bound {
			t.Errorf("%s: assigning took %d steps, want at most %d", name, steps, bound)
		}
	}
}

func BenchmarkUniform(b *testing.B) {
	s := largeGroup(1000, nil)
	first := uniform(s.input())
	next := largeGroup(1001, first)
	b.ReportAllocs()
	for b.Loop() {
		uniform(next.input())
	}
}

// The ranges of a topic keep their order when members join and leave. A new member gets the last range, whatever its id
// is.
func TestRangesKeepTheirOrder(t *testing.T) {
	s := largeGroup(4, nil)
	s.members[0].id = "z"
	first := ranges(s.input())
	for i := range s.members {
		s.members[i].before = first[s.members[i].id]
	}
	topic := s.topics.order()[0]
	s.members = append([]subscriber{{id: "a", topics: s.topics.order()}}, s.members[1:]...)
	next := ranges(s.input())
	for id, want := range map[string]int32{"m0001": 0, "m0002": 250, "m0003": 500, "a": 750} {
		if got := next[id][topic][0]; got != want {
			t.Errorf("the run of %s begins at %d, want %d", id, got, want)
		}
	}
	s.members = append(s.members, subscriber{id: "0", topics: s.topics.order()})
	for i := range s.members {
		s.members[i].before = next[s.members[i].id]
	}
	if got := ranges(s.input())["0"][topic][0]; got != 800 {
		t.Errorf("the newcomer's run begins at %d, want 800", got)
	}
}
