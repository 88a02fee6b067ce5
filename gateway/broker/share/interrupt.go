package share

import (
	"maps"
	"slices"
	"sync"
)

// takings has the Takes that are under way on a node, by group and member, and then by turn.
type takings struct {
	mu  sync.Mutex
	all map[[2]string]map[uint64]*taking
}

func (w Worker) key() [2]string { return [2]string{w.Group, w.request().Member} }

func (ts *takings) add(t *taking) {
	key := t.q.key()
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if ts.all == nil {
		ts.all = map[[2]string]map[uint64]*taking{}
	}
	if ts.all[key] == nil {
		ts.all[key] = map[uint64]*taking{}
	}
	ts.all[key][t.turn] = t
}

func (ts *takings) remove(t *taking) {
	key := t.q.key()
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if delete(ts.all[key], t.turn); len(ts.all[key]) == 0 {
		delete(ts.all, key)
	}
}

// Interrupt ends the waits of a worker's Takes on this node. They still return what the leaders have acquired for them by then, so
// once they are done the worker knows all that it holds.
func (s *Shares) Interrupt(w Worker) error {
	if err := s.check(w); err != nil {
		return err
	}
	s.takings.mu.Lock()
	own := maps.Clone(s.takings.all[w.key()])
	s.takings.mu.Unlock()
	for _, turn := range slices.Sorted(maps.Keys(own)) {
		own[turn].step(own[turn].interrupt)
	}
	return nil
}

// endTakes fails all Takes after Close. What their leaders still hand out is returned.
func (s *Shares) endTakes() {
	all := map[uint64]*taking{}
	s.takings.mu.Lock()
	for _, own := range s.takings.all {
		maps.Copy(all, own)
	}
	s.takings.mu.Unlock()
	for _, turn := range slices.Sorted(maps.Keys(all)) {
		all[turn].step(func() {})
	}
}

func (t *taking) interrupt() {
	if !t.finished && !t.interrupted {
		t.interrupted, t.served, t.deadline = true, true, t.o.Clock.Now()
		t.cancelLegs()
	}
}
