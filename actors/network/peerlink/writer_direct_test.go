package peerlink

import (
	"bufio"
	"encoding/binary"
	"net"
	"sync"
	"testing"
	"time"
)

// newTestStream returns a lane whose writer's goroutine is not running.
func newTestStream(t testing.TB) (st *stream, far net.Conn) {
	near, far := tcpPair(t)
	st = &stream{lane: Bulk, conn: near, queue: newQueue(64 << 20)}
	st.writer = newWriter(near, st.queue)
	return st, far
}

func signalled(q *queue) bool {
	select {
	case <-q.wake:
		return true
	default:
		return false
	}
}

// A small frame is written when send returns, and no goroutine is woken for it. A large one is left to the writer's
// goroutine, as are the frames that are sent before it is written.
func TestSmallFrameIsWrittenBySender(t *testing.T) {
	st, far := newTestStream(t)
	r := bufio.NewReader(far)
	for i := range 3 {
		st.queue.setControl(ping, uint64(i+1))
		signalled(st.queue)
		if !st.send(newFrame(Raft, [][]byte{{byte(i)}, make([]byte, maxDirectWrite-1)})) || signalled(st.queue) ||
			st.queue.queuedBytes() != 0 {
			t.Fatalf("frame %d waits for the writer", i)
		}
		for _, want := range []Kind{ping, Raft} {
			if k, p, err := readFrame(r, 1<<20); k != want || err != nil || k == Raft && p[0] != byte(i) {
				t.Fatalf("round %d: a frame of kind %d, %v", i, k, err)
			}
		}
	}
	if !st.send(newFrame(Raft, [][]byte{make([]byte, maxDirectWrite+1)})) || !signalled(st.queue) || st.queue.queuedBytes() == 0 {
		t.Error("a large frame was written by its sender")
	}
}

// When the kernel accepts no more data, frames are queued, and the writer's goroutine continues in the middle of one.
func TestSendDoesNotBlockOnFullSocket(t *testing.T) {
	st, far := newTestStream(t)
	const more = 50
	var sent uint32
	send := func() {
		if !st.send(newFrame(Raft, [][]byte{binary.BigEndian.AppendUint32(nil, sent), make([]byte, 10_000)})) {
			t.Fatal("the queue is full")
		}
		sent++
	}
	for !signalled(st.queue) {
		send()
	}
	for range more {
		send()
	}
	done := make(chan struct{})
	ended := make(chan error)
	go func() { ended <- st.writer.run(done) }()
	r := bufio.NewReader(far)
	for want := range sent {
		_, p, err := readFrame(r, 1<<20)
		if err != nil || binary.BigEndian.Uint32(p) != want {
			t.Fatalf("frame %d of %d: %d bytes, %v", want, sent, len(p), err)
		}
	}
	close(done)
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	if w := st.queue.queuedBytes(); w != 0 {
		t.Errorf("%d bytes wait when all is read", w)
	}
}

// It does not matter whether a sender or the writer's goroutine writes.
func TestConcurrentSendersKeepTheirOrder(t *testing.T) {
	st, far := newTestStream(t)
	const senders, frames = 8, 2000
	done := make(chan struct{})
	defer close(done)
	go func() { _ = st.writer.run(done) }()
	var wg sync.WaitGroup
	for s := range senders {
		wg.Go(func() {
			for i := range frames {
				// Every tenth is too large to be written by its sender.
				f := newFrame(Raft, [][]byte{{byte(s)}, binary.BigEndian.AppendUint32(nil, uint32(i)),
					make([]byte, i%10/9*(maxDirectWrite+1))})
				for !st.send(f) {
					time.Sleep(time.Millisecond)
				}
			}
		})
	}
	r := bufio.NewReaderSize(far, 64<<10)
	var next [senders]uint32
	for range senders * frames {
		_, p, err := readFrame(r, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		if s := p[0]; binary.BigEndian.Uint32(p[1:]) != next[s] {
			t.Fatalf("sender %d: frame %d came where %d is next", s, binary.BigEndian.Uint32(p[1:]), next[s])
		} else {
			next[s]++
		}
	}
	wg.Wait()
}

// BenchmarkSend is one small frame on an idle lane until it is read on the other side: written by its sender, and by
// the writer's goroutine.
func BenchmarkSend(b *testing.B) {
	for _, by := range []string{"sender", "writer"} {
		b.Run(by, func(b *testing.B) {
			st, far := newTestStream(b)
			if by == "writer" {
				st.writer.direct.socket = nil
			}
			done := make(chan struct{})
			defer close(done)
			go func() { _ = st.writer.run(done) }()
			r := bufio.NewReader(far)
			b.ReportAllocs()
			for b.Loop() {
				st.send(newFrame(Raft, [][]byte{make([]byte, 100)}))
				if _, _, err := readFrame(r, 1<<20); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
