package consume

import (
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/budget"
)

// largeFrameView is a partition whose records are in a frame of 100 MiB.
type largeFrameView struct{ msg.View }

func (largeFrameView) Read(req msg.ReadRequest) (msg.ReadResult, error) {
	read := msg.ReadResult{Release: func() {}}
	if req.Memory.ReserveFrame(100 << 20) {
		read.Bytes = 100
	}
	return read, nil
}

func TestLargeFramesBeyondTheBudgetAreReadOneAtATime(t *testing.T) {
	c := &Consumers{o: Options{Expansion: budget.New(64 << 20)}}
	read := func() (msg.ReadResult, error) {
		return c.read(auth.User("ann"), nil, largeFrameView{}, 0, 1000, msg.ReadCommitted)
	}
	first, err := read()
	if _, second := read(); err != nil || second != errNoMemory {
		t.Fatalf("got %v and %v, want no error and %v", err, second, errNoMemory)
	}
	if first.Release(); c.o.Expansion.InUse() != 0 {
		t.Errorf("got %d bytes in use after the release, want 0", c.o.Expansion.InUse())
	}
}

func TestLargeFrameIsReadWithLentMemoryWhileItsLenderHasTheOverdraft(t *testing.T) {
	c := &Consumers{o: Options{Expansion: budget.New(64 << 20)}}
	lent := &frameMemory{reserved: c.o.Expansion.For(auth.User("ann"))}
	lent.reserved.Grow(nil, 100<<20)
	if read, err := c.read(auth.User("ann"), lent, largeFrameView{}, 0, 1000, msg.ReadCommitted); err != nil || read.Bytes == 0 {
		t.Errorf("got %d bytes and %v, want the records", read.Bytes, err)
	}
}
