package consume

import (
	"bufio"
	"io"
	"sync"
	"time"
)

// promptly is how long printed records may be buffered, so that a stream is not written record by record.
const promptly = 5 * time.Millisecond

// prompt is a buffered writer that flushes itself after a short time.
type prompt struct {
	mu  sync.Mutex
	w   *bufio.Writer
	due bool // a flush is scheduled
}

func newPrompt(w io.Writer) *prompt { return &prompt{w: bufio.NewWriter(w)} }

// write calls f with the buffered writer. It returns the first error of all writes so far.
func (p *prompt) write(f func(*bufio.Writer)) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	f(p.w)
	if !p.due {
		p.due = true
		time.AfterFunc(promptly, func() {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.due = false
			// The writer keeps its error and returns it from the next write.
			_ = p.w.Flush()
		})
	}
	_, err := p.w.Write(nil)
	return err
}

// Flush writes the buffered data.
func (p *prompt) Flush() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.w.Flush()
}
