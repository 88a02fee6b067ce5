package kafka

import (
	"sync"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// After AddOffsetsToTxn, a client with the quirk waitsForDroppedCoordinator may wait for ever for a former coordinator of its group. Any
// connection that closes makes it look up the present one. The transaction's coordinator can't see that wait, so it closes the
// producer's connection if all of this holds:
//
//   - The connection is silent between AddOffsetsToTxn and the end of the transaction.
//   - The group has a coordinator, which the producer can then find.
//   - The producer is not known to have found that coordinator. Its leader epoch identifies it, so a node that has returned is another.
//
// The last is kept for the producer and not for its connection, which may be younger than what the producer has cached. So a producer
// that is only slow is disconnected at most once for each change of one of its two coordinators.

const (
	// offsetsSilence is how long the connection must be silent, and offsetsCheckInterval how often that is checked.
	offsetsSilence       = 2 * time.Second
	offsetsCheckInterval = time.Second
	// maxFoundCoordinators bounds the memory of foundCoordinators, which forgets all if it has more.
	maxFoundCoordinators = 1 << 16
)

// producerGroup is a producer, and the partition of the offsets topic that has its group.
type producerGroup struct {
	producer  int64
	partition msg.TopicPartition
}

// foundCoordinators has the leader epochs of the group coordinators that producers have found, or were made to look up.
type foundCoordinators struct {
	mu     sync.Mutex
	epochs map[producerGroup]int32
}

func (f *foundCoordinators) has(of producerGroup, epoch int32) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	found, known := f.epochs[of]
	return known && found == epoch
}

func (f *foundCoordinators) set(of producerGroup, epoch int32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.epochs == nil || len(f.epochs) >= maxFoundCoordinators {
		f.epochs = map[producerGroup]int32{}
	}
	f.epochs[of] = epoch
}

// offsetsWatch follows a connection's transaction from AddOffsetsToTxn to its end.
type offsetsWatch struct {
	mu sync.Mutex
	// isNew is set from the start of a producer to its first AddOffsetsToTxn: it has cached no coordinator.
	isNew bool
	// While active is set, the transaction has offsets for this group, whose coordinator had this epoch when they were added.
	active bool
	of     producerGroup
	epoch  int32
	// scheduled is set while a timer will call checkOffsetsWatch.
	scheduled bool
}

// restart follows InitProducerId, which ends a transaction.
func (w *offsetsWatch) restart(isNew bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.active, w.isNew = false, isNew
}

// beginOffsetsWatch follows an AddOffsetsToTxn that has succeeded.
func (s *Server) beginOffsetsWatch(c *conn.Connection, of producerGroup) {
	if !s.hasQuirk(c, waitsForDroppedCoordinator) {
		return
	}
	w := &stateOf(c).offsets
	w.mu.Lock()
	defer w.mu.Unlock()
	w.active, w.of, w.epoch = true, of, s.Broker.Leadership(of.partition).Epoch
	if w.isNew {
		w.isNew = false
		s.foundCoordinators.set(of, w.epoch)
	}
	if !w.scheduled {
		w.scheduled = true
		s.Clock.AfterFunc(offsetsCheckInterval, func() { s.checkOffsetsWatch(c) })
	}
}

// endOffsetsWatch follows EndTxn. A producer that commits has reached its group's coordinator.
func (s *Server) endOffsetsWatch(c *conn.Connection, commits bool) {
	w := &stateOf(c).offsets
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.active && commits {
		s.foundCoordinators.set(w.of, w.epoch)
	}
	w.active = false
}

// checkOffsetsWatch repeats itself until the transaction ends or the connection closes.
func (s *Server) checkOffsetsWatch(c *conn.Connection) {
	silence, open := c.Silence()
	w := &stateOf(c).offsets
	w.mu.Lock()
	watches := w.active && open
	of := w.of
	w.scheduled = watches
	w.mu.Unlock()
	if !watches {
		return
	}
	coordinator, missing := s.advertisedLeader(s.Image(), of.partition, c.Listener().Name)
	if silence < offsetsSilence || missing != nil || s.foundCoordinators.has(of, coordinator.Epoch) {
		s.Clock.AfterFunc(offsetsCheckInterval, func() { s.checkOffsetsWatch(c) })
		return
	}
	s.foundCoordinators.set(of, coordinator.Epoch)
	c.Close("its producer is silent after AddOffsetsToTxn, and may wait for a former coordinator of its group: librdkafka looks up the " +
		"present one when a connection closes")
}
