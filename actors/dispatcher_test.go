package actors

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// It holds however many steps there are at once, and few goroutines are kept afterwards.
func TestGoroutinesRunEveryStep(t *testing.T) {
	g := newGoroutines(64)
	before := runtime.NumGoroutine()
	var wg sync.WaitGroup
	for range 100 {
		var together sync.WaitGroup
		const many = 50
		together.Add(many)
		for range many {
			wg.Add(1)
			g.Schedule(func() {
				defer wg.Done()
				together.Done()
				together.Wait() // so that each needs a goroutine of its own
			})
		}
	}
	wg.Wait()
	noMoreGoroutinesThan(t, before+cap(g.idle)-cap(sharedGoroutines.idle))
}

func TestFewStepsRunTogether(t *testing.T) {
	const limit, steps = 4, 2000
	g := newGoroutines(limit)
	var running, most atomic.Int64
	var wg sync.WaitGroup
	for range steps {
		wg.Add(1)
		g.Schedule(func() {
			defer wg.Done()
			if n := running.Add(1); n > most.Load() {
				most.Store(n)
			}
			runtime.Gosched()
			running.Add(-1)
		})
	}
	wg.Wait()
	// A step may begin while another one that has just ended is still counted, and each check allows a few more.
	if got := most.Load(); got > steps/10 {
		t.Errorf("%d of %d steps ran together, want about %d", got, steps, limit)
	}
}

// A node with a hundred thousand partitions tells all of them that a link is broken.
func TestStepsWaitHoweverManyThereAre(t *testing.T) {
	const limit, steps = 4, 100_000
	g := newGoroutines(limit)
	g.checking.Store(true) // no check raises the limit, however long scheduling takes
	scheduled := make(chan int)
	var running atomic.Int64
	var wg sync.WaitGroup
	wg.Add(steps)
	for range steps {
		g.Schedule(func() {
			defer wg.Done()
			running.Add(1)
			<-scheduled
		})
	}
	if got := running.Load(); got > limit {
		t.Errorf("%d of %d steps ran together, want at most %d", got, steps, limit)
	}
	close(scheduled)
	wg.Wait()
}

// Steps that block, such as those of logs on a disk that hangs, don't keep others from running.
func TestStepsRunWhileOthersBlock(t *testing.T) {
	g := newGoroutines(4)
	release, done := make(chan int), make(chan int)
	var blocked sync.WaitGroup
	for range 100 {
		blocked.Add(1)
		g.Schedule(func() {
			defer blocked.Done()
			<-release
		})
	}
	g.Schedule(func() { close(done) })
	select {
	case <-done:
	case <-time.After(30 * time.Second):
		t.Error("a step did not run while 100 others were blocked")
	}
	close(release)
	blocked.Wait()
}

// If they counted as blocked, more and more would run together on a busy machine, until nothing else does.
func TestStepsThatWaitForProcessorDontCountAsBlocked(t *testing.T) {
	for _, c := range []struct {
		name                       string
		running, ready, ended, max int64
	}{
		{name: "most are blocked", running: 40, ready: 3, ended: 5, max: 4 + 37},
		{name: "all wait for a processor", running: 40, ready: 90, ended: 5, max: 4},
		{name: "none has ended for long", running: 40, ready: 90, max: 4 + 40},
	} {
		var l stepLimit
		l.init(4)
		l.running.Store(c.running)
		for range stalledChecks {
			l.ended.Add(c.ended)
			l.adjust(100, int(c.ready))
		}
		if got := l.limit.Load(); got != c.max {
			t.Errorf("%s: %d steps may run together, want %d", c.name, got, c.max)
		}
	}
}

// Thousands of actors read idle partitions, and each of them waits for the first step of another actor, which opens the partition.
func TestManyStepsThatBlockSoonRunTogether(t *testing.T) {
	const steps, idle = 5000, 2
	var l stepLimit
	l.init(32)
	checks := 0
	for ; l.limit.Load() < steps; checks++ {
		l.running.Store(l.limit.Load())
		l.adjust(steps, idle)
	}
	if passed := time.Duration(checks) * limitCheckInterval; passed > time.Second {
		t.Errorf("%d steps that block run together after %v, want a second at most", steps, passed)
	}
}

func TestStepsThatQueueForAWorkingDiskStayFew(t *testing.T) {
	const waiting, idle, checksPerSync = 20_000, 2, 10
	var l stepLimit
	l.init(32)
	for check := range 20 * checksPerSync {
		l.running.Store(l.limit.Load())
		if check%checksPerSync == 0 {
			l.ended.Add(2000)
		}
		l.adjust(waiting, idle)
	}
	if got := l.limit.Load(); got != manySteps {
		t.Errorf("got a limit of %d steps, want %d", got, manySteps)
	}
	for range slowChecks {
		l.running.Store(l.limit.Load())
		l.adjust(waiting, idle)
	}
	if got := l.limit.Load(); got <= manySteps {
		t.Errorf("got a limit of %d steps when the disk hangs, want more than %d", got, manySteps)
	}
}

// Actors that are in use don't wait until thousands of new ones have started, and the new ones do get their turn.
func TestActorsRunWhileManyOthersStart(t *testing.T) {
	const starts, steps = 1000, 200
	g := newGoroutines(1)
	g.checking.Store(true) // no further step may run beside the first one, however long that takes
	release := make(chan int)
	g.Schedule(func() { <-release })
	var order []string // steps run one after the other
	var all sync.WaitGroup
	all.Add(starts + steps)
	for range starts {
		g.ScheduleStart(func() { order = append(order, "start"); all.Done() })
	}
	for range steps {
		g.Schedule(func() { order = append(order, "step"); all.Done() })
	}
	close(release)
	all.Wait()
	started := 0
	for i, last := 0, ""; i < steps; i, last = i+1, order[i] {
		if last == "start" {
			started++
		}
	}
	if want := steps / startingTurn; started < want-1 || started > want+1 {
		t.Errorf("%d of the first %d steps were those of new actors, want about %d", started, steps, want)
	}
}

// Goroutines that don't run steps, such as those of the links to other nodes, get their turn after a few steps.
func TestOtherGoroutinesRunWhileStepsWait(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const steps = 1000
	g := newGoroutines(4)
	var ended, seen atomic.Int64
	var all sync.WaitGroup
	all.Add(steps + 1)
	for i := range steps {
		g.Schedule(func() {
			if i == 0 {
				go func() { seen.Store(ended.Load()); all.Done() }()
			}
			ended.Add(1)
			all.Done()
		})
	}
	all.Wait()
	if got := seen.Load(); got > steps/10 {
		t.Errorf("another goroutine ran after %d of %d steps, want a few", got, steps)
	}
}

// deep uses some stack, as handling a message does.
//
//go:noinline
func deep(n int) int {
	var room [256]byte
	if n == 0 {
		return int(room[n])
	}
	return deep(n-1) + int(room[n%256])
}

// BenchmarkStep is one step at a time that goes twenty calls deep, by a goroutine that waits for it, and by one of its
// own.
func BenchmarkStep(b *testing.B) {
	for name, schedule := range map[string]func(func()){"warm": Goroutines().Schedule, "new": func(step func()) { go step() }} {
		b.Run(name, func(b *testing.B) {
			done := make(chan int)
			step := func() { done <- deep(20) }
			for b.Loop() {
				schedule(step)
				<-done
			}
		})
	}
}
