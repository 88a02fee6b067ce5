package partitions

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"golang.org/x/time/rate"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
)

// FileTransfer is a file transfer of a partition to this node.
type FileTransfer struct {
	ID   msg.TopicPartition
	From msg.NodeID
	// Received of Bytes have come. That includes what was here before the transfer began.
	Received, Bytes int64
	Since           time.Time
	// Waits reports that other transfers go first.
	Waits bool
}

// FileTransfers lists the file transfers to this node, ordered by partition.
func (h *Host) FileTransfers() []FileTransfer {
	if h.files == nil {
		return nil
	}
	h.files.mu.Lock()
	defer h.files.mu.Unlock()
	var out []FileTransfer
	for _, t := range h.files.fetching {
		out = append(out, *t)
	}
	slices.SortFunc(out, func(a, b FileTransfer) int { return a.ID.Compare(b.ID) })
	return out
}

// fetchOrder asks a partition's fetcher for the files of a snapshot. It is answered by fetched alone. A newer order
// replaces the previous one.
type fetchOrder struct {
	data     *snapshotData
	from     msg.NodeID
	message  *raftpb.Message // with the snapshot
	to       msg.Target      // gets fetched
	received *atomic.Int64   // gets the number of bytes that are here
}

func (*fetchOrder) Bytes() int { return 0 }

// Refuse is called when the fetcher can't take the order.
func (o *fetchOrder) Refuse(err error) { o.done(err) }

// done answers the order. A nil error means that it was carried out.
func (o *fetchOrder) done(err error) {
	// A partition that has stopped orders the files anew when it runs again.
	_ = o.to.Post(&fetched{o, err})
}

// fetched notifies the partition that the files that it ordered are here and sealed, or why they are not.
type fetched struct {
	order *fetchOrder
	err   error
}

func (*fetched) Bytes() int { return 0 }

var (
	errNotOffered = errors.New("the leader's node offers it no longer")
	errStuck      = errors.New("nothing has come for too long")
	errStopped    = errors.New("it was stopped")
)

// fetcher is the actor that fetches one partition's files and writes them. It requests pieces in order, a window ahead,
// and accepts only the one that comes next. If anything goes wrong, it requests everything from there on again. It may
// block on the disk.
type fetcher struct {
	*files
	id        msg.TopicPartition
	order     *fetchOrder
	in        *wal.Incoming
	state     *FileTransfer // in files.fetching, guarded by its mutex
	slot      slot          // in files.slots, guarded by the same mutex
	running   bool          // it has found that its slot runs
	window    pieceWindow
	throttled bool      // a limitPassed is scheduled, because of the node's limit
	progress  time.Time // when the last piece was taken
	refusals  int
	ended     bool
}

var _ actors.Actor = (*fetcher)(nil)

func fetchName(id msg.TopicPartition) string { return "fetch/" + id.String() }

// progressDue and limitPassed are the fetcher's timers. On progressDue it checks whether anything has come; on
// limitPassed the node's limit lets it continue.
type (
	progressDue struct{}
	limitPassed struct{}
)

func (progressDue) Bytes() int { return 0 }
func (limitPassed) Bytes() int { return 0 }

// fetch starts to carry out an order. It returns false if the partition's previous fetcher has not stopped yet.
func (f *files) fetch(id msg.TopicPartition, o *fetchOrder) bool {
	name := fetchName(id)
	if f.host.o.System.Lookup(name).Post(o) == nil {
		return true
	}
	ref, err := f.host.o.System.Spawn(actors.Spec{
		Name:    name,
		New:     func() actors.Actor { return &fetcher{files: f, id: id} },
		Restart: func(int) (time.Duration, bool) { return 0, false },
	})
	return err == nil && ref.Post(o) == nil
}

func (f *files) stopFetching(id msg.TopicPartition) {
	f.host.o.System.Stop(f.host.o.System.Lookup(fetchName(id)), nil)
}

func (f *fetcher) Started(c *actors.Context) error {
	c.After(f.host.ticks(requestTicks), progressDue{})
	return nil
}

func (f *fetcher) Receive(c *actors.Context, m msg.Message) {
	order, ordered := m.(*fetchOrder)
	switch {
	case f.ended && ordered:
		order.Refuse(errStopped)
	case !f.ended:
		f.handle(c, m)
	}
}

func (f *fetcher) handle(c *actors.Context, m msg.Message) {
	switch m := m.(type) {
	case *fetchOrder:
		f.begin(c, m)
	case *fileMessage:
		f.acceptPiece(c, m)
	case progressDue:
		f.checkProgress(c)
	case slotFree:
		f.progress = c.Now()
		f.claimSlot(c.Self())
	case limitPassed:
		f.throttled = false
	}
}

// Idle requests the next pieces.
func (f *fetcher) Idle(c *actors.Context) {
	if !f.ended && f.running {
		f.requestPieces(c)
	}
}

func (f *fetcher) Stopped(*actors.Context) { f.end(errStopped) }

// begin starts an order, with the files that the previous one has left here.
func (f *fetcher) begin(c *actors.Context, o *fetchOrder) {
	if f.in != nil {
		f.in.Close()
	}
	f.order, f.window, f.progress = o, pieceWindow{}, c.Now()
	var err error
	if f.in, err = f.host.store.Files().Receive(f.id.String(), o.data.manifest); err != nil {
		f.finish(c, err)
		return
	}
	o.received.Store(f.in.Received())
	f.mu.Lock()
	f.state = &FileTransfer{ID: f.id, From: o.from, Received: f.in.Received(), Bytes: o.data.manifest.Bytes(), Since: c.Now(),
		Waits: !f.running}
	f.fetching[f.id] = f.state
	f.mu.Unlock()
	f.claimSlot(c.Self())
}

// claimSlot starts this file transfer if there is a slot for it. Otherwise self gets slotFree when there is one.
func (f *fetcher) claimSlot(self msg.Target) {
	distant := isDistant(f.host.roundTrip(f.state.From))
	f.mu.Lock()
	defer f.mu.Unlock()
	f.slot.from, f.slot.distant, f.slot.wake = f.state.From, distant, self
	f.running = f.slots.claim(&f.slot)
	f.state.Waits = !f.running
}

// reserveWindow returns how many pieces may be in flight. trimWindow gives back the room that was not used.
func (f *fetcher) reserveWindow(now time.Time) int {
	trip := f.host.roundTrip(f.order.from)
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.slots.reserve(&f.slot, now, trip)
}

func (f *fetcher) trimWindow() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.slot.pieces = f.window.inFlight
}

// requestPieces requests pieces as far ahead as is allowed, and finishes the file transfer when everything is here.
func (f *fetcher) requestPieces(c *actors.Context) {
	if _, _, _, more := f.in.At(); !more && !f.throttled {
		f.finish(c, f.in.Seal())
		return
	}
	defer f.trimWindow()
	for size, received := f.reserveWindow(c.Now()), f.in.Received(); !f.throttled && f.window.inFlight < size; {
		file, off, n := f.window.next(&f.order.data.manifest, received, f.pieceSize())
		if n == 0 {
			return
		}
		if wait := f.delay(c.Now(), int(n)); wait > 0 {
			f.throttled = true
			c.After(wait, limitPassed{})
		}
		f.send(f.order.from, fileFrame{kind: pieceRequest, id: f.id, index: f.index(), file: file, offset: uint64(off), count: uint32(n)})
	}
}

func (f *fetcher) index() uint64 { return f.order.data.manifest.Last }

// pieceSize is smaller where the node's limit is low, so that pieces come several times a second.
func (f *fetcher) pieceSize() int64 {
	if f.limit.Limit() == rate.Inf {
		return pieceBytes
	}
	return min(pieceBytes, max(int64(f.limit.Limit())/8, 4<<10))
}

// acceptPiece accepts the piece that comes next. Any other one was requested before something went wrong.
func (f *fetcher) acceptPiece(c *actors.Context, m *fileMessage) {
	if f.order == nil || m.index != f.index() || m.from != f.order.from {
		return
	}
	if m.kind == pieceUnavailable {
		f.finish(c, errNotOffered)
		return
	}
	file, off, left, more := f.in.At()
	if more && m.isAfter(file, off) && !f.window.rewound {
		f.window.rewind() // pieces arrive in order, so the next one was dropped
	}
	if !more || m.file != file || int64(m.offset) != off || int64(m.count) > left || m.count == 0 {
		return
	}
	f.window.accepted()
	f.progress = c.Now()
	f.host.counters.filesIn.Add(uint64(len(m.bytes)))
	expected := f.in.Received() + int64(m.count)
	err := f.in.Write(m.bytes)
	if errors.Is(err, wal.ErrRefused) {
		c.Log().Warn().Err(err).Int32("from", m.from).Msg("what another node sent of a file was rejected")
		f.send(m.from, fileFrame{kind: pieceRefused, id: f.id, index: m.index, file: m.file})
		if f.refusals++; f.refusals < maxRefusals {
			err = nil
		}
	}
	if err != nil {
		f.finish(c, err)
		return
	}
	received := f.in.Received()
	f.order.received.Store(received)
	if received != expected { // a file was rejected, or an earlier transfer has left some of the next one
		f.window.rewind()
	}
	f.mu.Lock()
	f.state.Received = received
	f.slots.arrived(m.from, f.progress)
	f.mu.Unlock()
}

// checkProgress requests missing pieces again, and gives up after a while. A file transfer that waits for its turn asks
// the leader to keep the offer.
func (f *fetcher) checkProgress(c *actors.Context) {
	c.After(f.host.ticks(requestTicks), progressDue{})
	if f.order == nil {
		return
	}
	f.claimSlot(c.Self())
	quiet := c.Now().Sub(f.progress)
	switch {
	case !f.running:
		f.progress = c.Now()
		f.send(f.order.from, fileFrame{kind: pieceRequest, id: f.id, index: f.index()})
	case quiet > f.host.ticks(stuckTicks):
		f.finish(c, errStuck)
	case quiet >= f.host.ticks(requestTicks):
		f.window.rewind()
	}
}

// finish reports the result, and stops the actor.
func (f *fetcher) finish(c *actors.Context, err error) {
	f.end(err)
	f.host.o.System.Stop(c.Self(), nil)
}

func (f *fetcher) end(err error) {
	if f.ended {
		return
	}
	f.ended = true
	if f.in != nil {
		f.in.Close()
	}
	f.mu.Lock()
	next := f.slots.release(&f.slot)
	if f.fetching[f.id] == f.state {
		delete(f.fetching, f.id)
	}
	f.mu.Unlock()
	if next != nil {
		_ = next.Post(slotFree{}) // one that has stopped passes the slot on
	}
	if f.order == nil {
		return
	}
	if err != nil {
		err = fmt.Errorf("fetching the files of partition %s from node %d: %w", f.id, f.order.from, err)
	}
	f.order.done(err)
}
