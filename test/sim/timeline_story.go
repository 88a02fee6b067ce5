package sim

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

// storyLines is how many of the last lines a story shows. Only a record that is retried all the time has more.
const storyLines = 40

// story returns what has happened to a record from its publication until a time: its own events, the callbacks for its partition,
// outages, and the faults of the instances that have received it, including slow writes that had just begun. It also has the processing of
// the record with the id other, unless that is "".
func (l *timeline) story(r *inputRecord, other string, until time.Duration) []timelineEvent {
	l.mu.Lock()
	defer l.mu.Unlock()
	var story []timelineEvent
	involved := map[string]bool{}
	slowWrites := map[string]timelineEvent{} // the latest of each instance
	for _, e := range l.events {
		if e.text == e.instance+" "+slowWritesNote {
			slowWrites[e.instance] = e
		}
		if e.outage && e.at <= r.publishedAt { // the story begins with one that is in effect then
			if story = slices.DeleteFunc(story, func(e timelineEvent) bool { return e.outage }); e.text != outageEndNote {
				story = append(story, e)
			}
			continue
		}
		if e.at < r.publishedAt || e.at > until {
			continue
		}
		inPartition := slices.Contains(e.partitions, r.partition)
		switch {
		case e.concerns(r):
			slow, ok := slowWrites[e.instance]
			if ok && !involved[e.instance] && e.at-slow.at < slowWrite {
				story = append(story, slow)
			}
			involved[e.instance] = e.instance != ""
		case e.id != "" && e.id == other:
			e.text = fmt.Sprintf("(record %q: %s)", other, e.text)
		case e.concernsRecords():
			continue
		case inPartition, e.outage, e.partitions == nil && involved[e.instance]:
		default:
			continue
		}
		story = append(story, e)
	}
	slices.SortStableFunc(story, func(a, b timelineEvent) int { return cmp.Compare(a.at, b.at) })
	return story
}

func (e timelineEvent) concerns(r *inputRecord) bool {
	return e.id == r.id || slices.Contains(e.partitions, r.partition) && e.first <= r.offset && r.offset < e.end
}

// involves reports whether an instance has received a record.
func (l *timeline) involves(instance string, r *inputRecord) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.events, func(e timelineEvent) bool { return e.instance == instance && e.concerns(r) })
}

// committedOffset returns the highest offset that a group has committed for a partition, or 0.
func (l *timeline) committedOffset(p client.TopicPartition) (offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, g := range l.groups {
		offset = max(offset, g.committed[p])
	}
	return offset
}

func (l *timeline) isCommitted(r *inputRecord) bool { return l.committedOffset(r.partition) > r.offset }

// isSkipped reports whether a record's partition was read, but only behind the record.
func (l *timeline) isSkipped(r *inputRecord) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lowestRead[r.partition] > r.offset
}

// describePartition says who owns a record's partition now.
func (l *timeline) describePartition(r *inputRecord) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var names []string
	for _, g := range l.groups {
		for name, owned := range g.byOwner() {
			if slices.Contains(owned, r.partition) {
				names = append(names, name)
			}
		}
	}
	if names == nil {
		return "its partition has no owner"
	}
	slices.Sort(names)
	return "its partition is owned by " + strings.Join(names, " and ")
}

// formatPartitions lists partitions, as in "orders 0,1; refunds 2".
func formatPartitions(partitions []client.TopicPartition) string {
	numbers := map[string][]string{}
	for _, p := range slices.SortedFunc(slices.Values(partitions), compareTopicPartitions) {
		numbers[p.Topic] = append(numbers[p.Topic], fmt.Sprint(p.Partition))
	}
	var all []string
	for _, topic := range slices.Sorted(maps.Keys(numbers)) {
		all = append(all, topic+" "+strings.Join(numbers[topic], ","))
	}
	return strings.Join(all, "; ")
}
