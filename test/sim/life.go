package sim

// life is one process of a node, from its start to its end. Everything that the process does goes through do or
// Schedule. So a dead process does nothing any more, and a paused one handles everything in its original order when it
// continues.
type life struct {
	node   *node
	dead   bool
	paused bool
	slept  bool // the process was paused before
	held   []func()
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

// Schedule implements actors.Dispatcher. The cluster chooses randomly among the steps of all processes.
func (l *life) Schedule(step func()) {
	l.node.cluster.steps.Schedule(func() { l.do(func() { l.step(step) }) })
}

// step runs one step, and lets the checkers see its results.
func (l *life) step(step func()) {
	l.node.disk.run(step)
	l.node.cluster.look(l.node)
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

// end kills the process.
func (l *life) end() {
	l.dead = true
	l.held = nil
}
