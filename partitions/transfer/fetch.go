package transfer

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/wal"
)

// Status describes a file transfer of a partition to this node.
type Status struct {
	ID   msg.TopicPartition
	From msg.NodeID
	// Received of Bytes have come. That includes what was here before the transfer began.
	Received, Bytes int64
	Since           time.Time
	// Waits reports that other transfers go first.
	Waits bool
}

// Fetching lists the file transfers to this node, ordered by partition.
func (f *Node) Fetching() []Status {
	f.mu.Lock()
	defer f.mu.Unlock()
	var out []Status
	for _, t := range f.fetching {
		out = append(out, *t)
	}
	slices.SortFunc(out, func(a, b Status) int { return a.ID.Compare(b.ID) })
	return out
}

// Order asks a partition's fetcher for the files of a snapshot. A newer order replaces the previous one, which gets no answer.
type Order struct {
	From     msg.NodeID
	Manifest *wal.Manifest
	// Received gets the number of bytes that are here.
	Received *atomic.Int64
	// Done gets nil when the files are here and sealed, or why they are not. It must not block.
	Done func(error)
}

// Bytes implements msg.Message.
func (*Order) Bytes() int { return 0 }

// Refuse is called when the fetcher can't take the order.
func (o *Order) Refuse(err error) { o.Done(err) }

// Interrupted reports whether an order has failed only because one of the two nodes has withdrawn, so that the next may follow at once.
func Interrupted(err error) bool { return errors.Is(err, errNotOffered) || errors.Is(err, errStopped) }

var (
	errNotOffered = errors.New("the leader's node offers it no longer")
	errStuck      = errors.New("nothing has come for too long")
	errStopped    = errors.New("it was stopped")
)

// fetcher is the actor that fetches one partition's files and writes them. It requests pieces in order, a window ahead,
// and accepts only the one that comes next. If anything goes wrong, it requests everything from there on again. It may
// block on the disk.
type fetcher struct {
	*Node
	id        msg.TopicPartition
	order     *Order
	in        *wal.Incoming
	state     *Status // in Node.fetching, guarded by its mutex
	slot      slot    // in Node.slots, guarded by the same mutex
	running   bool    // it has found that its slot runs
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

// Fetch starts to carry out an order. It returns false if the partition's previous fetcher has not stopped yet.
func (f *Node) Fetch(id msg.TopicPartition, o *Order) bool {
	name := fetchName(id)
	if f.o.System.Lookup(name).Post(o) == nil {
		return true
	}
	ref, err := f.o.System.Spawn(actors.Spec{
		Name:    name,
		New:     func() actors.Actor { return &fetcher{Node: f, id: id} },
		Restart: func(int) (time.Duration, bool) { return 0, false },
	})
	return err == nil && ref.Post(o) == nil
}

// StopFetching ends a partition's transfer. The files that are here stay, and serve its next one.
func (f *Node) StopFetching(id msg.TopicPartition) {
	f.o.System.Stop(f.o.System.Lookup(fetchName(id)), nil)
}

func (f *fetcher) Started(c *actors.Context) error {
	c.After(f.ticks(requestTicks), progressDue{})
	return nil
}

func (f *fetcher) Receive(c *actors.Context, m msg.Message) {
	order, ordered := m.(*Order)
	switch {
	case f.ended && ordered:
		order.Refuse(errStopped)
	case !f.ended:
		f.handle(c, m)
	}
}

func (f *fetcher) handle(c *actors.Context, m msg.Message) {
	switch m := m.(type) {
	case *Order:
		f.begin(c, m)
	case *Received:
		f.handleResponse(c, m)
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
func (f *fetcher) begin(c *actors.Context, o *Order) {
	if f.in != nil {
		f.in.Close()
	}
	f.order, f.window, f.progress = o, pieceWindow{}, c.Now()
	var err error
	if f.in, err = f.o.Receive(f.id.String(), *o.Manifest); err != nil {
		f.finish(c, err)
		return
	}
	o.Received.Store(f.in.Received())
	f.mu.Lock()
	f.state = &Status{ID: f.id, From: o.From, Received: f.in.Received(), Bytes: o.Manifest.Bytes(), Since: c.Now(),
		Waits: !f.running}
	f.fetching[f.id] = f.state
	f.mu.Unlock()
	f.claimSlot(c.Self())
}

// claimSlot starts this file transfer if there is a slot for it. Otherwise self gets slotFree when there is one.
func (f *fetcher) claimSlot(self msg.Target) {
	distant := replica.IsDistant(f.o.RoundTrip(f.state.From))
	repairs := f.o.Degraded != nil && f.o.Degraded(f.id)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.slot.from, f.slot.distant, f.slot.repairs, f.slot.wake = f.state.From, distant, repairs, self
	f.running = f.slots.claim(&f.slot)
	f.state.Waits = !f.running
}

// reserveWindow returns how many pieces may be in flight. trimWindow gives back the room that was not used.
func (f *fetcher) reserveWindow(now time.Time) int {
	trip := f.o.RoundTrip(f.order.From)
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
		file, off, n := f.window.next(f.order.Manifest, received, f.pieceSize())
		if n == 0 {
			return
		}
		if wait := f.Reserve(c.Now(), int(n)); wait > 0 {
			f.throttled = true
			c.After(wait, limitPassed{})
		}
		f.Send(f.order.From, f.id, PieceRequest{Snapshot: f.index(), File: file, Offset: off, Count: uint32(n)})
	}
}

func (f *fetcher) index() uint64 { return f.order.Manifest.Last }

// pieceSize is smaller where the node's limit is low, so that pieces come several times a second.
func (f *fetcher) pieceSize() int64 {
	if f.limit.Limit() == rate.Inf {
		return pieceBytes
	}
	return min(pieceBytes, max(int64(f.limit.Limit())/8, 4<<10))
}

// handleResponse ignores what was requested for an earlier order.
func (f *fetcher) handleResponse(c *actors.Context, m *Received) {
	if f.order == nil || m.From != f.order.From {
		return
	}
	switch m := m.Message.(type) {
	case PieceData:
		if m.Snapshot == f.index() {
			f.acceptPiece(c, m)
		}
	case PieceUnavailable:
		if m.Snapshot == f.index() {
			f.finish(c, errNotOffered)
		}
	}
}

// acceptPiece accepts the piece that comes next. Any other one was requested before something went wrong.
func (f *fetcher) acceptPiece(c *actors.Context, m PieceData) {
	file, off, left, more := f.in.At()
	if more && m.isAfter(file, off) && !f.window.rewound {
		f.window.rewind() // pieces arrive in order, so the next one was dropped
	}
	if !more || m.File != file || m.Offset != off || int64(len(m.Data)) > left || len(m.Data) == 0 {
		return
	}
	f.window.accepted()
	f.progress = c.Now()
	f.bytesIn.Add(uint64(len(m.Data)))
	expected := f.in.Received() + int64(len(m.Data))
	err := f.in.Write(m.Data)
	if errors.Is(err, wal.ErrRefused) {
		c.Log().Warn().Err(err).Int32("from", f.order.From).Msg("what another node sent of a file was rejected")
		f.Send(f.order.From, f.id, PieceRefused{Snapshot: m.Snapshot, File: m.File})
		if f.refusals++; f.refusals < maxRefusals {
			err = nil
		}
	}
	if err != nil {
		f.finish(c, err)
		return
	}
	received := f.in.Received()
	f.order.Received.Store(received)
	if received != expected { // a file was rejected, or an earlier transfer has left some of the next one
		f.window.rewind()
	}
	f.mu.Lock()
	f.state.Received = received
	f.slots.arrived(f.order.From, f.progress)
	f.mu.Unlock()
}

// checkProgress requests missing pieces again, and gives up after a while. A file transfer that waits for its turn asks
// the leader to keep the offer.
func (f *fetcher) checkProgress(c *actors.Context) {
	c.After(f.ticks(requestTicks), progressDue{})
	if f.order == nil {
		return
	}
	f.claimSlot(c.Self())
	quiet := c.Now().Sub(f.progress)
	switch {
	case !f.running:
		f.progress = c.Now()
		f.Send(f.order.From, f.id, PieceRequest{Snapshot: f.index()})
	case quiet > f.ticks(StuckTicks):
		f.finish(c, errStuck)
	case quiet >= f.ticks(requestTicks):
		f.window.rewind()
	}
}

// finish reports the result, and stops the actor.
func (f *fetcher) finish(c *actors.Context, err error) {
	f.end(err)
	f.o.System.Stop(c.Self(), nil)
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
		err = fmt.Errorf("fetching the files of partition %s from node %d: %w", f.id, f.order.From, err)
	}
	f.order.Done(err)
}
