package client

import (
	"context"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// memoryShareGroup is a share group of a Memory, whose lock guards it. It runs the state machine that nodes run.
type memoryShareGroup struct {
	name    string
	configs map[string]string // those that were set
	parsed  configs.ShareGroup
	queues  map[TopicPartition]*memoryQueue
	// waiting counts the takes under way, and turn the times that a partition has given jobs.
	waiting, turn int
}

// memoryQueue is a group's state in one partition.
type memoryQueue struct {
	*queue.Queue
	TopicPartition
	topic   *memoryTopic
	ordered bool
	served  int // the group's turn when it last gave jobs
}

// shareGroup returns a group, which it creates if there is none. The caller holds mu.
func (m *Memory) shareGroup(name string) *memoryShareGroup {
	if m.shareGroups == nil {
		m.shareGroups = map[string]*memoryShareGroup{}
	}
	if m.shareGroups[name] == nil {
		m.shareGroups[name] = &memoryShareGroup{name: name, configs: map[string]string{},
			parsed: memoryNode.ShareGroup(memoryOverrides{m}, name), queues: map[TopicPartition]*memoryQueue{}}
	}
	return m.shareGroups[name]
}

// open returns the queue of a partition, with the current configs and all records that it has room for.
func (g *memoryShareGroup) open(tp TopicPartition, t *memoryTopic, now time.Time) *memoryQueue {
	q, settings, log := g.queues[tp], g.settings(), t.partitions[tp.Partition]
	if q == nil || q.topic != t || q.ordered != settings.Ordered {
		var state queue.State
		if q != nil && q.topic == t {
			state = q.Save()
		} else {
			state.Start = t.resolveOffsets(g.start(now))[tp.Partition]
		}
		q = &memoryQueue{TopicPartition: tp, topic: t, ordered: settings.Ordered}
		q.Queue, _ = queue.New(settings, state, int64(len(log))) // it can read what it has saved
		g.queues[tp] = q
	}
	q.Configure(settings)
	committed := g.parsed.Isolation == msg.ReadCommitted
	for q.Next() < int64(len(log)) && (q.Restoring() || !q.Full()) {
		r := &log[q.Next()]
		if committed && r.transaction.open() && !q.Restoring() {
			break
		} else if r.deleted || committed && !r.transaction.open() && !r.transaction.visible() {
			q.Skip(q.Next() + 1)
		} else if !q.Add(q.Next(), queue.KeyOf(r.Key), true) {
			break
		}
	}
	for at, needed := q.NextAgain(); needed; at, needed = q.NextAgain() {
		if r := &log[at]; committed && r.transaction.open() {
			break
		} else if !r.deleted && (!committed || r.transaction.visible()) {
			q.AddAgain(at, queue.KeyOf(r.Key), false)
		}
		q.SkipAgain(at + 1)
	}
	return q
}

// commit does for a queue what a node does after each change: it writes the dead letters, and saves the state.
func (m *Memory) commit(g *memoryShareGroup, q *memoryQueue, now time.Time) {
	q.Tick(now)
	name := g.parsed.DeadLetters
	if target := m.topics[name]; target != nil && target != q.topic && q.Counts().Dying > 0 && target.acceptsDeadLetters() {
		dying, p := q.Dying(math.MaxInt), q.Partition%int32(len(target.partitions))
		for _, d := range dying {
			letter := g.letterOf(q, d)
			letter.Topic, letter.Partition, letter.Offset, letter.Time = name, p, int64(len(target.partitions[p])), millis(now)
			target.partitions[p] = append(target.partitions[p], memoryRecord{Message: letter})
		}
		q.Archive(dying)
	}
	if q.Changed() {
		q.SaveChanges()
		q.Saved()
		m.notifyChange()
	}
}

func (g *memoryShareGroup) letterOf(q *memoryQueue, d queue.Dying) (letter Message) {
	if g.parsed.CopiesRecords {
		letter = q.topic.partitions[q.Partition][d.Offset].Message
		letter.Headers = slices.DeleteFunc(slices.Clone(letter.Headers), func(h Header) bool {
			return strings.HasPrefix(h.Key, queue.LetterHeaders) || due.StagingOnly(h.Key) || h.Key == protocol.MessageID
		})
	}
	for _, h := range d.Headers(g.name, q.Topic, q.Partition) {
		letter.Headers = append(letter.Headers, Header{h[0], []byte(h[1])})
	}
	return letter
}

// memoryWorker implements workerSession for a Memory.
type memoryWorker struct {
	*workerConfig
	backend *memoryBackend
	share   *memoryShareGroup
	name    string
}

func (b *memoryBackend) joinQueue(_ context.Context, c *workerConfig) (workerSession, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if g := b.groups[c.group]; g != nil && len(g.members)+len(g.committed) > 0 {
		return nil, errorf(kerr.GroupIDNotFound, "%s: the group is not a share group: use another name, or delete it", c.operation())
	}
	if g := b.shareGroups[c.group]; g == nil || len(g.configs) == 0 {
		return nil, c.missingQueue()
	}
	b.lastMemberID++
	return &memoryWorker{c, b, b.shareGroup(c.group), strconv.Itoa(b.lastMemberID)}, nil
}

func (s *memoryWorker) isKafka() bool { return false }

func (s *memoryWorker) take(ctx context.Context, n int) ([]*heldJob, error) {
	b := s.backend
	b.mu.Lock()
	defer b.mu.Unlock()
	s.share.waiting++
	defer func() { s.share.waiting-- }()
	for ctx.Err() == nil {
		now, changed := b.cfg.clock.Now(), b.changed
		jobs, due, err := s.acquire(n, now)
		if len(jobs) > 0 || err != nil {
			return jobs, err
		}
		stop := func() bool { return false }
		b.mu.Unlock()
		wait, wake := context.WithCancel(ctx)
		if !due.IsZero() {
			stop = b.cfg.clock.AfterFunc(due.Sub(now), wake)
		}
		_ = waitForChange(wait, changed) // either way it is time for another look
		stop()
		wake()
		b.mu.Lock()
	}
	return nil, nil
}

// acquire locks up to n jobs. due is when the next lock or delay ends, or zero. The caller holds mu.
func (s *memoryWorker) acquire(n int, now time.Time) (jobs []*heldJob, due time.Time, _ error) {
	g := s.share
	var queues []*memoryQueue
	for _, name := range s.topics {
		t, err := s.backend.lookUpTopic(s.operation(), name)
		if err != nil {
			return nil, due, err
		}
		for p := range t.partitions {
			queues = append(queues, g.open(TopicPartition{name, int32(p)}, t, now))
		}
	}
	slices.SortStableFunc(queues, func(a, b *memoryQueue) int { return a.served - b.served })
	lock := g.parsed.Lock
	for _, q := range queues {
		log := q.topic.partitions[q.Partition]
		s.backend.commit(g, q, now)
		check := func(offset int64) queue.Verdict {
			if log[offset].deleted {
				return queue.Gone
			}
			return queue.Fits
		}
		q.CheckRetries(check)
		taken := q.Acquire(queue.Demand{Member: s.name, Max: n - len(jobs), Accompanied: len(jobs) > 0, Waiting: g.waiting}, now, check)
		if q.IsLastAttempt(taken) {
			n = 1
		}
		released := q.WereReleased(taken)
		for _, r := range taken {
			g.turn++
			q.served = g.turn
			for _, record := range log[r.First : r.Last+1] {
				jobs = append(jobs, &heldJob{Job: Job{cloneMessage(record.Message), r.Deliveries}, released: released, lock: lock})
			}
		}
		s.backend.commit(g, q, now)
		if at := q.Deadline(); !at.IsZero() && (due.IsZero() || at.Before(due)) {
			due = at
		}
	}
	if len(jobs) > 0 && g.waiting > 1 {
		s.backend.notifyChange() // the others wait for the end of these locks, too
	}
	return jobs, due, nil
}

func (s *memoryWorker) acknowledge(_ context.Context, acks []jobAck) []error {
	b := s.backend
	b.mu.Lock()
	defer b.mu.Unlock()
	now, errs := b.cfg.clock.Now(), make([]error, len(acks))
	for i, a := range acks {
		if q := s.share.queues[a.job.id().TopicPartition]; q.topic != b.topics[q.Topic] {
			errs[i] = errorf(kerr.InvalidRecordState, "its topic was deleted")
		} else if err := q.Acknowledge(s.name, []queue.Ack{a.Ack}, false, now); err != nil {
			errs[i] = errorf(kerr.InvalidRecordState, "%v", err)
		}
	}
	s.commitAll(now)
	return errs
}

func (s *memoryWorker) leave(context.Context) error {
	s.backend.mu.Lock()
	defer s.backend.mu.Unlock()
	now := s.backend.cfg.clock.Now()
	for _, q := range s.share.queues {
		q.Leave(s.name, now)
	}
	s.commitAll(now)
	return nil
}

func (s *memoryWorker) commitAll(now time.Time) {
	for _, tp := range slices.SortedFunc(maps.Keys(s.share.queues), compareTopicPartitions) {
		s.backend.commit(s.share, s.share.queues[tp], now)
	}
	s.backend.notifyChange()
}
