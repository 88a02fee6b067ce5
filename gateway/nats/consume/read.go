package consume

import (
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/budget"
)

// read reads at least one batch for a principal. It fails with fetch.ErrNoMemory if that is in a large frame, for which the budget
// has no room now. If lent is not nil, the memory for that frame comes from there.
func (c *Consumers) read(of auth.Principal, lent msg.FrameMemory, view msg.View, offset int64, maxBytes int, isolation msg.Isolation) (
	msg.ReadResult, error) {
	frame := &frameMemory{reserved: c.o.Expansion.For(of), lent: lent}
	read, err := view.Read(msg.ReadRequest{Offset: offset, MaxBytes: maxBytes, AtLeastOne: true, Isolation: isolation, Memory: frame})
	if !frame.asked {
		return read, err
	}
	if err != nil || read.Bytes == 0 {
		read.Release()
		frame.reserved.Release()
		if err == nil && frame.denied {
			err = fetch.ErrNoMemory
		}
		return msg.ReadResult{Release: func() {}}, err
	}
	release := read.Release
	read.Release = func() {
		release()
		frame.reserved.Release()
	}
	return read, nil
}

// frameMemory implements msg.FrameMemory for actors, which can't wait.
type frameMemory struct {
	reserved      budget.Reservation
	lent          msg.FrameMemory
	asked, denied bool
}

func (m *frameMemory) ReserveFrame(bytes int) bool {
	if m.asked = true; m.lent != nil {
		m.denied = !m.lent.ReserveFrame(bytes)
	} else {
		m.denied = !m.reserved.GrowAtOnce(bytes)
	}
	return !m.denied
}
