package actors

import (
	"runtime"
	"sync/atomic"

	"github.com/troupe/troupe/actors/clock"
)

// defaultThroughput is the number of messages that an actor handles in one step before other actors get their turn.
const defaultThroughput = 256

// Dispatcher schedules the steps of actors. Schedule must return before the step is run.
type Dispatcher interface {
	Schedule(step func())
	// Throughput is the maximum number of messages per step, at least 1.
	Throughput() int
}

// Goroutines returns the dispatcher for production, which runs steps on goroutines. A few goroutines are kept to run
// further steps. A new goroutine would have to grow its stack, by copying it, in every step, which takes a tenth of the
// time of a node whose messages arrive one by one.
//
// Only some steps run at the same time, and the others wait for their turn. When thousands of partitions elect their
// leaders, all other goroutines would otherwise wait behind their steps: those that answer the pings of other nodes, for
// example. The links would break, which causes more elections. While steps block, others may run in their place
// (dispatcher_limit.go).
func Goroutines() Dispatcher { return sharedGoroutines }

// sharedGoroutines is shared by all systems of the process, so that few goroutines are kept.
var sharedGoroutines = newGoroutines(max(32, 4*runtime.GOMAXPROCS(0)))

type goroutines struct {
	// steps passes steps to the idle goroutines.
	steps chan func()
	// idle holds one token per idle goroutine.
	idle chan struct{}
	// waiting holds the steps that wait for their turn, and starting the first steps that starts has admitted.
	waiting, starting *stepQueue
	turns             atomic.Uint64 // taken by steps that had to wait
	starts            stepGate
	// bulk and large admit the steps for work of these weights, and light those for other work of clients while too many steps wait.
	bulk, large, light stepGate
	stepLimit
}

// startingTurn: while others wait, every so many turns is one of an actor that starts. Partitions open their logs in their first
// step. When thousands are created, the cluster's metadata and the partitions that are in use would otherwise wait for all of
// them, and their leaders would lose their leases.
const startingTurn = 32

func newGoroutines(together int) *goroutines {
	g := &goroutines{steps: make(chan func()), idle: make(chan struct{}, 32), waiting: newStepQueue(), starting: newStepQueue()}
	start := func(step func()) { g.schedule(step, g.starting) }
	g.starts = stepGate{together: startsTogether, stalled: startsStalled, clock: clock.System(), schedule: start}
	for _, gate := range []*stepGate{&g.bulk, &g.large, &g.light} {
		*gate = stepGate{together: deferredTogether(), stalled: deferredStalled, clock: clock.System(), schedule: g.Schedule,
			follow: g.waiting.add}
	}
	g.large.together = largeTogether()
	g.init(together)
	return g
}

func (g *goroutines) Schedule(step func()) { g.schedule(step, g.waiting) }

// ScheduleStart schedules the first step of an actor that starts in bulk.
func (g *goroutines) ScheduleStart(step func()) { g.starts.add(step) }

func (g *goroutines) schedule(step func(), queue *stepQueue) {
	if g.begin() {
		g.start(step)
		return
	}
	queue.add(step)
	g.scheduleCheck()
	g.end()
}

// start runs a step that begin has counted.
func (g *goroutines) start(step func()) {
	select {
	case g.steps <- step:
	default:
		go g.run(step)
	}
}

// end takes back what begin has counted. The last caller finds the steps that wait, so none is forgotten.
func (g *goroutines) end() {
	if !g.release() {
		return
	}
	if step := g.takeWaiting(); step != nil {
		g.begin()
		g.start(step)
	}
}

// takeWaiting returns the step whose turn it is, or nil if none waits.
func (g *goroutines) takeWaiting() func() {
	first, second := g.waiting, g.starting
	if second.len() > 0 && g.turns.Add(1)%startingTurn == 0 {
		first, second = second, first
	}
	if step := first.take(); step != nil {
		return step
	}
	return second.take()
}

// next returns the step that a goroutine runs after another one, or nil if it has to end.
func (g *goroutines) next() func() {
	if g.exceeded() {
		return nil
	}
	return g.takeWaiting()
}

// queued returns how many steps wait for their turn.
func (g *goroutines) queued() int { return g.waiting.len() + g.starting.len() }

// run runs a step and those that wait for their turn. Then it waits for further ones, unless enough other goroutines are
// idle.
func (g *goroutines) run(step func()) {
	for {
		step()
		g.ended.Add(1)
		if next := g.next(); next != nil {
			step = next
			// Go would let this goroutine run for 10 ms, and then each of the others that run steps. Those that answer the pings of
			// other nodes would wait for all of them, several times for each ping.
			runtime.Gosched()
			continue
		}
		g.end()
		select {
		case g.idle <- struct{}{}:
		default:
			return
		}
		step = <-g.steps
		<-g.idle
	}
}

func (*goroutines) Throughput() int { return defaultThroughput }
