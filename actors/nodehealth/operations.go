package nodehealth

import (
	"math/bits"
	"sync/atomic"

	"github.com/troupe/troupe/actors/msg"
)

// Operations counts the disk operations in progress. It reads no clock: that keeps it cheap, and a process that was paused does not
// blame its disk. Begin and End are safe for concurrent use.
//
// Operations belong to one of two generations. Each check begins a new one, unless the one before has yet to end.
type Operations struct {
	generation atomic.Uint32
	pending    [2]atomic.Int64

	// outlasted is how many checks the older generation has outlasted.
	outlasted int
	// stalls has a bit for each of the last checks, which is set if it found an operation that had outlasted stallChecks.
	stalls uint32
}

const (
	stallChecks    = int(msg.DiskStall / checkInterval)
	slowStalls     = int(msg.SlowStalling / checkInterval)
	strainedStalls = int(msg.StrainedStalling / checkInterval)
)

// Begin counts an operation until End is called with the result.
func (o *Operations) Begin() (generation uint32) {
	generation = o.generation.Load()
	o.pending[generation].Add(1)
	return generation
}

// End ends an operation.
func (o *Operations) End(generation uint32) { o.pending[generation].Add(-1) }

// check is called every checkInterval. It returns how many of the last 32 checks have found a stalled operation.
func (o *Operations) check() int {
	o.outlasted++
	if older := 1 - o.generation.Load(); o.pending[older].Load() == 0 {
		o.generation.Store(older)
		o.outlasted = 0
	}
	o.stalls <<= 1
	if o.outlasted >= stallChecks {
		o.stalls |= 1
	}
	return bits.OnesCount32(o.stalls)
}
