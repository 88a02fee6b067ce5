package client

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// memoryGroup is a consumer group. Its members share the partitions of each topic evenly. A member that has to give
// up partitions does so in a poll, and only then does another member get them.
type memoryGroup struct {
	committed map[TopicPartition]int64
	metadata  map[TopicPartition]string // of committed
	members   []*memoryGroupSession     // in the order in which they joined
	owners    map[TopicPartition]*memoryGroupSession
}

// memoryGroupSession is a member of a group.
type memoryGroupSession struct {
	backend   *memoryBackend
	id        string
	groupName string
	topics    []string
	cfg       groupConfig
	listener  rebalanceListener

	// The fields below are guarded by the cluster's lock.
	group          *memoryGroup
	nextOffsets    map[TopicPartition]int64
	assignedTopics map[TopicPartition]*memoryTopic // see memoryReader.topic
	paused         map[TopicPartition]bool
	// resumeAt is the index of the partition after the one that has filled the last poll, or 0. The next poll begins there.
	resumeAt int
	// revoking has the partitions that are being drained. They are given up even if the member is to have them again.
	revoking map[TopicPartition]bool
	// stopExpiry is set while a static member has left and keeps its place.
	stopExpiry func() bool
}

func (b *memoryBackend) joinGroup(_ context.Context, group string, topics []string, c groupConfig,
	listener rebalanceListener) (groupSession, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if share := b.shareGroups[group]; share != nil && len(share.queues) > 0 {
		return nil, errorf(kerr.GroupIDNotFound, "joining group %s: it is a share group: use another name", group)
	}
	g := b.groups[group]
	if g == nil {
		g = newMemoryGroup()
		b.groups[group] = g
	}
	b.lastMemberID++
	s := &memoryGroupSession{
		backend: b, id: fmt.Sprintf("%s-%d", b.cfg.name, b.lastMemberID), groupName: group, topics: topics, cfg: c, listener: listener,
		group: g, nextOffsets: map[TopicPartition]int64{}, assignedTopics: map[TopicPartition]*memoryTopic{},
		paused: map[TopicPartition]bool{}, revoking: map[TopicPartition]bool{},
	}
	absent := func(other *memoryGroupSession) bool {
		return other.stopExpiry != nil && other.cfg.instanceID == c.instanceID
	}
	if i := slices.IndexFunc(g.members, absent); i >= 0 {
		g.members[i].stopExpiry()
		g.members[i] = s
	} else {
		g.members = append(g.members, s)
	}
	b.notifyChange()
	return s, nil
}

// targetAssignment returns the partitions that the member should have. The partitions of each topic are assigned in
// turn to the members that read the topic.
func (s *memoryGroupSession) targetAssignment() []TopicPartition {
	var target []TopicPartition
	starts := s.group.members[0].setStarts()
	for topic, t := range s.backend.topics {
		if !s.cfg.subscribes(s.topics, topic) {
			continue
		}
		var readers []*memoryGroupSession
		for _, other := range s.group.members {
			if other.cfg.subscribes(other.topics, topic) {
				readers = append(readers, other)
			}
		}
		first := (slices.Index(readers, s) + len(readers) - starts[topic]%len(readers)) % len(readers)
		for p := first; p < len(t.partitions); p += len(readers) {
			target = append(target, TopicPartition{topic, int32(p)})
		}
	}
	slices.SortFunc(target, compareTopicPartitions)
	return target
}

// owned returns the partitions that the member has.
func (s *memoryGroupSession) owned() []TopicPartition {
	return slices.SortedFunc(maps.Keys(s.nextOffsets), compareTopicPartitions)
}

// updateAssignment returns the partitions that the member has to give up, those that it has lost, and those that it
// just got. changed is closed when the result may differ.
func (s *memoryGroupSession) updateAssignment() (revoked, lost, assigned []TopicPartition, changed <-chan struct{}) {
	s.backend.mu.Lock()
	defer s.backend.mu.Unlock()
	target := s.targetAssignment()
	for _, tp := range s.owned() {
		if s.revoking[tp] || !slices.Contains(target, tp) {
			s.revoking[tp], revoked = true, append(revoked, tp)
		} else if s.assignedTopics[tp] != s.backend.topics[tp.Topic] {
			lost = append(lost, tp)
		}
	}
	for _, tp := range target {
		if s.group.owners[tp] == nil {
			s.group.owners[tp] = s
			s.nextOffsets[tp], s.assignedTopics[tp] = s.startOffset(tp), s.backend.topics[tp.Topic]
			assigned = append(assigned, tp)
		}
	}
	return revoked, lost, assigned, s.backend.changed
}

// startOffset returns the offset at which the member starts to read a partition.
func (s *memoryGroupSession) startOffset(tp TopicPartition) int64 {
	if committed, ok := s.group.committed[tp]; ok {
		return committed
	}
	return s.backend.topics[tp.Topic].starts[tp.Partition]
}

func (s *memoryGroupSession) releasePartitions(partitions []TopicPartition) {
	s.backend.mu.Lock()
	defer s.backend.mu.Unlock()
	for _, tp := range partitions {
		delete(s.group.owners, tp)
		delete(s.nextOffsets, tp)
		delete(s.assignedTopics, tp)
		delete(s.paused, tp)
		delete(s.revoking, tp)
	}
	s.backend.notifyChange()
}

func (s *memoryGroupSession) poll(ctx context.Context, maxMessages int, add func(polled)) error {
	for {
		revoked, lost, assigned, changed := s.updateAssignment()
		if len(revoked) > 0 && (s.cfg.drain == nil || s.cfg.drain(revoked)) {
			s.listener.partitionsRevoked(revoked)
			s.releasePartitions(revoked)
		}
		if len(assigned) > 0 {
			s.listener.partitionsAssigned(assigned)
		}
		if len(lost) > 0 {
			s.listener.partitionsLost(lost)
			s.releasePartitions(lost)
		}
		if got := s.readAvailable(maxMessages); !got.empty() {
			add(got)
			return nil
		}
		if err := waitForChange(ctx, changed); err != nil {
			return err
		}
	}
}

// readAvailable returns up to maxMessages messages that can be read now, and moves the positions behind them.
func (s *memoryGroupSession) readAvailable(maxMessages int) polled {
	s.backend.mu.Lock()
	defer s.backend.mu.Unlock()
	got, owned, first := newPolled(), s.owned(), s.resumeAt
	if maxMessages == 0 {
		return got
	}
	s.resumeAt = 0
	for i := range owned {
		at := (first + i) % len(owned)
		tp := owned[at]
		t, from := s.backend.topics[tp.Topic], s.nextOffsets[tp]
		if maxMessages == 0 || s.paused[tp] || s.revoking[tp] || t != s.assignedTopics[tp] {
			continue
		}
		log := t.partitions[tp.Partition]
		if from < t.starts[tp.Partition] || from > int64(len(log)) {
			got.outOfRange[tp] = from
		} else if read, next := readLog(log, from, math.MaxInt64, s.cfg.readCommitted, maxMessages-len(got.messages)); next > from {
			if n := s.fitting(read); n < len(read) {
				read, next, maxMessages = read[:n], read[n].Offset, 0 // the poll ends here
			}
			got.messages, got.next[tp], s.nextOffsets[tp] = appendClones(got.messages, read), next, next
			if len(got.messages) >= maxMessages {
				s.resumeAt = at + 1
			}
		}
	}
	return got
}

// fitting returns how many messages of a partition one poll may return, so that a member reads about as far ahead as with a cluster.
func (s *memoryGroupSession) fitting(messages []Message) int {
	return countWithin(messages, s.cfg.sizer.partitionMemory())
}

func (s *memoryGroupSession) commit(_ context.Context, next map[TopicPartition]int64) error {
	s.backend.mu.Lock()
	defer s.backend.mu.Unlock()
	for tp, offset := range next {
		if t, owned := s.assignedTopics[tp]; owned && t != s.backend.topics[tp.Topic] {
			return errorf(kerr.UnknownTopicID, "committing for group %s: topic %s was deleted", s.groupName, tp.Topic)
		}
		s.group.committed[tp], s.group.metadata[tp] = offset, ""
	}
	return nil
}

func (s *memoryGroupSession) setPaused(tp TopicPartition, paused bool) {
	s.backend.mu.Lock()
	defer s.backend.mu.Unlock()
	s.paused[tp] = paused
	s.backend.notifyChange()
}

func (s *memoryGroupSession) seek(offsets map[TopicPartition]int64) {
	s.backend.mu.Lock()
	defer s.backend.mu.Unlock()
	maps.Copy(s.nextOffsets, offsets)
}

func (s *memoryGroupSession) refresh() {}

func (s *memoryGroupSession) leave(context.Context) error {
	s.backend.mu.Lock()
	owned := s.owned()
	s.backend.mu.Unlock()
	if len(owned) > 0 {
		s.listener.partitionsRevoked(owned)
	}
	defer s.releasePartitions(owned)
	if s.cfg.instanceID == "" {
		s.remove()
		return nil
	}
	s.backend.mu.Lock()
	defer s.backend.mu.Unlock()
	s.stopExpiry = s.backend.cfg.clock.AfterFunc(s.cfg.sessionTimeout, s.remove)
	return nil
}

func (s *memoryGroupSession) remove() {
	s.backend.mu.Lock()
	defer s.backend.mu.Unlock()
	s.group.members = slices.DeleteFunc(s.group.members, func(other *memoryGroupSession) bool { return other == s })
	s.backend.notifyChange()
}

func (s *memoryGroupSession) stableOffsets(_ context.Context, partitions []TopicPartition) (map[TopicPartition]committedOffset, error) {
	s.backend.mu.Lock()
	defer s.backend.mu.Unlock()
	return s.group.offsetsOf(partitions), nil
}

func (g *memoryGroup) offsetsOf(partitions []TopicPartition) map[TopicPartition]committedOffset {
	offsets := map[TopicPartition]committedOffset{}
	for _, tp := range partitions {
		offsets[tp] = committedOffset{Offset: -1}
		if offset, ok := g.committed[tp]; ok {
			offsets[tp] = committedOffset{Offset: offset, Metadata: g.metadata[tp]}
		}
	}
	return offsets
}
