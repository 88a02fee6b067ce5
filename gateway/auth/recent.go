package auth

import "sync"

// recentSize bounds the memory of a recent set.
const recentSize = 20_000

// recent is a set that forgets an arbitrary member when it is full. It is safe for concurrent use.
type recent[K comparable] struct {
	mu      sync.Mutex
	members map[K]struct{}
}

func (r *recent[K]) has(member K) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, ok := r.members[member]
	return ok
}

func (r *recent[K]) add(member K) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.members == nil {
		r.members = map[K]struct{}{}
	}
	r.members[member] = struct{}{}
	for other := range r.members {
		if len(r.members) <= recentSize {
			return
		}
		if other != member {
			delete(r.members, other)
		}
	}
}
