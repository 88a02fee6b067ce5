package wal

import (
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// These tests run in virtual time, in which every cycle of the syncer takes syncTime.
const (
	syncTime = 300 * time.Microsecond
	loadTime = time.Second
)

// steadyDisk takes syncTime for any number of files, as these are synced concurrently or all at once.
type steadyDisk struct {
	realDisk
	loaded atomic.Bool
}

func (d *steadyDisk) Sync(*os.File) error {
	if d.loaded.Load() {
		time.Sleep(syncTime)
	}
	return nil
}

func (d *steadyDisk) SyncAll(f *os.File) error { return d.Sync(f) }

// syncLoad is a store whose writers' requests are timed.
type syncLoad struct {
	t    *testing.T
	logs []*Log
	end  time.Time

	mu       sync.Mutex
	requests int
	waited   time.Duration // by all requests
	longest  time.Duration
	writers  sync.WaitGroup
}

// loadResult is what the requests of a syncLoad took, and how many shared a cycle.
type loadResult struct {
	mean, longest time.Duration
	perCycle      float64
	pauses        int64
}

// runLoad calls start, and waits for the writers that it has started.
func runLoad(t *testing.T, start func(*syncLoad)) (r loadResult) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		d := &steadyDisk{}
		s := openStore(t, t.TempDir(), withDisk(d))
		l := &syncLoad{t: t, end: time.Now().Add(loadTime)}
		for i := range maxConcurrentSyncs - 1 {
			l.logs = append(l.logs, openLog(t, s, fmt.Sprint("p-", i)))
			l.write(i)
		}
		*l = syncLoad{t: t, logs: l.logs, end: l.end}
		before := s.Stats().Cycles
		d.loaded.Store(true)
		start(l)
		l.writers.Wait()
		d.loaded.Store(false)
		after := s.Stats()
		r = loadResult{l.waited / time.Duration(l.requests), l.longest, float64(l.requests) / float64(after.Cycles-before), after.Pauses}
	})
	return r
}

// write appends to some logs, a few microseconds apart as their actors do, and waits until all of it is durable.
func (l *syncLoad) write(logs ...int) {
	began := time.Now()
	var durable sync.WaitGroup
	for i, n := range logs {
		if i > 0 {
			time.Sleep(10 * time.Microsecond)
		}
		durable.Add(1)
		l.mu.Lock()
		log := l.logs[n%len(l.logs)]
		if err := log.Append(log.LastIndex()+1, []Frame{recordsFrame(1, log.NextOffset(), 1, 1, []byte("x"))}); err != nil {
			l.t.Error(err)
		}
		log.Sync(nil, func(error) { durable.Done() })
		l.mu.Unlock()
	}
	durable.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.requests, l.waited, l.longest = l.requests+1, l.waited+time.Since(began), max(l.longest, time.Since(began))
}

// repeat starts a writer that waits for each answer, and then for the way to the client and back.
func (l *syncLoad) repeat(roundTrip time.Duration, write func()) {
	l.writers.Go(func() {
		for time.Now().Before(l.end) {
			write()
			time.Sleep(roundTrip)
		}
	})
}

// arrive has requests arrive at random, whether or not earlier ones are answered.
func (l *syncLoad) arrive(perSecond float64) {
	rng := rand.New(rand.NewPCG(1, 2))
	for n := 0; time.Now().Before(l.end); n++ {
		time.Sleep(time.Duration(rng.ExpFloat64() * float64(time.Second) / perSecond))
		l.writers.Go(func() { l.write(n) })
	}
}

func TestSingleWriterWaitsOnlyForItsSync(t *testing.T) {
	got := runLoad(t, func(l *syncLoad) { l.repeat(50*time.Microsecond, func() { l.write(0) }) })
	if got.longest != syncTime {
		t.Errorf("the longest request took %v, want %v", got.longest, syncTime)
	}
	if got.pauses != 0 {
		t.Errorf("the syncer paused %d times, want 0", got.pauses)
	}
}

// The first partition of a request has a cycle to itself, and the others share the next one.
func TestSingleWriterOfChangingPartitionsIsRarelyDelayed(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	got := runLoad(t, func(l *syncLoad) {
		l.repeat(50*time.Microsecond, func() { l.write(rng.Perm(1 + rng.IntN(len(l.logs)))...) })
	})
	if want := 2 * syncTime; got.mean > want {
		t.Errorf("a request took %v on average, want at most %v", got.mean, want)
	}
}

// waitingWriters runs writers that each wait for their answers, and begin one after the other.
func waitingWriters(t *testing.T, writers int, roundTrip time.Duration) loadResult {
	t.Helper()
	return runLoad(t, func(l *syncLoad) {
		for i := range writers {
			time.Sleep(roundTrip / 3)
			l.repeat(roundTrip+time.Duration(i)*time.Microsecond, func() { l.write(i) })
		}
	})
}

// Without pauses, most of their requests would come during a cycle, and wait for the rest of that one and for the next.
func TestNearWritersThatWaitForAnswersFallIntoStep(t *testing.T) {
	for _, writers := range []int{4, 16} {
		for _, roundTrip := range []time.Duration{50 * time.Microsecond, 200 * time.Microsecond} {
			if got, want := waitingWriters(t, writers, roundTrip).mean, syncTime*5/4; got > want {
				t.Errorf("%d writers, %v away: a request took %v on average, want at most %v", writers, roundTrip, got, want)
			}
		}
	}
}

func TestFarWritersAreDelayedByAtMostTheInterval(t *testing.T) {
	if got, want := waitingWriters(t, 16, cycleInterval).longest, cycleInterval+syncTime; got > want {
		t.Errorf("the longest request took %v, want at most %v", got, want)
	}
}

func TestManySmallWritersShareFewSyncs(t *testing.T) {
	for _, perSecond := range []float64{8000, 20_000} {
		t.Run(fmt.Sprint(perSecond), func(t *testing.T) {
			got := runLoad(t, func(l *syncLoad) { l.arrive(perSecond) })
			if want := 0.7 * perSecond * cycleInterval.Seconds(); got.perCycle < want {
				t.Errorf("%.1f requests shared a cycle, want at least %.1f", got.perCycle, want)
			}
			if got.pauses == 0 {
				t.Error("no pause was counted")
			}
			if want := cycleInterval + syncTime; got.longest > want {
				t.Errorf("the longest request took %v, want at most %v", got.longest, want)
			}
		})
	}
}

func TestFewSmallWritersAreRarelyDelayed(t *testing.T) {
	got := runLoad(t, func(l *syncLoad) { l.arrive(1000) })
	if want := syncTime * 5 / 4; got.mean > want {
		t.Errorf("a request took %v on average, want at most %v", got.mean, want)
	}
}
