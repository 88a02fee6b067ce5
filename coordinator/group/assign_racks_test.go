package group

import (
	"fmt"
	"math/rand"
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

var rackNames = []string{"a", "b", "c"}

// assignRacks gives every partition replicas in two of three racks, and spreads the members over the racks.
func (s *assignorTest) assignRacks() {
	s.racks = map[msg.TopicID][][]string{}
	for t, n := range s.topics {
		for p := range n {
			s.racks[t] = append(s.racks[t], []string{rackNames[p%3], rackNames[(p+1)%3]})
		}
	}
	for i := range s.members {
		s.members[i].rack = rackNames[i%3]
	}
}

// assignRandomRacks gives partitions and members any racks, or none.
func (s *assignorTest) assignRandomRacks(r *rand.Rand) {
	if s.racks == nil {
		s.racks = map[msg.TopicID][][]string{}
	}
	for _, t := range s.topics.order() { // the seed alone decides the input
		n := s.topics[t]
		for p := len(s.racks[t]); p < n; p++ {
			var racks []string
			for _, name := range rackNames {
				if r.Intn(2) == 0 {
					racks = append(racks, name)
				}
			}
			s.racks[t] = append(s.racks[t], racks)
		}
		s.racks[t] = s.racks[t][:n]
	}
	for i := range s.members {
		if s.members[i].rack == "" && r.Intn(5) > 0 {
			s.members[i].rack = append(rackNames, "elsewhere")[r.Intn(4)]
		}
	}
}

// countRemote counts the partitions that are with a member in none of their racks.
func (s *assignorTest) countRemote(result map[string]assignment) int {
	l := localityOf(s.input())
	n := 0
	for _, m := range s.members {
		n += result[m.id].where(func(t msg.TopicID, p int32) bool { return l != nil && !l.local(l.rack(m.rack), t, p) }).count()
	}
	return n
}

func (s *assignorTest) setPrevious(result map[string]assignment) {
	for i := range s.members {
		s.members[i].before = result[s.members[i].id]
	}
}

func TestAssignorInvariantsHoldWithRacks(t *testing.T) {
	for name, assign := range map[string]assignor{"uniform": uniform, "range": ranges} {
		for seed := range int64(300) {
			r := rand.New(rand.NewSource(seed))
			s := randomAssignorTest(r)
			s.assignRandomRacks(r)
			result := assign(s.input())
			for range 6 {
				s.check(t, result)
				if name == "uniform" {
					s.checkEven(t, result)
				}
				again := assignorTest{topics: s.topics, racks: s.racks, members: append([]subscriber{}, s.members...)}
				again.setPrevious(result)
				for id, repeated := range assign(again.input()) {
					if !repeated.equal(result[id]) {
						t.Fatalf("%s, seed %d: %s has %v, and asked again %v", name, seed, id, result[id], repeated)
					}
				}
				s.change(r, result)
				s.assignRandomRacks(r)
				result = assign(s.input())
			}
		}
	}
}

// maxLocal is the dumb twin: how many partitions can be with a member in their racks at best, when all members read
// everything and everybody gets equally many. It finds a largest matching between partitions and the room in each rack.
func (s *assignorTest) maxLocal() int {
	total := 0
	var racks [][]int
	l := localityOf(s.input())
	for _, t := range s.topics.order() {
		total += s.topics[t]
		for p := range s.topics[t] {
			racks = append(racks, l.racks(t, int32(p)))
		}
	}
	room := make([][]int, len(l.number)) // by rack, the partitions that have taken it
	size := make([]int, len(l.number))
	for _, m := range s.members {
		if n := l.rack(m.rack); n != noRack {
			size[n] += total / len(s.members)
		}
	}
	var match func(p int, seen map[int]bool) bool
	match = func(p int, seen map[int]bool) bool {
		for _, r := range racks[p] {
			if seen[r] {
				continue
			}
			seen[r] = true
			if len(room[r]) < size[r] {
				room[r] = append(room[r], p)
				return true
			}
			for i, other := range room[r] {
				if match(other, seen) {
					room[r][i] = p
					return true
				}
			}
		}
		return false
	}
	local := 0
	for p := range racks {
		if match(p, map[int]bool{}) {
			local++
		}
	}
	return local
}

func TestUniformIsNearlyOptimalForRacks(t *testing.T) {
	best, reached := 0, 0
	for seed := range int64(300) {
		r := rand.New(rand.NewSource(seed))
		s := assignorTest{topics: sizes{topicNamed("t"): 12, topicNamed("u"): 12}}
		for i := range 6 {
			s.members = append(s.members, subscriber{id: fmt.Sprint("m", i), topics: s.topics.order()})
		}
		s.assignRandomRacks(r)
		if localityOf(s.input()) == nil {
			continue
		}
		result := uniform(s.input())
		maxLocal := s.maxLocal()
		local := 24 - s.countRemote(result)
		if local > maxLocal {
			t.Fatalf("seed %d: %d partitions are local, and the twin says that %d can be", seed, local, maxLocal)
		}
		best, reached = best+maxLocal, reached+local
		if local < maxLocal-2 {
			t.Errorf("seed %d: %d partitions are local, and %d could be", seed, local, maxLocal)
		}
	}
	if reached*100 < best*99 {
		t.Errorf("%d partitions are local, of %d that could be", reached, best)
	}
}

// With replicas in two of three racks and equally many members in each, every member reads in its own rack, also after
// members have joined and left.
func TestPartitionsAreReadLocallyIfPossible(t *testing.T) {
	for name, assign := range map[string]assignor{"uniform": uniform, "range": ranges} {
		s := largeGroup(30, nil)
		s.assignRacks()
		result := assign(s.input())
		s.check(t, result)
		if n := s.countRemote(result); n > 0 {
			t.Errorf("%s: %d of 10,000 partitions are read from afar", name, n)
		}
		s.setPrevious(result)
		s.members = s.members[:27]
		next := assign(s.input())
		s.check(t, next)
		if n := s.countRemote(next); n > 0 {
			t.Errorf("%s: with fewer members %d partitions are read from afar", name, n)
		}
		moved := 0
		for id, a := range next {
			moved += a.where(func(t msg.TopicID, p int32) bool { return !result[id].has(t, p) }).count()
		}
		if lost := 3 * 10_000 / 30; moved > lost*11/10 {
			t.Errorf("%s: %d partitions moved, of %d that had to", name, moved, lost)
		}
	}
}

// A partition that gets a replica in another rack, and loses the one in its member's, goes to a member there.
func TestPartitionsFollowTheirReplicas(t *testing.T) {
	s := largeGroup(30, nil)
	s.assignRacks()
	result := uniform(s.input())
	s.setPrevious(result)
	topic := s.topics.order()[0]
	for p := range 10 {
		s.racks[topic][p] = []string{rackNames[(p+2)%3]}
	}
	next := uniform(s.input())
	s.checkEven(t, next)
	if n := s.countRemote(next); n > 0 {
		t.Errorf("%d partitions are read from afar", n)
	}
	moved := 0
	for id, a := range next {
		moved += a.where(func(t msg.TopicID, p int32) bool { return !result[id].has(t, p) }).count()
	}
	if moved == 0 || moved > 20 {
		t.Errorf("%d partitions moved for 10 that had to, want each for at most one other", moved)
	}
}

// Racks are considered where members can be near their partitions, and where they can't.
func TestRacksTakeFewSteps(t *testing.T) {
	for name, prepare := range map[string]func(*assignorTest){
		"two of three racks": (*assignorTest).assignRacks,
		"replicas in one rack only": func(s *assignorTest) {
			s.assignRacks()
			for _, partitions := range s.racks {
				for p := range partitions {
					partitions[p] = []string{"a"}
				}
			}
		},
	} {
		t.Run(name+", uniform", func(t *testing.T) { checkSteps(t, uniformSteps, prepare, 220_000) })
		t.Run(name+", range", func(t *testing.T) { checkSteps(t, rangeSteps, prepare, 1_100_000) })
	}
}

func BenchmarkUniformWithRacks(b *testing.B) {
	s := largeGroup(1000, nil)
	s.assignRacks()
	first := uniform(s.input())
	next := largeGroup(1001, first)
	next.assignRacks()
	b.ReportAllocs()
	for b.Loop() {
		uniform(next.input())
	}
}
