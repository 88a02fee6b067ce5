package peerlink

import (
	"encoding/binary"
	"net"
	"sync"
	"sync/atomic"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/network/tlswrite"
)

const (
	// gatherBytes and gatherPieces limit what is passed to one writev, which takes no more pieces.
	gatherBytes  = 1 << 20
	gatherPieces = 1000
	// scratchBytes is the size of the buffer for headers and small pieces. Copying a piece of up to smallPiece bytes is
	// cheaper than adding it to the writev.
	scratchBytes = 32 << 10
	smallPiece   = 1 << 10
	// maxKeptFrames is the largest capacity, in frames, of a queue slice that is reused.
	maxKeptFrames = 1024
)

// writer sends the frames of one lane. It passes all queued frames to the kernel in one writev, without copying large
// payloads. Its goroutine does that and waits for the network if necessary. If no write is in progress, a sender does
// it itself (writer_direct.go).
type writer struct {
	conn   net.Conn
	queue  *queue
	direct nonblockingWriter
	// joinsRounds has the frames of a round of steps (actors/rounds.go) share a write. Pings must not wait for that.
	joinsRounds bool

	// writeMu is held while writing, and guards all fields below.
	writeMu sync.Mutex
	// taken holds frames from the queue. Those before next are written or in pieces.
	taken []frame
	next  int
	// pieces holds the data of one write, in order. Headers and small pieces are in scratch, which is never
	// reallocated.
	pieces  net.Buffers
	scratch []byte
	// extendable means that the last piece is the end of scratch and can be extended.
	extendable bool
	// unwritten is the part of pieces that is not written yet. cost is what their frames count in the queue.
	unwritten net.Buffers
	cost      int
}

func newWriter(conn net.Conn, q *queue) *writer {
	w := &writer{conn: conn, queue: q, scratch: make([]byte, 0, scratchBytes)}
	w.direct.init(conn)
	return w
}

// awaitsRound reports whether a sender has to leave its frame to the writer's goroutine, because more are likely to follow.
func (w *writer) awaitsRound() bool { return w.joinsRounds && actors.Busy() }

// run writes queued frames until the connection fails or done is closed.
func (w *writer) run(done <-chan struct{}) error {
	for {
		wrote, err := w.round()
		if err != nil {
			return err
		}
		if wrote {
			continue
		}
		select {
		case <-w.queue.wake:
			if w.joinsRounds {
				actors.AwaitRound()
			}
		case <-done:
			return nil
		}
	}
}

// round writes the remaining or the next batch of frames, and blocks until that is done. It reports whether there was
// anything to write.
func (w *writer) round() (wrote bool, err error) {
	w.writeMu.Lock()
	defer w.writeMu.Unlock()
	if len(w.unwritten) == 0 {
		w.gather()
	}
	if len(w.unwritten) == 0 {
		return false, nil
	}
	if err := w.flush(); err != nil {
		return false, err
	}
	w.finishBatch()
	return true, nil
}

// finishBatch releases the memory and the queue space of a batch that is written.
func (w *writer) finishBatch() {
	clear(w.pieces)
	w.unwritten = nil
	w.queue.release(w.cost)
}

// gather collects a ping and a pong, if due, and as many queued frames as fit into one write.
func (w *writer) gather() {
	w.pieces, w.scratch, w.extendable = w.pieces[:0], w.scratch[:0], false
	pingNumber, pongNumber := w.queue.takeControl()
	w.addControl(pong, pongNumber)
	w.addControl(ping, pingNumber)
	if w.next == len(w.taken) {
		w.refill()
	}
	bytes, cost := 0, 0
	for w.next < len(w.taken) && bytes < gatherBytes && w.fits(&w.taken[w.next]) {
		f := &w.taken[w.next]
		w.add(f)
		bytes += frameHead + f.length
		cost += f.cost()
		w.next++
	}
	w.unwritten, w.cost = w.pieces, cost
	gathered.Add(1)
}

// gathered orders the copying of a payload before the response to it, after which its sender may reuse the memory. The network does that
// too, but Go's memory model and race detector don't know it of writev.
var gathered atomic.Uint64

// refill takes all frames from the queue. It reuses the memory of the written ones unless a burst has made it large.
func (w *writer) refill() {
	clear(w.taken)
	if cap(w.taken) > maxKeptFrames {
		w.taken = nil
	}
	w.taken, w.next = w.queue.take(w.taken[:0]), 0
}

// fits reports whether a frame's header and small pieces fit into scratch. The first frame of a batch always fits.
func (w *writer) fits(f *frame) bool {
	return len(w.pieces) == 0 || len(w.pieces)+len(f.payload) < gatherPieces && cap(w.scratch)-len(w.scratch) >= frameHead+smallPiece
}

func (w *writer) addControl(k Kind, number uint64) {
	if number == 0 {
		return
	}
	f := newFrame(k, [][]byte{binary.BigEndian.AppendUint64(nil, number)})
	w.add(&f)
}

func (w *writer) add(f *frame) {
	w.extendScratch(f.appendHead(w.scratch), frameHead)
	for _, p := range f.payload {
		switch {
		case len(p) == 0:
		case len(p) <= smallPiece && len(p) <= cap(w.scratch)-len(w.scratch):
			w.extendScratch(append(w.scratch, p...), len(p))
		default:
			w.pieces, w.extendable = append(w.pieces, p), false
		}
	}
}

// extendScratch stores scratch after n bytes were appended to it, and adds those bytes to pieces.
func (w *writer) extendScratch(scratch []byte, n int) {
	if last := len(w.pieces) - 1; w.extendable {
		w.pieces[last] = w.pieces[last][:len(w.pieces[last])+n]
	} else {
		w.pieces, w.extendable = append(w.pieces, scratch[len(w.scratch):]), true
	}
	w.scratch = scratch
}

// flush writes the remaining pieces.
func (w *writer) flush() error {
	if tcp, ok := w.conn.(*net.TCPConn); ok {
		_, err := w.unwritten.WriteTo(tcp)
		return err
	}
	return tlswrite.Buffers(w.conn, w.unwritten)
}
