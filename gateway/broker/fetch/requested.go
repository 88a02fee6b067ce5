package fetch

import (
	"maps"
	"sync"
	"sync/atomic"

	"github.com/troupe/troupe/actors/msg"
)

// requested remembers which offsets consumers have requested from this node's replicas. With that, a group's coordinator tells records that
// were deleted between their fetch and their commit from those that a group has missed.
type requested struct {
	mu   sync.RWMutex
	logs map[msg.TopicPartition]*requestedOffsets
	// kept is how many logs were left when those without a replica were last removed.
	kept int
}

// requestedOffsets has the fields of msg.Fetches.
type requestedOffsets struct{ highest, missedTo atomic.Int64 }

// NoteRequest takes note that a consumer wants to read a replica from an offset on.
func (r *Reader) NoteRequest(id msg.TopicPartition, offset int64, state *msg.State) {
	if offset < 0 || offset > state.HighWatermark {
		return
	}
	l := r.requested.find(id)
	if l == nil {
		l = r.requested.add(id, r.o.Directory)
	}
	if offset < state.LogStart {
		raise(&l.missedTo, offset+1)
	} else {
		raise(&l.highest, offset)
	}
}

// Fetches returns what NoteRequest was told about a log.
func (r *Reader) Fetches(id msg.TopicPartition) msg.Fetches {
	if l := r.requested.find(id); l != nil {
		return msg.Fetches{Highest: l.highest.Load(), MissedTo: l.missedTo.Load()}
	}
	return msg.Fetches{}
}

func (r *requested) find(id msg.TopicPartition) *requestedOffsets {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.logs[id]
}

func (r *requested) add(id msg.TopicPartition, directory msg.Directory) *requestedOffsets {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.logs) > 2*r.kept {
		maps.DeleteFunc(r.logs, func(id msg.TopicPartition, _ *requestedOffsets) bool {
			_, hosted := directory.Partition(id)
			return !hosted
		})
		r.kept = len(r.logs)
	}
	if r.logs[id] == nil {
		r.logs[id] = &requestedOffsets{}
	}
	return r.logs[id]
}

func raise(v *atomic.Int64, to int64) {
	for old := v.Load(); old < to && !v.CompareAndSwap(old, to); old = v.Load() {
	}
}
