package logqueue

import (
	"bytes"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/clock"
)

// Patience is how long a write may take, and a response may wait, before the log counts as stalled.
const Patience = time.Second

// handOver is how long the writer of a line yields to the goroutine that writes it to an idle regular file.
const handOver = 2 * time.Millisecond

// These bound the queued lines of each kind.
const (
	maxOtherBytes = 4 << 20
	maxAuditBytes = 16 << 20
)

var (
	errHung   = errors.New("a write does not return")
	errBehind = errors.New("the log takes lines too slowly")
)

// Queue is an io.Writer that never fails, and that no stalled output blocks. Each write is a line. It is safe for concurrent use.
type Queue struct {
	out io.Writer
	// tryWrite writes as much as it can without blocking, and returns how much that was.
	tryWrite func([]byte) int
	// isFile is set for a regular file.
	isFile bool
	// onHang is called when hung changes.
	onHang func(bool)

	mu           sync.Mutex
	audit, other lane
	// last is the number of the latest queued line, and writing that of the line that is being written, or 0.
	last, writing uint64
	// draining is set while the goroutine runs, which is whenever a line is queued or being written.
	draining bool
	// hung is set while a write takes longer than Patience. behind is set from then, or from when a response has waited in vain, until
	// the queue is empty. No response waits meanwhile.
	hung, behind bool
	// torn means that a failed write has left the beginning of a line.
	torn bool
	// responses are sorted by the lines that they wait for. flushes wait for all lines.
	responses []response
	flushes   []func()
	losses    losses
}

// lane has the queued lines of one kind.
type lane struct {
	lines        []line
	bytes, limit int
	lost         uint64
}

type line struct {
	number uint64
	text   []byte
	// begun means that text is the rest of a line. reports has the losses so far, if the line is their notice.
	begun   bool
	reports *Lost
}

// New creates a queue for out. It needs no closing, since an empty queue has no goroutine.
func New(out io.Writer) *Queue {
	q := &Queue{out: out, tryWrite: nonblockingWrite(out), isFile: isRegularFile(out), onHang: func(bool) {}}
	q.audit.limit, q.other.limit = maxAuditBytes, maxOtherBytes
	return q
}

// Unwrap returns the output, for a caller that asks whether that is a terminal.
func (q *Queue) Unwrap() io.Writer { return q.out }

func (q *Queue) Write(text []byte) (int, error) { return q.add(&q.other, text), nil }

// Audit returns the writer for the lines that no others may displace.
func (q *Queue) Audit() io.Writer { return auditWriter{q} }

type auditWriter struct{ q *Queue }

func (w auditWriter) Write(text []byte) (int, error) { return w.q.add(&w.q.audit, text), nil }

// add writes, queues or drops a line, and returns its length.
func (q *Queue) add(to *lane, text []byte) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	if to.bytes+len(text) > to.limit {
		q.lose(to, errBehind)
		return len(text)
	}
	written := 0
	if !q.draining && !q.torn {
		written = q.tryWrite(text)
	}
	if written == len(text) {
		return len(text)
	}
	wasIdle := !q.draining
	q.push(to, line{text: bytes.Clone(text[written:]), begun: written > 0})
	if wasIdle && q.isFile {
		q.awaitDrained(handOver)
	}
	return len(text)
}

// push queues a line. The caller holds mu.
func (q *Queue) push(to *lane, l line) {
	q.last++
	l.number = q.last
	to.lines, to.bytes = append(to.lines, l), to.bytes+len(l.text)
	if !q.draining {
		q.draining = true
		go q.drain()
	}
}

// drain writes lines until none is left.
func (q *Queue) drain() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for from := q.nextLane(); len(from.lines) > 0; from = q.nextLane() {
		l := from.lines[0]
		from.lines[0] = line{}
		from.lines, from.bytes = from.lines[1:], from.bytes-len(l.text)
		switch err := q.write(l); {
		case l.reports != nil:
			q.finishNotice(*l.reports, err)
		case err != nil:
			q.lose(from, err)
		}
		q.releaseResponses(l.number)
	}
	q.audit.lines, q.other.lines = nil, nil
	q.draining, q.behind = false, false
	q.releaseFlushes()
}

// nextLane keeps the order of the lines, except that audit lines come first in a log that is behind, which may never catch up.
func (q *Queue) nextLane() *lane {
	audit, other := q.audit.lines, q.other.lines
	if len(audit) > 0 && (len(other) == 0 || audit[0].number < other[0].number || q.behind && !other[0].begun) {
		return &q.audit
	}
	return &q.other
}

// write writes a line, and releases mu meanwhile. One write for each line keeps it apart from those of other writers to the same pipe.
func (q *Queue) write(l line) error {
	text := l.text
	if q.torn {
		text = append([]byte{'\n'}, text...)
	}
	q.writing = l.number
	q.mu.Unlock()
	watch := clock.System().AfterFunc(Patience, func() { q.noteHang(l.number) })
	n, err := q.out.Write(text)
	watch.Stop()
	q.mu.Lock()
	q.writing = 0
	if q.hung {
		q.hung = false
		q.onHang(false)
	}
	if n > 0 {
		q.torn = err != nil && text[n-1] != '\n'
	} else if l.begun {
		q.torn = true
	}
	return err
}

// noteHang ends all waiting if a line is still being written.
func (q *Queue) noteHang(number uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.writing == number {
		q.hung, q.behind = true, true
		q.onHang(true)
		q.releaseResponses(q.last)
		q.releaseFlushes()
	}
}

// Err returns why the log does not work: it is stalled, or has lost lines and not yet taken the notice of that. A nil Queue works.
func (q *Queue) Err() error {
	if q == nil {
		return nil
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case q.hung:
		return errHung
	case q.behind:
		return errBehind
	}
	return q.losses.cause
}
