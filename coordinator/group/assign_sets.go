package group

import (
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
)

// The assignor "range:a,b;c,d" is range for a group that needs only some sets of topics assigned alike, such as those that a streams
// application joins. Each other topic is a set of its own. That lets members have equally many partition numbers of sets in all.
const rangeOfSets = "range:"

// assignorName returns an assignor without its sets.
func assignorName(assignor string) string {
	if strings.HasPrefix(assignor, rangeOfSets) {
		return "range"
	}
	return assignor
}

// offersAssignor reports whether a member may ask for an assignor, which may name sets of topics.
func (c *core) offersAssignor(assignor string) bool {
	name := assignorName(assignor)
	return assignors[name] != nil && slices.Contains(c.settings.assignors, name) && (name == assignor || validText(assignor))
}

// runAssignor computes a target with the group's assignor.
func (c *core) runAssignor(k *consumer, q assignorInput) map[string]assignment {
	assignor := c.assignorOf(k)
	if sets, found := strings.CutPrefix(assignor, rangeOfSets); found {
		q.sets = map[msg.TopicID]int{}
		for t := range q.topics {
			q.sets[t] = -1 - len(q.sets)
		}
		for n, set := range strings.Split(sets, ";") {
			for name := range strings.SplitSeq(set, ",") {
				if t, exists := c.image.Topic(name); exists {
					q.sets[t.ID] = n
				}
			}
		}
	}
	return assignors[assignorName(assignor)](q)
}
