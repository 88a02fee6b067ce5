package group

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// maxTopologyItems limits the subtopologies, topics and entries of copartition groups of a topology, all together. A group goes
// through them whenever the cluster's metadata has changed.
const maxTopologyItems = 20_000

// maxTopologyBytes limits an encoded topology, to what fits into a record in Kafka by default.
const maxTopologyBytes = 1 << 20

// topologyItemOverhead is about the memory of such an item, with its indexes and its part of the layout.
const topologyItemOverhead = 512

// topology is the valid topology of a streams group. It never changes, so subtopologies are identified by their indexes.
type topology struct {
	msg.Topology
	encoded []byte
	// bytes is its memory.
	bytes int
	// topics are all that it names, and inputs those that each subtopology reads.
	topics []string
	inputs [][]string
	// byID finds a subtopology by its id, and byInput by a topic that it reads.
	byID, byInput map[string]int
	// writers are the subtopologies in an order in which each has an input whose partition count is known by then.
	writers []int
}

func invalidTopology(format string, args ...any) error {
	return msg.Errorf(kerr.StreamsInvalidTopology, format, args...)
}

// checkTopologyFields applies the rules that Kafka checks before it looks at the group.
func checkTopologyFields(t *msg.Topology) error {
	for _, s := range t.Subtopologies {
		if len(s.Patterns) > 0 {
			return invalid("Regular expressions for source topics are not supported yet.")
		}
		for _, changelog := range s.Changelogs {
			if changelog.Partitions != 0 {
				return invalidTopology("Changelog topic %s must have an undefined partition count, but it is set to %d.", changelog.Name,
					changelog.Partitions)
			}
		}
	}
	return nil
}

// analyze validates the topology, and fills in what follows from it.
func (t *topology) analyze() error {
	items, settings := len(t.Subtopologies), 0
	for _, s := range t.Subtopologies {
		items += len(s.Sources) + len(s.RepartitionSinks)
		for _, internal := range slices.Concat(s.RepartitionSources, s.Changelogs) {
			items, settings = items+1, settings+len(internal.Configs)
		}
		for _, c := range s.Copartitions {
			items += max(len(c.Sources)+len(c.RepartitionSources), 1)
		}
	}
	if items > maxTopologyItems {
		return invalidTopology("The topology has %d subtopologies, topics and copartitioned topics, and the limit is %d. Split the "+
			"application.", items, maxTopologyItems)
	}
	t.bytes = 2*len(t.encoded) + items*topologyItemOverhead + settings*entryOverhead
	t.topics, t.byID, t.byInput = t.Topics(), map[string]int{}, map[string]int{}
	for i := range t.Subtopologies {
		if err := t.index(i); err != nil {
			return err
		}
	}
	return t.orderWriters()
}

// index validates a subtopology, and makes it known by its id and inputs.
func (t *topology) index(i int) error {
	s := &t.Subtopologies[i]
	if _, taken := t.byID[s.ID]; taken {
		return invalidTopology("Subtopology %.255s is defined twice.", s.ID)
	}
	if len(s.ID) > maxSubtopologyID {
		return invalidTopology("The id of subtopology %.255s is longer than %d bytes.", s.ID, maxSubtopologyID)
	}
	inputs := slices.Clone(s.Sources)
	for _, r := range s.RepartitionSources {
		if r.Partitions < 0 {
			return invalidTopology("Repartition topic %s has a negative partition count.", r.Name)
		}
		inputs = append(inputs, r.Name)
	}
	if len(inputs) == 0 {
		return invalidTopology("No source topics found for subtopology %s", s.ID)
	}
	for _, name := range inputs {
		if other, taken := t.byInput[name]; taken && other != i { // their tasks would overwrite each other's offsets
			return invalidTopology("Topic %s is read by two subtopologies.", name)
		}
		t.byInput[name] = i
	}
	outside := func(indexes []int16, n int) bool {
		return slices.ContainsFunc(indexes, func(at int16) bool { return at < 0 || int(at) >= n })
	}
	for _, c := range s.Copartitions {
		if outside(c.Sources, len(s.Sources)) || outside(c.RepartitionSources, len(s.RepartitionSources)) {
			return invalidTopology("A copartition group of subtopology %s refers to a topic that it does not have.", s.ID)
		}
	}
	t.byID[s.ID], t.inputs = i, append(t.inputs, sortedNames(inputs))
	return nil
}

// maxSubtopologyID limits the id of a subtopology, which a description repeats for each member.
const maxSubtopologyID = 255

// orderWriters sets writers. Like Kafka it goes round the subtopologies, since the order decides partition counts.
func (t *topology) orderWriters() error {
	known, ready := map[string]bool{}, make([]bool, len(t.Subtopologies))
	var waiting []int
	for i, s := range t.Subtopologies {
		ready[i], waiting = len(s.Sources) > 0, append(waiting, i)
		for _, r := range s.RepartitionSources {
			if r.Partitions > 0 {
				known[r.Name], ready[i] = true, true
			}
		}
	}
	for before := -1; before != len(waiting); {
		before = len(waiting)
		rest := waiting[:0]
		for _, i := range waiting {
			if !ready[i] {
				rest = append(rest, i)
				continue
			}
			t.writers = append(t.writers, i)
			for _, sink := range t.Subtopologies[i].RepartitionSinks {
				known[sink] = true
				if reader, isRead := t.byInput[sink]; isRead {
					ready[reader] = true
				}
			}
		}
		waiting = rest
	}
	const failed = "Failed to compute number of partitions for all repartition topics"
	for _, i := range waiting {
		if slices.ContainsFunc(t.Subtopologies[i].RepartitionSinks, func(sink string) bool { return !known[sink] }) {
			return invalidTopology(failed + ". There may be loops in the topology that cannot be resolved.")
		}
	}
	for _, s := range t.Subtopologies {
		if slices.ContainsFunc(s.RepartitionSources, func(r msg.TopologyTopic) bool { return !known[r.Name] }) {
			return invalidTopology(failed + ", because a repartition source topic is never used as a sink topic.")
		}
	}
	return nil
}
