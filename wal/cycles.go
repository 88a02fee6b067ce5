package wal

import "time"

// cycleRunner runs cycles of type C one after the other, as long as there is work: on a goroutine of its own, or when a Driver
// says so.
type cycleRunner[C any] struct {
	take func(*C) bool // moves the work that waits into a cycle, and reports whether there is any
	run  func(*C)
	// woken runs before the first cycle after a pause, unless there is a driver.
	woken func()

	wake       chan struct{}
	quit, done chan struct{}

	driver  Driver
	takes   func(*C) time.Duration // asks the driver
	current *C
}

func startCycles[C any](d Driver, take func(*C) bool, run func(*C), woken func(), takes func(*C) time.Duration) *cycleRunner[C] {
	r := &cycleRunner[C]{take: take, run: run, woken: woken, driver: d, takes: takes}
	if d == nil {
		r.wake, r.quit, r.done = make(chan struct{}, 1), make(chan struct{}), make(chan struct{})
		go r.loop()
	}
	return r
}

func (r *cycleRunner[C]) loop() {
	defer close(r.done)
	var c C
	for last := false; !last; {
		select {
		case <-r.wake:
			r.woken()
		case <-r.quit:
			last = true
		}
		for r.take(&c) {
			r.run(&c)
		}
	}
}

// trigger starts a cycle, unless one is in progress. That one is followed by another.
func (r *cycleRunner[C]) trigger() {
	if r.driver == nil {
		select {
		case r.wake <- struct{}{}:
		default:
		}
		return
	}
	c := new(C)
	if r.current != nil || !r.take(c) {
		return
	}
	r.current = c
	r.driver.After(r.takes(c), func() {
		if r.current == c {
			r.finish()
		}
	})
}

// finish completes the cycle that waits for the driver, and starts the next one. It reports whether there was one.
func (r *cycleRunner[C]) finish() bool {
	c := r.current
	if c == nil {
		return false
	}
	r.current = nil
	r.run(c)
	r.trigger()
	return true
}

// stop completes the work that waits, and ends the goroutine.
func (r *cycleRunner[C]) stop() {
	if r.driver == nil {
		close(r.quit)
		<-r.done
	}
	for r.finish() {
	}
}
