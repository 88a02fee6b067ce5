package msg

import "errors"

// Miss is the error of a read or search that needs records from object storage which the node has not loaded. The load continues in the
// background, so the reader keeps its position and tries again. A Miss is an ErrNotReadable, and so a KAFKA_STORAGE_ERROR.
type Miss struct {
	// Failure is why the last load has failed, or nil while one is under way.
	Failure error
	// Unsynced means that the reader waits for the sync of local records instead (State.Acknowledged).
	Unsynced bool
	// Notify wakes a waiter once, when another attempt is worthwhile. That may be before it returns.
	Notify func(Waiter)
}

func (m *Miss) Error() string {
	if m.Unsynced {
		return "acknowledged records are still being synced: try again"
	}
	if m.Failure != nil {
		return "loading records from object storage: " + m.Failure.Error() + "; try again"
	}
	return "the records are still being loaded from object storage: try again"
}

func (m *Miss) Unwrap() error { return ErrNotReadable }

// MissOf returns the Miss in an error's chain, or nil.
func MissOf(err error) *Miss {
	m, _ := errors.AsType[*Miss](err)
	return m
}

// Loading reports whether there is a miss, and its load has not failed.
func (m *Miss) Loading() bool { return m != nil && m.Failure == nil }

// LocalStart returns the first offset that can be read without object storage.
func (s *State) LocalStart() int64 {
	if s.Tier == nil {
		return s.LogStart
	}
	return max(s.LogStart, s.Tier.LocalStart)
}

// SearchAs returns a view whose searches by time use a principal's share of the cache for object storage.
func SearchAs(v View, principal string) View {
	if shared, ok := v.(interface{ SearchAs(string) View }); ok {
		return shared.SearchAs(principal)
	}
	return v
}
