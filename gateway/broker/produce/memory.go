package produce

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/budget"
)

// maxMemoryWait is how long a batch waits for the memory to decompress it. Then its message is rejected with a retriable error. The
// wait must end: later messages for the partition are queued behind it, and may be from an HTTP request that holds that memory.
const maxMemoryWait = 5 * time.Second

// publishers has the share of memory for all entries without a Publisher, and for windows.
var publishers = auth.Principal{Type: "Node", Name: "publishers"}

var errNoMemory = msg.Errorf(kerr.ThrottlingQuotaExceeded,
	"the node's memory for decompressing records is in use (--memory); nothing was appended, try again")

// memory is what the batches of one message, or of one window, expand to.
type memory struct {
	all         *Queues
	publisher   *Publisher // may be nil
	reservation budget.Reservation
	held        int
	// validates means that its user has a slot of Queues.validations, which it gives up while it waits.
	validates bool
	// timedOut means that a wait has failed.
	timedOut bool
}

func (all *Queues) newMemory(p *Publisher) *memory {
	principal := publishers
	if p != nil {
		principal = p.principal
	}
	return &memory{all: all, publisher: p, reservation: all.o.Memory.For(principal)}
}

// takeSlot waits for a slot of Queues.validations, and yieldSlot gives it up.
func (m *memory) takeSlot() {
	if m.publisher != nil {
		m.publisher.validations <- struct{}{}
	}
	m.all.validations <- struct{}{}
	m.validates = true
}

func (m *memory) yieldSlot() {
	m.validates = false
	<-m.all.validations
	if m.publisher != nil {
		<-m.publisher.validations
	}
}

// Reserve implements validate.Memory.
func (m *memory) Reserve(total int) bool {
	if total < m.held {
		m.reservation.Shrink(total)
	} else if total > m.held && !m.reservation.TryGrow(total-m.held) && !m.await(total-m.held) {
		m.timedOut = true
		return false
	}
	m.held = total
	return true
}

// grow implements record.Reserve.
func (m *memory) grow(total int) error {
	if !m.Reserve(max(total, m.held)) {
		return errNoMemory
	}
	return nil
}

func (m *memory) release() { m.Reserve(0) }

func (m *memory) await(more int) bool {
	if m.validates {
		m.yieldSlot()
		defer m.takeSlot()
	}
	late := make(chan struct{})
	timer := m.all.o.Clock.AfterFunc(maxMemoryWait, func() { close(late) })
	defer timer.Stop()
	return m.reservation.Grow(late, more)
}
