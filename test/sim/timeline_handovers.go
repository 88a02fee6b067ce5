package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/client"
)

// Commits are judged in the order of the offsets topic, which also has the assignments. So the verdict does not depend on how late the
// timeline learns of either.

// handovers is what a group's log says about partitions and members that come and go.
type handovers struct {
	tenures map[client.TopicPartition]*tenure
	// members has the instance of each member id. departures counts the members that each instance has lost, and has a key for each
	// instance that ever had one.
	members    map[string]string
	departures map[string]int
	// zombies has what instances owned under the consumer protocol (KIP-848) when they were paused or disconnected. Java's client then
	// joins again in the background, and commits the batch in hand with its new epoch. The application is told only in its next poll.
	zombies []instancePartition
	// evicted has what instances owned when they lost their place in the group, and the number of quiet points before that. Any client may
	// join again in the background and commit the batch in hand, so they are zombies for the current fault and the next.
	evicted map[instancePartition]int
}

// tenure is the time for which one instance owns a partition.
type tenure struct {
	owner string
	// floor is the lowest offset that was committed during the tenure, or at its start.
	floor int64
	// unordered is true once a zombie has committed, or the owner has lost its connections, after which clients retry their asynchronous
	// commits in any order.
	unordered bool
}

// offsetFault is a commit or a fetch that is wrong if there is a record from offset first up to but not including end.
type offsetFault struct {
	guarantee  string
	partition  client.TopicPartition
	first, end int64
	at         time.Duration
	// reader is the instance that has sent a fetch, which is wrong only if it leads to a repeat. It is "" for a commit.
	reader string
	// text continues a sentence that begins with that record.
	text string
}

// sentCommit identifies a commit in both a request and the log, together with the topic of a commitSender.
type sentCommit struct {
	group     string
	partition int32
	offset    int64
}

// commitSender has either the name or the id of the topic. Only the reader of the log may resolve an id, as it runs in the simulation.
type commitSender struct {
	instance, topic string
	topicID         msg.TopicID
	generation      int32
	at              time.Duration
	// inSync is true for a commit that directly follows a SyncGroup. A client that joins in the background, as aiokafka does, has the new
	// generation before it has the new assignment, and may commit the batch in hand between the two.
	inSync bool
	// isRetry is true for a commit that repeats one which has failed in an outage. aiokafka retries in whichever generation is current.
	isRetry bool
}

// commitAttempt is the last time that an instance has sent a commit with certain offsets.
type commitAttempt struct{ fails, isRetry bool }

// identifyCommit returns what a commit shares with its retries.
func identifyCommit(instance string, q *kmsg.OffsetCommitRequest) string {
	parts := []string{instance, q.Group}
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			parts = append(parts, fmt.Sprintln(t.Topic, t.TopicID, p.Partition, p.Offset))
		}
	}
	return strings.Join(parts, "\n")
}

// sawAttempt precedes sawRequest. A commit fails if an outage rejects it or loses its response.
func (l *timeline) sawAttempt(instance string, q *kmsg.OffsetCommitRequest, fails bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	id := identifyCommit(instance, q)
	if last, known := l.attempts[id]; known || fails {
		l.attempts[id] = commitAttempt{fails: fails, isRetry: last.fails}
	}
}

func (l *timeline) namesTopic(s commitSender, topic string) bool {
	return s.topic == topic || s.topic == "" && l.topicName(s.topicID) == topic
}

// slotOf returns the name that an instance shares with its restarts, which may take its place as a static member.
func slotOf(instance string) string {
	slot, _, _ := strings.Cut(instance, "#")
	return slot
}

// followHandovers is called after the members of the group have changed.
func (l *timeline) followHandovers(g *ownedGroup) {
	next := handovers{map[client.TopicPartition]*tenure{}, map[string]string{}, map[string]int{}, g.zombies, map[instancePartition]int{}}
	maps.Copy(next.evicted, g.evicted)
	maps.Copy(next.departures, g.departures)
	for _, members := range []map[string]*owner{g.classic, g.consumer} {
		for id, m := range members {
			next.members[id], next.departures[m.name] = m.name, g.departures[m.name]
			for _, p := range m.partitions {
				t := g.tenures[p]
				if t == nil || t.owner != m.name {
					t = &tenure{owner: m.name, floor: g.committed[p]}
				} else if !t.unordered { // an owner that keeps a partition must not rewind either
					t.floor = g.committed[p]
				}
				next.tenures[p] = t
			}
		}
	}
	for id, name := range g.members {
		if _, stays := next.members[id]; !stays {
			next.departures[name]++
			for p, t := range g.tenures {
				if t.owner == name {
					next.evicted[instancePartition{name, p}] = l.quietPoints
				}
			}
		}
	}
	g.handovers = next
}

func (l *timeline) sawQuietPoint() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.quietPoints++
	for _, g := range l.groups {
		maps.DeleteFunc(g.evicted, func(_ instancePartition, before int) bool { return before+2 <= l.quietPoints })
	}
}

// sawClient recognizes kafka-go by its default client id. Its Reader has no rebalance callbacks, and commits the record in hand in
// whichever generation is current, so each rebalance may make it a zombie.
func (l *timeline) sawClient(instance, clientID string) {
	if strings.Contains(clientID, "github.com/segmentio/kafka-go") {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.unaware[instance] = true
	}
}

// sawRequest notes the sender of a commit, which the log does not name. It must be called before the broker gets the request.
func (l *timeline) sawRequest(instance string, request kmsg.Request) {
	l.mu.Lock()
	defer l.mu.Unlock()
	isRetry := false
	add := func(c sentCommit, topic string, id msg.TopicID, generation int32) {
		l.senders[c] = append(l.senders[c], commitSender{instance, topic, id, generation, l.now(), l.syncing[instance], isRetry})
	}
	switch q := request.(type) {
	case *kmsg.SyncGroupRequest:
		l.syncing[instance] = true
	case *kmsg.OffsetFetchRequest:
		delete(l.syncing, instance)
	case *kmsg.OffsetCommitRequest:
		defer delete(l.syncing, instance)
		isRetry = l.attempts[identifyCommit(instance, q)].isRetry
		for _, t := range q.Topics {
			for _, p := range t.Partitions {
				add(sentCommit{q.Group, p.Partition, p.Offset}, t.Topic, t.TopicID, q.Generation)
			}
		}
	case *kmsg.TxnOffsetCommitRequest:
		for _, t := range q.Topics {
			for _, p := range t.Partitions {
				add(sentCommit{q.Group, p.Partition, p.Offset}, t.Topic, t.TopicID, q.Generation)
			}
		}
	}
}

// sawRejection is sawRequest for a request that the broker does not get.
func (l *timeline) sawRejection(instance string, request kmsg.Request) {
	l.sawRequest(instance, request)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rejected[instance] = l.rejected[instance] || request.Key() != kmsg.OffsetFetch.Int16()
}

// clientRetries is longer than librdkafka retries a rejected asynchronous commit, which it does in any order.
const clientRetries = 5 * time.Second

// mayBeRetry reports whether a commit that moves back may be a client's own retry. One that was superseded long before is the
// application's.
func (l *timeline) mayBeRetry(c offsetCommit, offset int64) bool {
	for _, last := range slices.Backward(l.senders[sentCommit{c.group, c.partition.Partition, offset}]) {
		if !l.rejected[last.instance] || !l.namesTopic(last, c.partition.Topic) {
			continue
		}
		isOld := func(s commitSender) bool {
			return s.instance == last.instance && s.generation == last.generation && last.at-s.at > clientRetries &&
				l.namesTopic(s, c.partition.Topic)
		}
		for other, senders := range l.senders {
			if other.group == c.group && other.partition == c.partition.Partition && other.offset > offset &&
				slices.ContainsFunc(senders, isOld) {
				return false
			}
		}
		return true
	}
	return false
}

// attributeCommit finds out who has sent a commit. It is late if the partition has an owner, and only other instances have sent it. While
// there is none, as between the two rounds of a cooperative rebalance, the last owner may still commit.
func (l *timeline) attributeCommit(c *offsetCommit) {
	g, v := l.groups[c.group], kmsg.NewOffsetCommitValue()
	if v.ReadFrom(c.value) != nil {
		return
	}
	var senders []string
	byClient := false
	for _, s := range l.senders[sentCommit{c.group, c.partition.Partition, v.Offset}] {
		if l.namesTopic(s, c.partition.Topic) {
			held := instancePartition{s.instance, c.partition}
			_, evicted := g.evicted[held]
			senders, byClient = append(senders, s.instance), s.inSync || s.isRetry
			c.byZombie = c.byZombie || evicted || l.unaware[s.instance] || slices.Contains(g.zombies, held)
		}
	}
	t := g.tenures[c.partition]
	if t == nil || len(senders) == 0 || slices.ContainsFunc(senders, func(name string) bool { return slotOf(name) == slotOf(t.owner) }) {
		return
	}
	c.byZombie = c.byZombie || byClient
	c.late = fmt.Sprintf("%s has committed offset %d after the partition was handed over to %s", senders[len(senders)-1], v.Offset, t.owner)
}

// judgeCommit is called when a commit changes a group's offset.
func (l *timeline) judgeCommit(c offsetCommit, from, to int64) {
	t := l.groups[c.group].tenures[c.partition]
	if t != nil {
		t.floor, t.unordered = min(t.floor, to), t.unordered || c.byZombie
	}
	f := offsetFault{partition: c.partition, first: min(from, to), end: max(from, to), at: l.now()}
	switch {
	case c.byZombie:
		return
	case c.late != "" && to > from:
		f.guarantee, f.text = noLateCommit, "was committed by an instance that does not own it: "+c.late
	case c.late != "":
		f.guarantee, f.text = noLateCommit, "is no longer committed: "+c.late
	case to < from && (t == nil || !t.unordered) && !l.mayBeRetry(c, to):
		f.guarantee = noRewind
		f.text = fmt.Sprintf("is no longer committed: the offset of group %s has moved back from %d to %d", c.group, from, to)
	default:
		return
	}
	l.offsetFaults = append(l.offsetFaults, f)
}

// sawRead judges the offset at which an instance reads. A fetch names no group, so it is not judged if several groups read the topic.
func (l *timeline) sawRead(instance string, p client.TopicPartition, offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if lowest, isRead := l.lowestRead[p]; !isRead || offset < lowest {
		l.lowestRead[p] = offset
	}
	readers := slices.DeleteFunc(slices.Collect(maps.Values(l.groups)), func(g *ownedGroup) bool { return g.shown[p.Topic] == "" })
	if len(readers) != 1 {
		return
	}
	if t := readers[0].tenures[p]; t != nil && t.owner == instance && offset < t.floor {
		text := fmt.Sprintf("is processed again: its owner %s reads from offset %d, although %d was committed", instance, offset, t.floor)
		l.offsetFaults = append(l.offsetFaults, offsetFault{noRewind, p, offset, t.floor, l.now(), instance, text})
	}
}

// sawAbsence is called before an instance is paused or disconnected.
func (l *timeline) sawAbsence(instance string, action instanceAction) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, g := range l.groups {
		for p, t := range g.tenures {
			if slotOf(t.owner) != slotOf(instance) {
				continue
			}
			t.unordered = t.unordered || action == disconnectInstance
			if len(g.consumer) > 0 {
				g.zombies = append(g.zombies, instancePartition{instance, p})
			}
		}
	}
}

// takeOffsetFaults returns the faults since the last call.
func (l *timeline) takeOffsetFaults() (faults []offsetFault) {
	l.mu.Lock()
	defer l.mu.Unlock()
	faults, l.offsetFaults = l.offsetFaults, nil
	return faults
}

// findLeftGroup returns a group that continues without an instance that was its member, or "". A group that all have left may have been
// a temporary one. If not, records are left waiting.
func (l *timeline) findLeftGroup(instance string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(l.groups)) {
		g := l.groups[name]
		if _, isMember := g.byOwner()[instance]; !isMember && g.departures[instance] > 0 && len(g.members) > 0 {
			return name
		}
	}
	return ""
}

// countDepartures returns how many members each instance has lost.
func (l *timeline) countDepartures() map[string]int {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := map[string]int{}
	for _, g := range l.groups {
		for instance, n := range g.departures {
			all[instance] += n
		}
	}
	return all
}
