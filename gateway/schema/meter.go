package schema

import "fmt"

// maxMemory is the most that a Meter counts at a time, in bytes: the schemas that a request has parsed, and its comparison or its
// conversion of a value.
const maxMemory = 350 << 20

// ErrTooExpensive is returned for a schema, a comparison or a value that would exceed maxMemory.
var ErrTooExpensive = fmt.Errorf("it would take more than %d MiB of memory, the limit of one request; use a smaller schema or value",
	maxMemory>>20)

// Meter counts the memory of one piece of work, which charges an estimate before it allocates. Estimates cover the memory in use at
// the worst moment. With garbage, a step allocates up to GarbageFactor times as much.
//
// The zero Meter enforces maxMemory and reserves nothing. A Meter is not safe for concurrent use.
type Meter struct {
	// Reserve is called with the bytes by which the count is about to exceed its highest value so far. It may wait.
	Reserve func(more int) error

	used, peak int
}

// GarbageFactor is the highest ratio between what a step allocates and what it charges. Fuzz targets check it.
const GarbageFactor = 6

// Charge counts n more bytes. After an error, the count is unchanged and the work must end.
func (m *Meter) Charge(n int) error {
	if n > maxMemory-m.used {
		return ErrTooExpensive
	}
	if more := m.used + n - m.peak; more > 0 {
		if m.Reserve != nil {
			if err := m.Reserve(more); err != nil {
				return err
			}
		}
		m.peak += more
	}
	m.used += n
	return nil
}

// Used returns the count.
func (m *Meter) Used() int { return m.used }

// Peak returns the highest count so far.
func (m *Meter) Peak() int { return m.peak }

// Release counts n fewer bytes, as they are garbage now.
func (m *Meter) Release(n int) { m.used -= n }

// ReleaseTo returns to an earlier result of Used.
func (m *Meter) ReleaseTo(used int) { m.used = used }

// Reset is ReleaseTo that also lowers the peak, so that Reserve is called again for what follows.
func (m *Meter) Reset(used int) { m.used, m.peak = used, used }
