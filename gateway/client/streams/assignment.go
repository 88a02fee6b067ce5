package streams

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// ownedTask is a task of a session.
type ownedTask struct {
	*task
	phase  phase
	inputs []*input
	// next has the record that is next in the current turn.
	next *input
	// copies are those of the part's stores, in their order.
	copies []*logCopy
	// before is what the previous owner has committed.
	before progress
	// route has the fields for the part's repartition topics in the metadata of its offsets.
	route []string
	// fingerprints has those for the key Serdes of its steps (keys.go).
	fingerprints []string
	// With watermarks, the task merges lanes, and blocker is the one that its next record waits for (merge.go). mark is the last one sent.
	lanes        []lane
	blocker      lane
	blockedSince time.Time
	mark         stamp
	marked       time.Time
	// waitingSince is when it was first seen in the phase waiting, or the time of the last warning about that.
	waitingSince time.Time
	// idleSince is when the task began to wait for an input without records.
	idleSince time.Time
	// heard is when it last had a record or, once it is silent, when its stream time last followed the clock.
	heard  time.Time
	silent bool
	// committed is the time of its last commit.
	committed time.Time
}

type phase int

const (
	// waiting lasts until the group's offsets of its inputs are stable.
	waiting phase = iota
	restoring
	running
)

// rebalance runs the tasks of which the instance owns all partitions.
func (s *session) rebalance(r rebalance) error {
	if r.done != nil {
		if err := s.commit(); err != nil {
			return err
		}
		defer close(r.done)
	}
	for _, tp := range r.revoked {
		delete(s.owned, tp)
	}
	for _, tp := range r.assigned {
		if int(tp.Partition) >= len(s.topics[tp.Topic].Partitions) {
			return sendError{fmt.Errorf("topic %s has got more partitions", tp.Topic)}
		}
		s.owned[tp] = true
	}
	s.tasks = slices.DeleteFunc(s.tasks, func(t *ownedTask) bool {
		if s.owns(t.part, t.partition) {
			return false
		}
		s.release(t)
		return true
	})
	for _, p := range s.parts {
		for partition := range s.partitions[p] {
			isIt := func(t *ownedTask) bool { return t.part == p && t.partition == partition }
			if s.owns(p, partition) && !slices.ContainsFunc(s.tasks, isIt) {
				s.tasks = append(s.tasks, s.newOwnedTask(p, partition))
				for _, spec := range p.stores {
					delete(s.app.unowned, storeName(spec, partition))
				}
			}
		}
	}
	s.findAwaited()
	s.ticked, s.sawMembers = time.Time{}, time.Time{}
	return nil
}

func (s *session) owns(p *part, partition int32) bool {
	return !slices.ContainsFunc(p.sources, func(in *source) bool {
		return !s.owned[client.TopicPartition{Topic: in.topic, Partition: partition}]
	})
}

func (s *session) newOwnedTask(p *part, partition int32) *ownedTask {
	t := &ownedTask{task: newTask(s.environment, p, partition, s.partitions[p])}
	for _, in := range p.sources {
		t.inputs = append(t.inputs, &input{TopicPartition: client.TopicPartition{Topic: in.topic, Partition: partition}, source: in,
			topicID: s.topics[in.topic].ID, decoder: in.newDecoder(), end: -1, horizon: noHorizon})
	}
	for _, through := range p.route {
		t.route = append(t.route, routeField(through.step, s.topics[through.topic].ID))
	}
	return t
}

// release stops a task. Its stores stay for a while, in case it returns.
func (s *session) release(t *ownedTask) {
	for _, in := range t.inputs {
		s.reader.Unassign(in.TopicPartition)
	}
	for _, spec := range t.part.stores {
		s.app.serve(spec, t.partition, t.partitions, nil)
		s.reader.Unassign(client.TopicPartition{Topic: spec.topic, Partition: t.partition})
		s.app.unowned[storeName(spec, t.partition)] = s.now
	}
}

func storeName(spec *storeSpec, partition int32) string {
	return fmt.Sprintf("%s/%d", spec.topic, partition)
}

// keepUnowned is how long the stores of a task stay after it has moved.
const keepUnowned = 10 * time.Minute

// clearUnowned clears the stores of tasks that run elsewhere, also those that an earlier process has left.
func (s *session) clearUnowned() error {
	for _, p := range s.parts {
		for partition := range s.partitions[p] {
			for _, spec := range p.stores {
				name := storeName(spec, partition)
				switch since, known := s.app.unowned[name]; {
				case s.owns(p, partition):
				case !known:
					s.app.unowned[name] = s.now
				case !since.IsZero() && s.now.Sub(since) >= keepUnowned:
					store, err := s.storage.Open(name)
					if err == nil {
						err = store.Clear()
					}
					if s.app.unowned[name] = (time.Time{}); err != nil {
						return fmt.Errorf("clearing the store %s: %w", name, err)
					}
				}
			}
		}
	}
	return nil
}

// startWaiting has tasks restore whose offsets are stable. No earlier owner can commit after that, so what the changelogs have up to their
// high watermarks is all that will ever count. The last stable offset may be before a transaction that is committed.
func (s *session) startWaiting() error {
	var partitions []client.TopicPartition
	for _, t := range s.tasks {
		for _, in := range t.inputs {
			if t.phase == waiting {
				partitions = append(partitions, in.TopicPartition)
			}
		}
	}
	if partitions == nil || s.rivals.names != nil {
		return nil
	}
	offsets, err := s.member.Committed(s.base, partitions...)
	if err != nil {
		return sendError{err}
	}
	ends := map[string]map[int32]int64{}
	for _, t := range s.tasks {
		if t.phase != waiting || !t.resume(offsets) {
			continue
		}
		if err := s.checkRepartitionTopics(t); err != nil {
			return err
		}
		for _, spec := range t.part.stores {
			if ends[spec.topic] == nil {
				if ends[spec.topic], err = s.app.client.Admin().Offsets(s.base, spec.topic, client.Latest()); err != nil {
					return sendError{err}
				}
			}
			c, err := s.openCopy(spec, storeName(spec, t.partition), map[int32]int64{t.partition: ends[spec.topic][t.partition]})
			if err != nil {
				return err
			}
			t.copies = append(t.copies, c)
		}
		for _, in := range t.inputs {
			if in.leadsAt >= 0 {
				s.reader.Assign(in.TopicPartition, in.topicID, in.leadsAt)
			}
		}
		t.phase = restoring
	}
	return nil
}

// resume takes over the committed offsets, if all are stable.
func (t *ownedTask) resume(offsets map[client.TopicPartition]clientinternal.Offset) bool {
	t.before = progress{streamTime: -1, offsets: map[client.TopicPartition]clientinternal.Offset{}}
	for _, in := range t.inputs {
		o, stable := offsets[in.TopicPartition]
		if !stable {
			return false
		}
		in.next, in.committed = max(o.Offset, 0), max(o.Offset, 0)
		in.hasOffset = !isAtStart(o)
		t.hasMisplaced = t.hasMisplaced || strings.Contains(traitsOf(o.Metadata), traitMisplaced)
		in.resumeDone(o)
		t.before.add(in.TopicPartition, o)
	}
	t.streamTime = t.before.streamTime
	return true
}

func (s *session) openGlobals() error {
	for _, spec := range s.topology.stores {
		if spec.source != nil {
			continue
		}
		ends, err := s.app.client.Admin().Offsets(s.base, spec.topic, client.Latest())
		if err != nil {
			return sendError{err}
		}
		c, err := s.openCopy(spec, s.topology.name+"/"+spec.topic, ends)
		if err != nil {
			return err
		}
		c.aliases.spec = spec
		if err := c.aliases.complete(s.base, c.store); err != nil {
			return fmt.Errorf("checking the keys of step %s: %w", spec.name, err)
		}
		s.globalCopies, s.globals[spec.index] = append(s.globalCopies, c), c.store
	}
	return nil
}

// restore takes what has arrived for stores, and lets tasks run whose state is complete.
func (s *session) restore() (busy bool, err error) {
	advance := func(copies []*logCopy) (complete bool) {
		complete = true
		for _, c := range copies {
			if err == nil {
				var got bool
				got, err = c.advance()
				busy, complete = busy || got, complete && c.remaining() == 0
			}
		}
		return complete && err == nil
	}
	if complete := advance(s.globalCopies); complete != s.hasGlobals {
		s.hasGlobals = complete
		for _, c := range s.globalCopies {
			s.app.serve(c.spec, 0, 1, map[bool]Store{true: c.store}[complete])
		}
	}
	for _, t := range s.tasks {
		if t.phase != restoring || !advance(t.copies) || !s.hasGlobals {
			continue
		}
		var complete bool
		if complete, err = s.restoreLeads(t); complete {
			busy, err = true, s.start(t)
		}
	}
	return busy, err
}

func (s *session) start(t *ownedTask) error {
	if err := cmp.Or(t.checkNewRepartitionedTable(), t.checkLaterKeys()); err != nil {
		return err
	}
	for _, c := range t.copies {
		s.reader.Unassign(client.TopicPartition{Topic: c.topic.Name, Partition: t.partition})
		state, err := openState(t.task, c.spec, c.store)
		if err != nil {
			return err
		}
		if mismatch := s.checkState(t, c.spec, state.isNew); mismatch != nil {
			return cmp.Or(s.checkOffsetsUnchanged(t), mismatch)
		}
		if err := cmp.Or(s.checkKeys(t, state), s.checkMovedState(t, state)); err != nil {
			return err
		}
		if !state.isNew {
			s.warnOfUnknownRewinding(t, c.spec)
		} else if t.before.hasOffsets && !t.before.wasReset {
			s.lossLog.Warn("a new step begins without state, and does not get the records that were processed before", "step", c.spec.name,
				"partition", t.partition)
		}
		if t.states[c.spec.index] = state; c.spec.resume != nil {
			c.spec.resume(state)
		}
		served := c.store
		if aliased := t.aliased[c.spec.name]; aliased != nil {
			served = aliased
		}
		s.app.serve(c.spec, t.partition, t.partitions, served)
	}
	for _, in := range t.inputs {
		s.reader.Assign(in.TopicPartition, in.topicID, in.next)
		in.drained, in.accumulators = s.now, strings.Join(s.accumulatorHashes(in.source), " ")
		fields := t.describe(in)
		in.description = strings.Join(fields, " ")
		former, _ := fieldsOf(t.before.offsets[in.TopicPartition].Metadata)
		t.changed = t.changed || !slices.Equal(fields, former) // so the offsets say at once what the application is
	}
	if s.watermarks {
		s.openLanes(t)
	}
	t.phase, t.heard, t.committed = running, s.now, s.now
	s.log.Debug("a task runs", "topics", t.part.topics(), "partition", t.partition)
	return nil
}

// checkOffsetsUnchanged returns an error if another owner has committed since the task read its offsets. The instance was replaced
// then, and its state is newer than those offsets.
func (s *session) checkOffsetsUnchanged(t *ownedTask) error {
	offsets, err := s.member.Committed(s.base, slices.Collect(maps.Keys(t.before.offsets))...)
	if err == nil && !maps.Equal(offsets, t.before.offsets) {
		err = fmt.Errorf("another instance has taken over partition %d while its state was restored", t.partition)
	}
	if err != nil {
		return sendError{err}
	}
	return nil
}
