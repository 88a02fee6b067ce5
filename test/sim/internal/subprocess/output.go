package subprocess

import (
	"bytes"
	"fmt"
	"os"
	"sync"
	"syscall"

	"github.com/troupe/troupe/actors/lazyregexp"
)

// output is a pseudo-terminal, whose lines go to a function.
type output struct {
	master, terminal *os.File
	receive          func(line string)

	mu      sync.Mutex
	partial []byte
}

const (
	// maxLine is the length at which a line is split.
	maxLine = 1 << 20
	// maxReads takes in more than a terminal buffers, and ends although a process prints without a pause.
	maxReads = 256
)

var decoration = lazyregexp.New(`\x1b\[[0-9;?]*[a-zA-Z]|\r`)

func openOutput(receive func(string)) (*output, error) {
	master, terminal, err := openTerminal()
	if err != nil {
		return nil, fmt.Errorf("opening a pseudo-terminal for the application's output: %w", err)
	}
	o := &output{master: master, terminal: terminal, receive: receive}
	go func() {
		for raw, err := master.SyscallConn(); err == nil; {
			err = raw.Read(o.read)
		}
	}()
	return o, nil
}

func openTerminal() (master, terminal *os.File, err error) {
	if master, err = os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY|syscall.O_NONBLOCK, 0); err != nil {
		return nil, nil, err
	}
	name, fd := "", 0
	control(master, func(fd uintptr) { name, err = unlockTerminal(int(fd)) })
	if err == nil {
		fd, err = syscall.Open(name, syscall.O_RDWR|syscall.O_NOCTTY|syscall.O_CLOEXEC, 0) // os.OpenFile would make it non-blocking
	}
	if err != nil {
		master.Close()
		return nil, nil, err
	}
	return master, os.NewFile(uintptr(fd), name), nil
}

// control calls use with a file's descriptor, unless it is closed.
func control(f *os.File, use func(fd uintptr)) {
	if raw, err := f.SyscallConn(); err == nil {
		_ = raw.Control(use)
	}
}

// read passes on the lines that have been written, and reports whether there may be more.
func (o *output) read(fd uintptr) (more bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	var buffer [4096]byte
	for range maxReads {
		n, err := syscall.Read(int(fd), buffer[:])
		if err == syscall.EINTR {
			continue
		}
		if n <= 0 {
			return false
		}
		for piece := range bytes.Lines(buffer[:n]) {
			text, ends := bytes.CutSuffix(piece, []byte("\n"))
			o.partial = append(o.partial, text...)
			if ends || len(o.partial) >= maxLine {
				o.receive(string(decoration.ReplaceAll(o.partial, nil)))
				o.partial = o.partial[:0]
			}
		}
	}
	return true
}

func (o *output) drain() { control(o.master, func(fd uintptr) { o.read(fd) }) }

// close drops an incomplete line, whose last number may lack digits.
func (o *output) close() {
	o.drain()
	o.master.Close()
	o.terminal.Close()
}

// Drain returns when Options.Stdout has received all lines that were printed before the call.
func (t *Tree) Drain() { t.stdout.drain() }

// HoldOutput blocks all writes to standard output until release is called. Holds may overlap.
func (t *Tree) HoldOutput() (release func()) {
	t.addHolds(1)
	return func() { t.addHolds(-1) }
}

func (t *Tree) addHolds(n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.holds += n
	// Where a terminal can't be stopped, as in some sandboxes, writes are just not slow.
	control(t.stdout.terminal, func(fd uintptr) { _ = stopTerminal(int(fd), t.holds > 0) })
}
