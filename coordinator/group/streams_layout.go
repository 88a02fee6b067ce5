package group

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// layout is what a topology needs in a cluster with certain topics. The rules and the texts are Kafka's.
type layout struct {
	// existing has the partition counts of the topics that exist, and needed those that the internal topics must have.
	existing, needed map[string]int32
	// obstacle is why tasks can't be assigned, or nil. Without one, tasks has the number of tasks of each subtopology.
	obstacle *msg.StreamsStatus
	tasks    []int32
	// missing are the internal topics to create.
	missing []msg.TopologyTopic
}

func status(code int8, format string, args ...any) *msg.StreamsStatus {
	return &msg.StreamsStatus{Code: code, Detail: fmt.Sprintf(format, args...)}
}

func (t *topology) layOut(image *metadata.Image) layout {
	l := layout{existing: map[string]int32{}, needed: map[string]int32{}}
	for _, name := range t.topics {
		if topic, exists := image.Topic(name); exists {
			l.existing[name] = int32(len(topic.Partitions))
		}
	}
	for _, step := range []func(*topology) *msg.StreamsStatus{l.checkSources, l.sizeRepartitions, l.checkInternal} {
		if l.obstacle = step(t); l.obstacle != nil {
			return l
		}
	}
	for _, inputs := range t.inputs {
		l.tasks = append(l.tasks, l.widest(inputs))
	}
	return l
}

// partitions returns how many partitions a topic has, or will have.
func (l *layout) partitions(topic string) int32 { return cmp.Or(l.existing[topic], l.needed[topic]) }

// widest returns the highest partition count of some topics.
func (l *layout) widest(topics []string) (n int32) {
	for _, name := range topics {
		n = max(n, l.partitions(name))
	}
	return n
}

func (l *layout) checkSources(t *topology) *msg.StreamsStatus {
	var absent []string
	for _, s := range t.Subtopologies {
		for _, name := range s.Sources {
			if l.existing[name] == 0 {
				absent = append(absent, name)
			}
		}
	}
	if absent == nil {
		return nil
	}
	return status(msg.MissingSourceTopics, "Source topics %s are missing.", summarizeTopics(absent))
}

// sizeRepartitions gives a repartition topic as many partitions as its writer has tasks, unless the application or a join needs
// another number.
func (l *layout) sizeRepartitions(t *topology) *msg.StreamsStatus {
	for _, s := range t.Subtopologies {
		for _, r := range s.RepartitionSources {
			l.needed[r.Name] = max(l.needed[r.Name], r.Partitions)
		}
	}
	for _, i := range t.writers {
		s := &t.Subtopologies[i]
		n := l.widest(s.Sources)
		for _, r := range s.RepartitionSources {
			n = max(n, l.needed[r.Name])
		}
		for _, sink := range s.RepartitionSinks {
			l.needed[sink] = cmp.Or(l.needed[sink], n)
		}
	}
	for _, s := range t.Subtopologies {
		for _, c := range s.Copartitions {
			if obstacle := l.copartition(&s, c); obstacle != nil {
				return obstacle
			}
		}
	}
	return nil
}

// copartition gives the repartition topics of a join one partition count: that of its source topics, or else the one that the
// application has set, or else the highest.
func (l *layout) copartition(s *msg.Subtopology, c msg.Copartition) *msg.StreamsStatus {
	var deciding, repartitions []string
	for _, i := range c.Sources {
		deciding = append(deciding, s.Sources[i])
	}
	for _, i := range c.RepartitionSources {
		r := s.RepartitionSources[i]
		repartitions = append(repartitions, r.Name)
		if r.Partitions > 0 && len(c.Sources) == 0 {
			deciding = append(deciding, r.Name)
		}
	}
	n := cmp.Or(l.widest(deciding), l.widest(repartitions))
	if slices.ContainsFunc(deciding, func(name string) bool { return l.partitions(name) != n }) {
		counts := sortedNames(deciding)
		for i, name := range counts {
			counts[i] = fmt.Sprint(name, "=", l.partitions(name))
		}
		return status(msg.IncorrectlyPartitionedTopics, "Following topics do not have the same number of partitions: [{%.4000s}]",
			strings.Join(counts, ", "))
	}
	for _, i := range c.RepartitionSources {
		r := s.RepartitionSources[i]
		if r.Partitions > 0 && l.partitions(r.Name) != n {
			return status(msg.IncorrectlyPartitionedTopics, "Number of partitions [%d] of repartition topic [%s] doesn't match number of "+
				"partitions [%d] of the source topic.", l.partitions(r.Name), r.Name, n)
		}
		l.needed[r.Name] = cmp.Or(r.Partitions, n)
	}
	return nil
}

// checkInternal gives each changelog a partition for each task, and compares all internal topics with those that exist.
func (l *layout) checkInternal(t *topology) *msg.StreamsStatus {
	missing := map[string]msg.TopologyTopic{}
	for i, s := range t.Subtopologies {
		tasks := l.widest(t.inputs[i])
		for _, changelog := range s.Changelogs {
			l.needed[changelog.Name] = tasks
		}
		for _, topic := range l.sized(slices.Concat(s.RepartitionSources, s.Changelogs)) {
			if found := l.existing[topic.Name]; found == 0 {
				missing[topic.Name] = topic
			} else if found != topic.Partitions {
				return status(msg.IncorrectlyPartitionedTopics,
					"Existing topic %s has different number of partitions: expected %d, found %d",
					topic.Name, topic.Partitions, found)
			}
		}
	}
	if len(missing) == 0 {
		return nil
	}
	names := slices.Sorted(maps.Keys(missing))
	for _, name := range names {
		l.missing = append(l.missing, missing[name])
	}
	return status(msg.MissingInternalTopics, "Internal topics are missing: %s", summarizeTopics(names))
}

// sized returns internal topics with the partition counts that they need.
func (l *layout) sized(topics []msg.TopologyTopic) []msg.TopologyTopic {
	topics = slices.Clone(topics)
	for i := range topics {
		topics[i].Partitions = l.needed[topics[i].Name]
	}
	return topics
}

func summarizeTopics(names []string) string {
	const shown = 3
	names = sortedNames(names)
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d additional topics", strings.Join(names[:shown], ", "), len(names)-shown)
}
