package partitions

import (
	"sync/atomic"
	"time"
)

// SetDraining says whether the node is drained or decommissioned. Its leaders then hold their producers for a successor that is behind.
func (h *Host) SetDraining(draining bool) { h.drain.active.Store(draining) }

// drain implements replica.Drain. It is safe for concurrent use.
type drain struct {
	active   atomic.Bool
	released atomic.Value // time.Time
}

func (d *drain) Active() bool              { return d.active.Load() }
func (d *drain) NoteRelease(now time.Time) { d.released.Store(now) }

func (d *drain) Released() time.Time {
	at, _ := d.released.Load().(time.Time)
	return at
}
