package group

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

func TestRangesOfSetsAreAlikeEvenAndStable(t *testing.T) {
	for seed := range uint64(200) {
		r, q := rand.New(rand.NewPCG(seed, 0)), assignorInput{topics: sizes{}, sets: map[msg.TopicID]int{}}
		sets := byte(1 + r.IntN(5))
		for set := range sets {
			a, b, partitions := msg.TopicID{0, set}, msg.TopicID{1, set}, 1+r.IntN(7)
			q.topics[a], q.topics[b], q.sets[a], q.sets[b] = partitions, partitions, int(set), int(set)
		}
		for n := range 6 {
			q.members = append(q.members, subscriber{id: fmt.Sprint(n), topics: q.topics.order()})
			result := ranges(q)
			var loads []int
			for i, m := range q.members {
				own := result[m.id]
				q.members[i].before, loads = own, append(loads, own.count()/2)
				for set := range sets {
					if a, b := own[msg.TopicID{0, set}], own[msg.TopicID{1, set}]; !slices.Equal(a, b) {
						t.Fatalf("seed %d: got partitions %v and %v of one set, want the same", seed, a, b)
					}
				}
			}
			if slices.Max(loads) > slices.Min(loads)+1 {
				t.Fatalf("seed %d: got loads %v, want them to differ by at most one", seed, loads)
			}
			if again := ranges(q); !maps.EqualFunc(again, result, assignment.equal) {
				t.Fatalf("seed %d: got %v the second time, want %v", seed, again, result)
			}
		}
	}
}
