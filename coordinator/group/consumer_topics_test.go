package group

import (
	"fmt"
	"slices"
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

func TestEachDistinctSubscriptionIsKeptAndResolvedOnce(t *testing.T) {
	const members = 12
	subscriptions := [][]string{{"a"}, {"a", "b"}, {"c", "b", "a"}}
	classic := func(_ string, topics []string) request {
		q := newJoin("g", "", 0)
		q.ProtocolType, q.Protocols[0].Metadata = consumerType, subscriptionTo(topics, nil)
		return q
	}
	for name, join := range map[string]func(id string, topics []string) request{
		"consumer protocol": func(id string, topics []string) request { return newHeartbeat(id, topics...) },
		"classic protocol":  classic,
		"names and a pattern": func(id string, topics []string) request {
			q := newHeartbeat(id, topics...)
			q.Regex = new("a|d")
			return q
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newCoreTest(t)
			for _, topic := range []string{"a", "b", "c", "d"} {
				s.topic(topic, 2)
			}
			s.core.Handle(newHeartbeat("first", "d"), s.now)
			for i := range members {
				s.core.Handle(join(fmt.Sprint("m", i), subscriptions[i%len(subscriptions)]), s.now)
			}
			check := func(when string) {
				g := s.core.groups["g"]
				lists, resolved := map[listID]bool{}, map[*msg.TopicID]bool{}
				for _, m := range g.consumer().members.list {
					lists[idOfList(m.topics)] = true
				}
				q := s.core.newAssignorInput(g, true)
				for _, m := range q.members {
					resolved[&m.topics[0]] = true
					if !slices.IsSortedFunc(m.topics, compareTopics) || len(slices.Compact(slices.Clone(m.topics))) != len(m.topics) {
						t.Errorf("%s: got topics %v, want each once, in order", when, m.topics)
					}
				}
				if want := len(subscriptions) + 1; len(q.members) != members+1 || len(lists) != want || len(resolved) != want {
					t.Errorf("%s: got %d members with %d lists, resolved %d times, want %d, %d and %d", when, len(q.members), len(lists),
						len(resolved), members+1, want, want)
				}
			}
			check("after the joins")
			s.log.add(s.core.TakeEffects(), s.now)
			s.reload(s.log)
			check("after loading")
		})
	}
}
