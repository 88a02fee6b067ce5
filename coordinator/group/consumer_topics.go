package group

import (
	"hash/fnv"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// A group has many members and few distinct subscriptions: two during a deployment that changes its topics. Each join goes through all
// members, so it must not go through the topics of each. Members with equal lists of topics therefore share one list, and whatever
// depends on a list is computed once for its listID.

// listID identifies a list of names by its memory. All empty lists have the same.
type listID struct {
	first  *string
	length int
}

func idOfList(names []string) listID {
	if len(names) == 0 {
		return listID{}
	}
	return listID{&names[0], len(names)}
}

// sameBacking reports whether two lists share their memory.
func sameBacking(a, b []string) bool { return len(a) > 0 && idOfList(a) == idOfList(b) }

// setTopics sets the topics that a member names. It shares the list of another member that names the same.
func (k *consumer) setTopics(m *consumerMember, names []string) {
	names = sortedNames(names)
	h := fnv.New64a()
	var w writer
	for _, name := range names {
		w = w[:0]
		w.compact(name)
		h.Write(w)
	}
	hash := h.Sum64()
	for _, other := range k.members.list {
		if other.topicsHash == hash && slices.Equal(other.topics, names) {
			names = other.topics
			break
		}
	}
	m.topics, m.topicsHash = names, hash
}

// sizeOfTopics returns the memory of the members' lists of topics.
func (k *consumer) sizeOfTopics() (n int) {
	counted := map[listID]bool{}
	for _, m := range k.members.list {
		if id := idOfList(m.topics); !counted[id] {
			n, counted[id] = n+sizeOfNames(m.topics), true
		}
	}
	return n
}

// lookup finds the topics that a group reads.
type lookup struct {
	image  *metadata.Image
	topics sizes
	found  map[[2]listID][]msg.TopicID
}

// all returns the existing topics among those that a member names and those that its pattern matches, sorted. Members with the same lists
// share the result.
func (r *lookup) all(named, matched []string) []msg.TopicID {
	key := [2]listID{idOfList(named), idOfList(matched)}
	ids, known := r.found[key]
	if known {
		return ids
	}
	for _, name := range slices.Concat(named, matched) {
		if t, exists := r.image.Topic(name); exists {
			r.topics[t.ID] = len(t.Partitions)
			ids = append(ids, t.ID)
		}
	}
	slices.SortFunc(ids, compareTopics)
	r.found[key] = slices.Compact(ids)
	return r.found[key]
}
