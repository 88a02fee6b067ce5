package brokersim

import "time"

// life is one process of a node, from its start to its end. Everything that the process does goes through do or
// Schedule. So a dead process does nothing any more, and a paused one handles everything in its original order when it
// continues.
type life struct {
	node   *node
	dead   bool
	paused bool
	slept  bool // the process was paused before
	held   []func()
	// runsAt is when the process next gets a processor, or last got one.
	runsAt time.Duration
	// stopping is true from the beginning of a clean stop on.
	stopping bool
	// timersUntil is until when timers outlast the process, so that its goroutines can end. What they ask of the simulation is dropped.
	timersUntil time.Duration
	// atEnd are called when the process ends.
	atEnd []func()
}

// do calls f on the process, now or when it continues.
func (l *life) do(f func()) {
	switch {
	case l.dead:
	case l.paused:
		l.held = append(l.held, f)
	default:
		f()
	}
}

// doRead is do for a function that may have to wait for a closed log.
func (l *life) doRead(f func()) {
	if c := l.node.cluster; c.knobs.idleAfter > 0 {
		l.do(func() { c.coroutines.run(f) })
		return
	}
	l.do(f)
}

// starvedDelay replaces the knob step-delay on a machine that is short of processors.
const starvedDelay = 120 * time.Millisecond

// Schedule implements actors.Dispatcher. The cluster chooses randomly among the steps of all processes. With a delay, a process runs
// in bursts, as under a CPU quota, so that its actors find ticks and messages together.
func (l *life) Schedule(step func()) {
	if in := l.node.cluster.inbox; in != nil {
		in.add(func() { l.schedule(step) })
		return
	}
	l.schedule(step)
}

func (l *life) schedule(step func()) {
	c, run := l.node.cluster, func() { l.do(func() { l.step(step) }) }
	now, delay := c.Now(), c.knobs.stepDelay
	if now < l.node.starvedUntil {
		delay = starvedDelay
	}
	if delay > 0 && l.runsAt < now {
		l.runsAt = now + time.Duration(c.random.Int64N(int64(delay)))
	}
	if l.runsAt > now {
		c.clock.AfterFunc(l.runsAt-now, func() { c.steps.Schedule(run) })
		return
	}
	c.steps.Schedule(run)
}

// step runs one step, and lets the checkers see its results.
func (l *life) step(step func()) {
	c := l.node.cluster
	if c.knobs.idleAfter > 0 || l.node.disk.frozen() {
		c.coroutines.run(step)
	} else {
		step()
	}
	c.look(l.node)
}

// block suspends the step of a reader that waits for a closed log.
func (l *life) block(woken <-chan struct{}) {
	c := l.node.cluster
	reader := c.coroutines.current
	if reader == nil {
		panic("a timer, a link's reader or a checker waits for a closed log; only steps may block")
	}
	c.sometimes(awaitedOpening)
	for len(woken) == 0 {
		c.clock.AfterFunc(time.Millisecond, func() { l.Schedule(func() { c.coroutines.resume(reader) }) })
		c.coroutines.suspend()
	}
}

// Throughput implements actors.Dispatcher.
func (l *life) Throughput() int { return l.node.cluster.knobs.throughput }

// resume continues a paused process.
func (l *life) resume() {
	l.paused, l.slept = false, true
	held := l.held
	l.held = nil
	for _, f := range held {
		l.do(f)
	}
}

// unwindTime is longer than any timeout for which a goroutine of a node waits.
const unwindTime = time.Minute

// end kills the process.
func (l *life) end() {
	l.dead = true
	if l.node != nil && l.node.cluster.inbox != nil { // a group's member has no node
		l.timersUntil = l.node.cluster.Now() + unwindTime
	}
	l.held = nil
	for _, f := range l.atEnd {
		f()
	}
	l.atEnd = nil
}
