package consume

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/client"
)

const (
	// promptly is how long printed records may be buffered, so that a stream is not written record by record.
	promptly = 5 * time.Millisecond
	// atomicWrite is Linux's PIPE_BUF, up to which the writes of processes that share a pipe are not interleaved.
	atomicWrite = 4096
	// bulkWrite is the size of the writes of a consumer without a group, which shares its output with no other member.
	bulkWrite = 64 << 10
)

// prompt buffers printed records for a short time. Each write has whole records, and only a single record makes it longer than size.
// It is the clientinternal.Output of a group member, which therefore commits no record that is still buffered, or still in a pipe.
type prompt struct {
	size int
	// pipe returns how many bytes wait in the output for its reader, and whether that has gone. It does not block.
	pipe func() (unread int64, closed bool)
	// count is how many records come, or 0 if that is open. A reader that has taken them all need not wait for the end of the output.
	count int64
	// notes is for noteIdleReader.
	notes io.Writer
	// failed ends with the error of the first write that fails. Nothing is written after that.
	failed context.Context
	fail   context.CancelCauseFunc

	mu     sync.Mutex // held during a write, which may block for any time
	out    io.Writer
	buffer bytes.Buffer
	w      *bufio.Writer // fills buffer
	due    bool          // a flush is scheduled

	ledger sync.Mutex // guards the fields below, and is never held during a write
	// printed and written count bytes. pending has the records that the reader may not have taken yet.
	printed, written int64
	records          int64
	pending          []place
}

// place is where a record is in its topic, and where it ends in the output.
type place struct {
	partition   int32
	offset, end int64
}

// noPipe is prompt.pipe for an output that has taken all that was written.
func noPipe() (unread int64, closed bool) { return 0, false }

func newPrompt(out io.Writer, size int) *prompt {
	p := &prompt{out: out, size: size, pipe: noPipe}
	p.w = bufio.NewWriter(&p.buffer)
	p.failed, p.fail = context.WithCancelCause(context.Background())
	return p
}

// write prints m in a format. It returns the first error of all writes so far.
func (p *prompt) write(m *client.Message, f recordFormat) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	earlier := p.buffer.Len()
	f(p.w, m)
	_ = p.w.Flush() // a bytes.Buffer does not fail
	p.ledger.Lock()
	p.records++
	p.printed += int64(p.buffer.Len() - earlier)
	p.pending = append(p.pending, place{m.Partition, m.Offset, p.printed})
	p.ledger.Unlock()
	if p.buffer.Len() > p.size {
		p.send(earlier)
	}
	if p.buffer.Len() >= p.size {
		p.send(p.buffer.Len())
	} else if !p.due {
		p.due = true
		time.AfterFunc(promptly, func() { _ = p.Flush() }) // failed keeps the error
	}
	return context.Cause(p.failed)
}

// Flush writes the buffered records. It returns the first error of all writes so far.
func (p *prompt) Flush() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.due = false
	p.send(p.buffer.Len())
	return context.Cause(p.failed)
}

// send writes the first n bytes of the buffer. The caller holds mu.
func (p *prompt) send(n int) {
	if n == 0 || p.failed.Err() != nil {
		return
	}
	if _, err := p.out.Write(p.buffer.Next(n)); err != nil {
		p.fail(err)
		return
	}
	p.ledger.Lock()
	defer p.ledger.Unlock()
	p.written += int64(n)
	p.settle()
}

// settle forgets the records that the reader has taken, and returns how many bytes it has taken. What other writers have put into the pipe
// only lowers that. A reader that leaves early, as head does, may have dropped what it has read. The caller holds ledger.
func (p *prompt) settle() (taken int64) {
	unread, closed := p.pipe()
	taken = p.written - unread
	if closed && (p.count == 0 || p.records < p.count || taken < p.printed) {
		p.fail(syscall.EPIPE)
	}
	n, _ := slices.BinarySearchFunc(p.pending, taken+1, func(at place, end int64) int { return cmp.Compare(at.end, end) })
	p.pending = slices.Delete(p.pending, 0, n)
	return taken
}

// Await waits until the reader has taken the records that were printed so far, or the output has failed.
func (p *prompt) Await(ctx context.Context) error {
	p.ledger.Lock()
	end := p.printed
	p.ledger.Unlock()
	for wait := time.Millisecond; ; wait = min(2*wait, 10*promptly) {
		p.ledger.Lock()
		taken := p.settle()
		p.ledger.Unlock()
		if taken >= end || p.failed.Err() != nil {
			return nil
		}
		if !clock.Sleep(ctx, clock.System(), wait) {
			return ctx.Err()
		}
	}
}

// noteIdleReader says why the command does not exit, unless the timer is stopped before, or the reader has taken anything.
func (p *prompt) noteIdleReader(after time.Duration) *time.Timer {
	return time.AfterFunc(after, func() {
		p.ledger.Lock()
		isIdle := p.written > 0 && p.settle() <= 0
		p.ledger.Unlock()
		if isIdle {
			fmt.Fprintln(p.notes, "waiting until the output is read, since --group commits records only then: a program must read it "+
				"before it waits for this command")
		}
	})
}

// Limit returns the first offset of a partition that is printed and not taken. After a failure it allows no commit at all, as a closed
// pipe may have swallowed what was written last.
func (p *prompt) Limit(tp client.TopicPartition) int64 {
	p.ledger.Lock()
	defer p.ledger.Unlock()
	p.settle()
	if p.failed.Err() != nil {
		return math.MinInt64
	}
	first := int64(math.MaxInt64)
	for _, at := range p.pending {
		if at.partition == tp.Partition {
			first = min(first, at.offset)
		}
	}
	return first
}
