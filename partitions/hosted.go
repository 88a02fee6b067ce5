package partitions

import (
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/wal"
)

// hosted is a partition on this node: the view that was last published, and the actor while it runs. An idle partition
// has none (idle.go).
//
//	idle ── a message that needs the log ──▶ running ── nothing to do for a while ──▶ closing ──▶ idle
type hosted struct {
	host *Host
	view atomic.Pointer[view]
	// running is the actor's address in the phase running, else nil.
	running atomic.Pointer[actors.Ref]
	// ticking is true while the replica needs ticks.
	ticking atomic.Bool
	// lacksNews is true while linkNews owes the partition some, from the index newsFrom on. Both change under linkNews.mu.
	lacksNews atomic.Bool
	newsFrom  int32
	// watch is nil until ensureWatch.
	watch atomic.Pointer[watch]
	// quietFrom is when the replica's ticks have last stopped, in nanoseconds since 1970.
	quietFrom atomic.Int64
	// waiters wait for the next view, also while there is no actor.
	waiters waiters
	// cleaning is true while a pass of the cleaner needs the log to stay open.
	cleaning atomic.Bool
	// hasSpareFiles is true if the cleaner's last check has left uncompacted or replaced files, while the disk had ample room.
	hasSpareFiles atomic.Bool
	// rollAtSize is the size of the log from which on a full disk ends its last file, or 0 if the log is not compacted.
	rollAtSize atomic.Int64
	// fetchedBytes is the size of the files that are to replace the log, as far as they are here.
	fetchedBytes atomic.Int64

	// These fields belong to the actor while there is one. assigned is the latest Assign; a core that replaces another one
	// gets it, too. opened is true if this process has had the log open, and closedAt is when it has last closed it, in
	// nanoseconds since 1970.
	spec     *replica.Spec
	assigned *msg.Assign
	closedAt int64
	opened   bool
	// unopened is true until the first actor has tried to open the log, if it was started together with the partition.
	unopened bool
	// failedAssertion has taken the replica offline. It is nil otherwise.
	failedAssertion error

	// mu guards the following fields.
	mu    sync.Mutex
	phase phase
	// log describes the log of an idle partition. It is nil if nothing was ever written to it.
	log *wal.ClosedLog
	// held is what arrives in the phase closing. It is nil in others.
	held *heldMessages
}

// phase is what hosted.mu protects from changing.
type phase uint8

const (
	starting phase = iota // not yet in another phase
	idle
	running
	closing // from running to idle
	stopped
)

// occupancy counts the partitions of a host by phase.
type occupancy struct {
	openCount atomic.Int64 // len(open)

	mu        sync.Mutex
	open      map[msg.TopicPartition]*hosted // those with an actor
	sorted    []*hosted                      // those of open, or nil if they have changed
	inUse     map[msg.TopicPartition]bool    // those of open that clients write to
	idle      int
	idleBytes int64 // total size of their logs' files
	closings  closings
	retaining bool // rounds of retention have begun
}

// heldMessages arrived while a partition was closing. stopped are the functions to call if it is to stay closed.
type heldMessages struct {
	list    []msg.Message
	bytes   int
	stopped []func()
}

// maxHeldBytes is less than a mailbox takes.
const maxHeldBytes = 8 << 20

var _ msg.Partition = (*hosted)(nil)

// View is never nil.
func (h *hosted) View() msg.View { return h.view.Load() }

func (h *hosted) setView(v *view) {
	h.view.Store(v)
	if f := h.host.o.Published; f != nil {
		f(v.id)
	}
}

// Post sends a message to the partition's actor. If the partition is idle, it is opened, unless it can do without. Readers wait
// without the actor, as each step of it would cost about as much as the rest of a fetch that finds nothing.
func (h *hosted) Post(m msg.Message) error {
	if w, ok := m.(*msg.Wait); ok && h.queueWaiter(w) {
		return nil
	}
	if ref := h.running.Load(); ref != nil {
		if err := ref.Post(m); err != msg.ErrStopped {
			return err
		}
	}
	h.mu.Lock()
	switch h.phase {
	case running: // since a moment ago
		defer h.mu.Unlock()
		return h.running.Load().Post(m)
	case closing:
		defer h.mu.Unlock()
		return h.held.add(m)
	case starting, stopped:
		h.mu.Unlock()
		return msg.ErrStopped
	}
	if handled, after := h.handleIdle(m); handled {
		h.mu.Unlock()
		after()
		return nil
	}
	defer h.mu.Unlock()
	return h.openFor(m)
}

// queueWaiter queues a waiter unless what it waits for has happened, and reports whether it did. A view is published before its
// readers are woken. So each waiter is either in the list by then, or sees the new view here.
func (h *hosted) queueWaiter(w *msg.Wait) bool {
	h.waiters.mu.Lock()
	defer h.waiters.mu.Unlock()
	if !mustWait(w, &h.view.Load().state) {
		return false
	}
	h.waiters.queue(w)
	return true
}

// postRunning is Post for messages that only an actor that runs needs. The caller must not hold mu.
func (h *hosted) postRunning(m msg.Message) error {
	ref := h.running.Load()
	if ref == nil { // the actor may run already, while openFor has yet to store its reference
		h.mu.Lock()
		ref = h.running.Load()
		h.mu.Unlock()
	}
	if ref == nil {
		return msg.ErrStopped
	}
	return ref.Post(m)
}

func (q *heldMessages) add(m msg.Message) error {
	size := m.Bytes()
	if size > 0 && q.bytes > 0 && q.bytes+size > maxHeldBytes {
		return msg.ErrMailboxFull
	}
	q.list, q.bytes = append(q.list, m), q.bytes+size
	return nil
}

// open adds the partition to its host, and then starts the actor, which opens the log. In this order, the cleaner and others
// find the partition when the actor reports to them.
func (h *hosted) open() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.host.partitions.Store(h.spec.ID, h)
	h.host.elections.expectOpening()
	h.unopened = true
	err := h.openFor()
	if err != nil {
		h.host.elections.noteOpened()
		h.host.partitions.Delete(h.spec.ID)
	}
	return err
}

// openFor starts the actor with its first messages. It is called under mu. Later messages come after them, as running is
// set last.
func (h *hosted) openFor(first ...msg.Message) error {
	before := h.phase
	h.enter(running) // first, as the actor may handle messages and publish a view at once
	ref, err := h.host.o.System.Spawn(actors.Spec{
		Name:    msg.PartitionName(h.spec.ID),
		New:     h.newActor,
		Standby: h.newStandby,
		// Coordinators must not wait until all other partitions are open.
		StartsInBulk: !othersNeedIt(h.spec),
	})
	if err != nil {
		h.enter(before)
		return err
	}
	for _, m := range first {
		if err := ref.Post(m); err != nil {
			refuse(m, err)
		}
	}
	h.running.Store(&ref)
	return nil
}

// newActor also keeps a replica offline whose assertion has failed while it was being closed for being idle.
func (h *hosted) newActor() actors.Actor {
	if h.failedAssertion != nil {
		return h.newStandby(h.failedAssertion)
	}
	return &replicaActor{host: h.host, hosted: h}
}

func refuse(m msg.Message, err error) {
	if q, ok := m.(msg.Request); ok {
		q.Refuse(msg.Errorf(kerr.NotLeaderForPartition, "the partition did not take the request: %v; try again", err))
	}
}

// enter begins a phase. The caller holds mu.
func (h *hosted) enter(next phase) {
	o := &h.host.occupancy
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case h.phase == idle:
		o.idle--
		o.idleBytes -= h.view.Load().state.Size
	case next == idle:
		o.idle++
		o.idleBytes += h.view.Load().state.Size
	}
	h.host.startRetention()
	if next == running {
		o.open[h.spec.ID], o.sorted = h, nil
	} else if next != closing {
		o.sorted = nil
		delete(o.open, h.spec.ID)
		delete(o.inUse, h.spec.ID)
	}
	o.openCount.Store(int64(len(o.open)))
	h.phase = next
}

// setInUse is called on the actor's step.
func (h *hosted) setInUse(inUse bool) {
	o := &h.host.occupancy
	o.mu.Lock()
	defer o.mu.Unlock()
	if inUse && o.open[h.spec.ID] == h {
		o.inUse[h.spec.ID] = true
	} else {
		delete(o.inUse, h.spec.ID)
	}
}

func (o *occupancy) countOpen() int { return int(o.openCount.Load()) }

func (o *occupancy) isInUse(h *hosted) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.inUse[h.spec.ID]
}

// stop ends the partition for good, and then calls done.
func (h *hosted) stop(done func()) {
	h.mu.Lock()
	switch h.phase {
	case running:
		ref := *h.running.Load()
		h.enter(stopped)
		h.running.Store(nil)
		h.mu.Unlock()
		h.host.o.System.Stop(ref, func() {
			if h.View().State().Role == msg.Leader { // the actor has not replaced the view of the idle partition
				h.setView(closedView(*h.spec, errStopsHere(h.spec)))
			}
			done()
		})
		return
	case closing:
		h.held.stopped = append(h.held.stopped, done)
		h.mu.Unlock()
		return
	}
	h.enter(stopped)
	h.setView(closedView(*h.spec, errStopsHere(h.spec)))
	h.mu.Unlock()
	h.waiters.wakeAll()
	done()
}

func errStopsHere(s *replica.Spec) error {
	return msg.Errorf(kerr.NotLeaderForPartition,
		"partition %s of %s stops here; whether what was under way is appended is unknown; look up the leader and try again", s.ID, s.Topic)
}
