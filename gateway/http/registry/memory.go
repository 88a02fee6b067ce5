package registry

import (
	"context"
	"net/http"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/schema"
)

// reserveStep is the least that a Memory adds to its reservation, so that small charges don't lock the budget.
const reserveStep = 32 << 10

// Memory is a meter whose charges are reserved in the request's reservation. A charge can wait for the budget, so none is made while
// holding anything that other requests wait for.
type Memory struct {
	schema.Meter
	reservation *budget.Reservation
	reserved    int
	// waited is the time spent waiting for the budget.
	waited time.Duration
}

// NewMemory returns an empty Memory for the request of ctx. ShrinkTo(0) returns what it has reserved.
func NewMemory(ctx context.Context) *Memory {
	m := &Memory{reservation: budget.FromContext(ctx)}
	m.Reserve = func(more int) error {
		missing := m.Peak() + more - m.reserved
		if missing <= 0 {
			return nil
		}
		missing = max(missing, reserveStep)
		if !m.reservation.TryGrow(missing) {
			began := clock.System().Now()
			granted := m.reservation.Grow(ctx.Done(), missing)
			if m.waited += clock.System().Now().Sub(began); !granted {
				return fail(http.StatusServiceUnavailable, "the request ended while it waited for memory: %v", ctx.Err())
			}
		}
		m.reserved += missing
		return nil
	}
	return m
}

// ShrinkTo lowers the count to at most used, and returns the rest to the budget.
func (m *Memory) ShrinkTo(used int) {
	m.Reset(min(used, m.Used()))
	if extra := m.reserved - m.Used(); extra > 0 {
		m.reservation.Correct(-extra)
		m.reserved -= extra
	}
}
