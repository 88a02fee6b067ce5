package memory

import (
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"
)

// Options configure a Keeper.
type Options struct {
	// Fixed is the limit that the user has set, and math.MaxInt64 for no limit. With 0 the keeper derives the limit.
	Fixed int64
	// Available returns the memory that the process has, or 0 if that is not known. It may change, as a container's does.
	Available func() int64
	// Untouched is how many bytes of live objects are never written to, and therefore use no physical memory. They
	// are added to every limit.
	Untouched int64
	// Percent has the keeper set GOGC, too.
	Percent bool
	Log     zerolog.Logger
}

// Keeper adjusts the runtime's soft memory limit to the live heap, and reports a limit that is too low. It is a
// prometheus.Collector.
type Keeper struct {
	prometheus.Collector
	o Options

	collected chan struct{}
	stopped   chan struct{}
	done      chan struct{}
	short     atomic.Bool
	inARow    int // consecutive collections that found too little room

	percent   int // GOGC, or 0 if the keeper does not set it
	quiet     time.Duration
	allocated int64
	at        time.Time // of the last collection, when allocated bytes had been allocated in all
}

// Keep sets the limit, and adjusts it after each collection until Stop is called.
func Keep(o Options) *Keeper {
	k := &Keeper{
		o: o, collected: make(chan struct{}, 1), stopped: make(chan struct{}), done: make(chan struct{}),
	}
	k.Collector = prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Namespace: "troupe", Subsystem: "memory", Name: "short",
		Help: "1 while the live heap is so close to the memory limit that garbage collection takes much of the processor's time, else 0.",
	}, func() float64 {
		if k.short.Load() {
			return 1
		}
		return 0
	})
	if o.Fixed > 0 && o.Fixed < math.MaxInt64-o.Untouched {
		debug.SetMemoryLimit(o.Fixed + o.Untouched)
	} else if o.Fixed > 0 {
		debug.SetMemoryLimit(math.MaxInt64)
	}
	if o.Percent {
		k.percent, k.at = leastPercent, time.Now()
		debug.SetGCPercent(k.percent)
	}
	k.look()
	k.await()
	go k.run()
	return k
}

// Stop ends the adjustments. The limit stays as it is.
func (k *Keeper) Stop() {
	close(k.stopped)
	<-k.done
}

// await notices the next collection by the cleanup of an unreachable object.
func (k *Keeper) await() {
	runtime.AddCleanup(new([16]byte), func(k *Keeper) {
		select {
		case <-k.stopped:
			return
		case k.collected <- struct{}{}:
		default:
		}
		k.await()
	}, k)
}

func (k *Keeper) run() {
	defer close(k.done)
	for {
		var loadIsOver <-chan time.Time
		if k.percent > leastPercent {
			loadIsOver = time.After(k.quiet)
		}
		select {
		case <-k.collected:
			k.look()
		case <-loadIsOver:
			runtime.GC()
		case <-k.stopped:
			return
		}
	}
}

// look sets the limit and GOGC for the memory in use after the last collection, and checks whether the limit leaves
// enough room.
func (k *Keeper) look() {
	u := inUse()
	u.untouched = k.o.Untouched
	available := k.o.Available()
	if k.percent > 0 {
		now := time.Now()
		percent := percentFor(u, u.allocated-k.allocated, available, now.Sub(k.at))
		k.allocated, k.at, k.quiet = u.allocated, now, quietFor(u)
		if percent != k.percent {
			k.percent = percent
			debug.SetGCPercent(percent)
		}
	}
	limit := debug.SetMemoryLimit(-1)
	if k.o.Fixed == 0 {
		if want := limitFor(u, max(k.percent, leastPercent), available); want != limit {
			debug.SetMemoryLimit(want)
			limit = want
		}
	}
	k.judge(u, limit)
}

// judge logs when the limit becomes too low, and when it is high enough again.
func (k *Keeper) judge(u use, limit int64) {
	if !short(u, limit) {
		if k.inARow = 0; k.short.Swap(false) {
			k.o.Log.Info().Int64("live_bytes", u.live-u.untouched).Msg("the memory limit is high enough again")
		}
		return
	}
	if k.inARow++; k.inARow < patience || k.short.Swap(true) {
		return
	}
	advice := "raise --memory-limit (or GOMEMLIMIT), or leave it out to have it follow what is live"
	if k.o.Fixed == 0 {
		advice = "this machine, or container, has too little memory for what the node holds"
	}
	k.o.Log.Warn().Int64("limit_bytes", limit-u.untouched).Int64("live_bytes", u.live-u.untouched).Int64("other_bytes", u.other).
		Msg("the memory limit leaves too little room above what is live, and the garbage collector takes much of the processor's time: " +
			advice)
}

// inUse returns the memory in use after the last collection.
func inUse() use {
	samples := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/unused:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/gc/heap/allocs:bytes"},
		{Name: "/gc/scan/heap:bytes"},
	}
	metrics.Read(samples)
	u := use{live: int64(samples[0].Value.Uint64()), other: int64(samples[1].Value.Uint64())}
	u.allocated, u.scanned = int64(samples[6].Value.Uint64()), int64(samples[7].Value.Uint64())
	for _, heap := range samples[2:6] {
		u.other -= int64(heap.Value.Uint64())
	}
	return u
}
