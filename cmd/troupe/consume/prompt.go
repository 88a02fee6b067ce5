package consume

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"math"
	"sync"
	"time"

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
// It is the clientinternal.Output of a group member, which therefore commits no record that is still buffered.
type prompt struct {
	size int
	// failed ends with the error of the first write that fails. Nothing is written after that.
	failed context.Context
	fail   context.CancelCauseFunc

	mu     sync.Mutex // held during a write, which may block for any time
	out    io.Writer
	buffer bytes.Buffer
	w      *bufio.Writer // fills buffer
	due    bool          // a flush is scheduled

	ledger    sync.Mutex // guards the fields below, and is never held during a write
	unwritten []place
	written   chan struct{} // closed when unwritten is emptied; nil while nobody waits for that
}

// place is where a record is in its topic.
type place struct {
	partition int32
	offset    int64
}

func newPrompt(out io.Writer, size int) *prompt {
	p := &prompt{out: out, size: size}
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
	if p.buffer.Len() > p.size {
		p.send(earlier)
	}
	p.ledger.Lock()
	p.unwritten = append(p.unwritten, place{m.Partition, m.Offset})
	p.ledger.Unlock()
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

// send writes the first n bytes of the buffer, which are the records in unwritten. The caller holds mu.
func (p *prompt) send(n int) {
	if n > 0 && p.failed.Err() == nil {
		if _, err := p.out.Write(p.buffer.Next(n)); err != nil {
			p.fail(err)
		}
	}
	p.ledger.Lock()
	defer p.ledger.Unlock()
	p.unwritten = p.unwritten[:0]
	if p.written != nil {
		close(p.written)
		p.written = nil
	}
}

// Await waits until the records that were printed so far are written, or have failed.
func (p *prompt) Await(ctx context.Context) error {
	p.ledger.Lock()
	if len(p.unwritten) == 0 {
		p.ledger.Unlock()
		return nil
	}
	if p.written == nil {
		p.written = make(chan struct{})
	}
	written := p.written
	p.ledger.Unlock()
	select {
	case <-written:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Limit returns the first offset of a partition that is printed and not written. After a failure it allows no commit at all, as a closed
// pipe may have swallowed what was written last.
func (p *prompt) Limit(tp client.TopicPartition) int64 {
	p.ledger.Lock()
	defer p.ledger.Unlock()
	if p.failed.Err() != nil {
		return math.MinInt64
	}
	first := int64(math.MaxInt64)
	for _, at := range p.unwritten {
		if at.partition == tp.Partition {
			first = min(first, at.offset)
		}
	}
	return first
}
