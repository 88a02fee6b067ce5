package sim

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/client"
)

// timeline is what a failed scenario shows: what happened to instances and nodes, and who owned which partition. It is safe for
// concurrent use.
type timeline struct {
	began     time.Time
	topicName func(msg.TopicID) string

	mu     sync.Mutex
	events []timelineEvent
	ended  bool
	groups map[string]*ownedGroup
	// pending has the offsets of each producer's open transaction.
	pending map[int64][]offsetCommit
	// senders has the instances that have sent each commit, whether or not it was accepted.
	senders      map[sentCommit][]commitSender
	offsetFaults []offsetFault
	// lowestRead has the lowest offset at which any instance has read each partition.
	lowestRead map[client.TopicPartition]int64
	// unaware has the instances whose client does not tell them of rebalances.
	unaware map[string]bool
	// rejected has the instances whose commits an outage has rejected, and syncing those that have neither committed nor fetched offsets
	// since their last SyncGroup.
	rejected, syncing map[string]bool
	// attempts has the commits that have failed in an outage, by identifyCommit.
	attempts map[string]commitAttempt
	// quietPoints counts those that a search has passed.
	quietPoints int
	// onRevoking, if not nil, is called under mu when a coordinator tells an instance to give up partitions.
	onRevoking func(instance string)
}

// timelineEvent is a line of the timeline, or of the story of a record.
type timelineEvent struct {
	at   time.Duration
	text string
	// The other fields say what the event concerns, if they are set: an instance, the record with an id, partitions, and in these the
	// offsets from first up to but not including end.
	instance, id string
	partitions   []client.TopicPartition
	first, end   int64
	// detail keeps an event of partitions out of the timeline.
	detail bool
	// outage marks the beginning or the end of one.
	outage bool
}

// concernsRecords reports whether only stories show the event.
func (e timelineEvent) concernsRecords() bool { return e.id != "" || e.end > 0 }

func (e timelineEvent) String() string { return fmt.Sprintf("%9.3fs  %s", e.at.Seconds(), e.text) }

func newTimeline(began time.Time, topicName func(msg.TopicID) string) *timeline {
	return &timeline{
		began: began, topicName: topicName, groups: map[string]*ownedGroup{}, pending: map[int64][]offsetCommit{},
		senders: map[sentCommit][]commitSender{}, unaware: map[string]bool{}, rejected: map[string]bool{}, syncing: map[string]bool{},
		lowestRead: map[client.TopicPartition]int64{},
		attempts:   map[string]commitAttempt{},
	}
}

func (l *timeline) now() time.Duration { return time.Since(l.began) }

func (l *timeline) add(format string, args ...any) {
	l.addEvent(timelineEvent{text: fmt.Sprintf(format, args...)})
}

func (l *timeline) addEvent(e timelineEvent) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.addLocked(e)
}

func (l *timeline) addLocked(e timelineEvent) {
	if !l.ended {
		e.at = l.now()
		l.events = append(l.events, e)
	}
}

// end adds the last line, so that the shutdown does not appear.
func (l *timeline) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(l.groups)) {
		for _, topic := range l.groups[name].topics() {
			l.addOwners(name, topic)
		}
	}
	l.addLocked(timelineEvent{text: "the scenario ends"})
	l.ended = true
}

// timelineLines is how many of the last lines a failure shows.
const timelineLines = 200

func (l *timeline) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	isDetail := func(e timelineEvent) bool { return e.concernsRecords() || e.detail }
	return formatEvents(slices.DeleteFunc(slices.Clone(l.events), isDetail), timelineLines)
}

// formatEvents returns the last events, one per line.
func formatEvents(events []timelineEvent, last int) string {
	var lines []string
	if omitted := len(events) - last; omitted > 0 {
		lines, events = []string{fmt.Sprintf("(%d earlier lines)", omitted)}, events[omitted:]
	}
	for _, e := range events {
		lines = append(lines, e.String())
	}
	return strings.Join(lines, "\n")
}

// addChanges adds a line for each topic whose owners in a group have changed.
func (l *timeline) addChanges(group string) {
	g := l.groups[group]
	for _, topic := range g.topics() {
		if g.owners(topic) != g.shown[topic] {
			l.addOwners(group, topic)
		}
	}
}

func (l *timeline) addOwners(group, topic string) {
	g := l.groups[group]
	g.shown[topic] = g.owners(topic)
	l.addLocked(timelineEvent{text: fmt.Sprintf("group %s, topic %s: %s%s", group, topic, g.shown[topic], g.offsets(topic))})
}

func (l *timeline) partitionsOf(group, owner string) (owned []client.TopicPartition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if g := l.groups[group]; g != nil {
		owned = g.byOwner()[owner]
	}
	return owned
}

// ownedBy returns the partitions that an instance owns in any group.
func (l *timeline) ownedBy(instance string) (owned []client.TopicPartition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, g := range l.groups {
		owned = append(owned, g.byOwner()[instance]...)
	}
	return owned
}

// ownedGroup is a consumer group as its coordinator has logged it.
type ownedGroup struct {
	// classic and consumer are the members of the two protocols, by id. A group that changes its protocol moves them in one batch.
	classic, consumer map[string]*owner
	committed         map[client.TopicPartition]int64
	// shown is what the timeline has said last about the owners of each topic.
	shown map[string]string
	handovers
}

// owner is a member of a group.
type owner struct {
	name       string
	partitions []client.TopicPartition
}

// byOwner returns the sorted partitions of each name. An instance may have several members.
func (g *ownedGroup) byOwner() map[string][]client.TopicPartition {
	owned := map[string][]client.TopicPartition{}
	for _, members := range []map[string]*owner{g.classic, g.consumer} {
		for _, m := range members {
			owned[m.name] = append(owned[m.name], m.partitions...)
		}
	}
	for _, partitions := range owned {
		slices.SortFunc(partitions, compareTopicPartitions)
	}
	return owned
}

func compareTopicPartitions(a, b client.TopicPartition) int {
	return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// topics returns the topics that have owners or have had some.
func (g *ownedGroup) topics() []string {
	all := slices.Collect(maps.Keys(g.shown))
	for _, partitions := range g.byOwner() {
		for _, p := range partitions {
			all = append(all, p.Topic)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// owners describes who owns a topic's partitions, as in "a owns 0,1; b owns 2".
func (g *ownedGroup) owners(topic string) string {
	var all []string
	owned := g.byOwner()
	for _, name := range slices.Sorted(maps.Keys(owned)) {
		var numbers []string
		for _, p := range owned[name] {
			if p.Topic == topic {
				numbers = append(numbers, fmt.Sprint(p.Partition))
			}
		}
		if numbers != nil {
			all = append(all, name+" owns "+strings.Join(numbers, ","))
		}
	}
	return cmp.Or(strings.Join(all, "; "), "no owner")
}

// offsets describes a topic's committed offsets, as in " (committed 0@17 1@4)".
func (g *ownedGroup) offsets(topic string) string {
	var all []string
	for _, p := range slices.SortedFunc(maps.Keys(g.committed), compareTopicPartitions) {
		if p.Topic == topic {
			all = append(all, fmt.Sprint(p.Partition, "@", g.committed[p]))
		}
	}
	if all == nil {
		return ""
	}
	return " (committed " + strings.Join(all, " ") + ")"
}
