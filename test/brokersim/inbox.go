package brokersim

import "sync"

// inbox lets the nodes have goroutines beside that of the simulation, as a clean stop and HTTP handlers need.
//
// The product is safe for concurrent use, but the simulation is not. So whatever a node asks of the simulation (a step, a frame for a
// link, a reply) waits here, whichever goroutine asks, and runs in its order before the next step. No virtual time passes meanwhile. Such
// a run does not replay exactly, like one with guests.
type inbox struct {
	// wake tells a simulation that waits for time to pass that there is work.
	wake func()

	mu      sync.Mutex
	waiting []func()
}

// add has the simulation's goroutine call f. Without an inbox the caller is that goroutine, so f is called at once.
func (in *inbox) add(f func()) {
	if in == nil {
		f()
		return
	}
	in.mu.Lock()
	in.waiting = append(in.waiting, f)
	in.mu.Unlock()
	in.wake()
}

// drain calls the functions that wait, and reports whether there were any.
func (in *inbox) drain() bool {
	if in == nil {
		return false
	}
	in.mu.Lock()
	waiting := in.waiting
	in.waiting = nil
	in.mu.Unlock()
	for _, f := range waiting {
		f()
	}
	return len(waiting) > 0
}
