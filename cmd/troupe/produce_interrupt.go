package main

import (
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"time"
)

// interruptDelay is how long an interrupt may arrive after the end of the input that it has caused.
const interruptDelay = 100 * time.Millisecond

var errInterrupted = &exitError{code: exitInterrupted, err: errors.New("interrupted")}

// untilInterrupt returns a context that ends with Ctrl-C. A second one ends the process.
func untilInterrupt(ctx context.Context) (context.Context, context.CancelFunc) {
	if signal.Ignored(os.Interrupt) { // as in a script's background job
		return context.WithCancel(ctx)
	}
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt)
	context.AfterFunc(ctx, stop)
	return ctx, stop
}

// interruptible reads until its context ends, also if the input blocks.
type interruptible struct {
	ctx    context.Context
	in     io.Reader
	buffer []byte // a read that is abandoned still writes to it
	inLine bool   // the last byte was no line feed
}

func (r *interruptible) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	if len(r.buffer) < len(p) {
		r.buffer = make([]byte, len(p))
	}
	var n int
	done := make(chan error, 1)
	go func() {
		var err error
		n, err = r.in.Read(r.buffer[:len(p)])
		done <- err
	}()
	select {
	case <-r.ctx.Done():
		return 0, r.ctx.Err()
	case err := <-done:
		if n > 0 {
			r.inLine = r.buffer[n-1] != '\n'
		}
		if _, isFile := r.in.(*os.File); isFile && err == io.EOF && r.inLine {
			time.Sleep(interruptDelay) // Ctrl-C also ends the writer of a pipe, and half of its line must not become a record
		}
		return copy(p, r.buffer[:n]), err
	}
}
