package streams

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// A task's results are right only if it gets all records of its keys, and in time. Before a commit, an instance therefore looks for two
// things that no task can see by itself: partitions that were added, and joined topics that place a key differently.
//
// A key that is not where murmur2 puts it is only a suspicion, since all producers may have the same other partitioner. The proof is one
// key in two partitions. Looking for it takes a while, so that is done less and less often.

// suspect is a record of a task that has misplaced keys.
type suspect struct {
	in          *source
	partition   int32
	offset      int64
	isMisplaced bool
}

func (s suspect) String() string {
	return fmt.Sprintf("offset %d of %s[%d]", s.offset, s.in.topic, s.partition)
}

// suspicion has the suspects of the open transaction by their keys. None are taken before due.
type suspicion struct {
	suspects map[string]suspect
	due      time.Time
	interval time.Duration
}

const (
	maxSuspects = 1000
	// sampleRecords is how many of a topic's latest offsets are compared with the suspects, and sampleTime how long that may take.
	sampleRecords = 100_000
	sampleTime    = time.Second
	// The time between two searches doubles from the first to the last.
	firstSuspicion, lastSuspicion = time.Second, 10 * time.Minute
)

// noteSuspect notes the current record.
func (t *task) noteSuspect(isMisplaced bool) {
	s, m := t.suspicion, t.current
	if s == nil || m == nil || t.now.Before(s.due) || len(s.suspects) >= maxSuspects {
		return
	}
	in := t.part.sources[slices.IndexFunc(t.part.sources, func(in *source) bool { return in.topic == m.Topic })]
	if in.feeder != nil && isMisplaced || slices.ContainsFunc(in.partners, in.needs) {
		s.suspects[string(m.Key)] = suspect{in, m.Partition, m.Offset, isMisplaced}
	}
}

// needs reports whether a source's records have to find those of another. A table's row that no stream meets may be merely outdated.
func (s *source) needs(other *source) bool {
	return slices.Contains(s.partners, other) && (!s.isTable || other.isTable)
}

// checkPlacement is called before tasks commit.
//
// A task must not pass the time of a partition that nobody reads yet: one with keys of its state, or one whose task it would wait for.
// All that it has processed was written before this lookup. So if that finds no new partition, the records of any later one are younger.
func (s *session) checkPlacement(tasks []*ownedTask) error {
	topics, suspects := map[string]bool{}, s.suspicion.suspects
	for _, t := range tasks {
		for _, in := range t.inputs {
			if in.source.isKeyed && in.source.feeder == nil {
				topics[in.Topic] = true
			}
			if in.channels == nil {
				continue
			}
			for _, before := range t.part.feeders[in.source][0].inputs() {
				topics[before.topic] = true
			}
		}
	}
	for _, record := range suspects {
		topics[record.in.topic] = true
	}
	if err := s.checkPartitions(slices.Sorted(maps.Keys(topics))); err != nil || len(suspects) == 0 {
		return err
	}
	defer clear(suspects)
	for _, other := range s.topology.sources {
		if err := s.compareWith(other, suspects); err != nil {
			return err
		}
	}
	s.suspicion.interval = min(max(2*s.suspicion.interval, firstSuspicion), lastSuspicion)
	s.suspicion.due = time.Now().Add(s.suspicion.interval)
	return nil
}

// checkPartitions ends the session if one of the topics has got more partitions. The next one knows them, or can't continue.
func (s *session) checkPartitions(topics []string) error {
	errs := make([]error, len(topics))
	var lookups sync.WaitGroup
	for at, topic := range topics {
		lookups.Go(func() {
			switch n, err := clientinternal.CountPartitions(s.output.lasting, s.app.client, topic); {
			case errors.Is(err, client.ErrUnknownTopic): // its reader reports that
			case err != nil:
				errs[at] = sendError{err}
			case n > len(s.topics[topic].Partitions):
				errs[at] = sendError{fmt.Errorf("topic %s has got more partitions", topic)}
			}
		})
	}
	lookups.Wait()
	return cmp.Or(errs...)
}

// compareWith rejects a suspect whose key the other side of its join has only in other partitions. Of a stream, it looks only at
// what this session may process, since the application may have skipped the rest.
func (s *session) compareWith(other *source, all map[string]suspect) error {
	suspects := maps.Clone(all)
	maps.DeleteFunc(suspects, func(_ string, record suspect) bool { return !record.in.needs(other) })
	if other.feeder != nil {
		for _, key := range slices.Sorted(maps.Keys(suspects)) {
			if record := suspects[key]; record.isMisplaced && record.in.feeder == nil {
				return errDisagreement(record, "step "+other.step+" sends it to the one that murmur2 chooses")
			}
		}
		return nil
	}
	if len(suspects) == 0 {
		return nil
	}
	// What can't be read in time is left to the next search.
	ctx, cancel := context.WithTimeout(s.output.lasting, min(sampleTime, s.txnTimeout/4))
	defer cancel()
	starts, err := s.app.client.Admin().Offsets(ctx, other.topic, client.Latest())
	if err != nil {
		return nil
	}
	for partition := range starts {
		starts[partition] -= int64(sampleRecords / len(starts))
		if !other.isTable {
			starts[partition] = max(starts[partition], s.firstOffsets[client.TopicPartition{Topic: other.topic, Partition: partition}])
		}
	}
	if starts, err = s.app.client.Admin().Offsets(ctx, other.topic, client.AtOffsets(starts)); err != nil {
		return nil
	}
	elsewhere := map[string]string{}
	for m, err := range s.app.client.Consumer(other.topic, client.From(client.AtOffsets(starts)), client.ReadCommitted(), client.UntilEnd(),
		client.EndAtOpenTransactions()).Messages(ctx) {
		switch record, found := suspects[string(m.Key)]; {
		case err != nil || !found || m.Key == nil:
		case m.Partition == record.partition:
			delete(suspects, string(m.Key))
		default:
			elsewhere[string(m.Key)] = fmt.Sprintf("offset %d of %s[%d] has it, too", m.Offset, m.Topic, m.Partition)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(suspects)) {
		if elsewhere[key] != "" {
			return errDisagreement(suspects[key], elsewhere[key])
		}
	}
	return nil
}

func errDisagreement(record suspect, other string) error {
	return fmt.Errorf("topics that are joined or merged disagree on the partition of a key, so their records would not meet: %v has the "+
		"key, and %s; %s", record, other, misplacedRemedy)
}
