package brokersim

import (
	"flag"
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/wal"
)

// A quarter of the default size takes fewer records until two checkpoints are over, and leaves each of them less time.
var loadCommitLog = flag.Int64("sim.commit-log", 64<<20, "size of the commit log in the test of latency; 0 is the product's default")

const (
	loadPartitions = 1000
	loadRate       = 20_000 // records per second
	// loadBatch is the size of a batch with one record of 100 bytes.
	loadBatch   = 170
	latencyGoal = 10 * time.Millisecond
)

// The load goes to a real store, not to a whole node, whose actors take no virtual time but much real time. Each record is an append
// and a request of its own.
func TestSlowVolumeCarriesThousandPartitions(t *testing.T) {
	long.Test(t)
	with := newLoad(t, *loadCommitLog)
	twoCheckpoints := func() bool { return with.store.Stats().Checkpoints >= 2 }
	if p99 := with.run(2*time.Minute, twoCheckpoints); p99 >= latencyGoal || !twoCheckpoints() {
		t.Errorf("got a p99 of %v with %d checkpoints, want less than %v with 2", p99, with.store.Stats().Checkpoints, latencyGoal)
	}
	// The volume syncs all files once in a second, and a request waits for two such cycles at most.
	const least, most = 20 * latencyGoal, 2100 * time.Millisecond
	if p99 := newLoad(t, -1).run(time.Second, func() bool { return false }); p99 < least || p99 > most {
		t.Errorf("without the commit log: got a p99 of %v, want %v to %v", p99, least, most)
	}
}

// load is a store with many logs on a volume.
type load struct {
	t *testing.T
	*volume
	store   *wal.Store
	logs    []*wal.Log
	frame   wal.Frame
	waiting int
	took    []time.Duration
}

// newLoad returns a store whose logs have one durable entry each, as a leader's have.
func newLoad(t *testing.T, commitLog int64) *load {
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil || files.Cur < 10*loadPartitions {
		t.Skipf("the store can't keep all logs open with a limit of %d files: %v", files.Cur, err)
	}
	v := &volume{Disk: wal.RealDisk(), clock: clock.NewVirtual(Epoch)}
	store, err := wal.OpenStore(wal.Options{Dir: t.TempDir(), CommitLogBytes: commitLog, Now: v.clock.Now, Disk: v, Driver: v})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(store.Abandon)
	l := &load{t: t, volume: v, store: store, frame: make(wal.Frame, wal.FrameHeader+loadBatch)}
	for i := range loadPartitions {
		log, err := store.Open(fmt.Sprint("log-", i))
		if err != nil {
			t.Fatal(err)
		}
		l.logs = append(l.logs, log)
		l.append(log)
	}
	v.clock.Advance(time.Minute)
	l.took, v.writes = nil, 0
	return l
}

func (l *load) append(log *wal.Log) {
	l.frame.Seal(wal.KindRecords, 1, log.NextOffset(), 1, 0)
	if err := log.Append(log.LastIndex()+1, []wal.Frame{l.frame}); err != nil {
		l.t.Fatal(err)
	}
	began := l.clock.Passed()
	l.waiting++
	log.Sync(nil, func(err error) {
		if err != nil {
			l.t.Error(err)
		}
		l.waiting--
		l.took = append(l.took, l.clock.Passed()-began)
	})
}

// run appends to random logs, however long responses take, until it is enough or the time is over. It returns the p99 of the responses.
func (l *load) run(most time.Duration, enough func() bool) time.Duration {
	r, began := Stream(1, streamWork), l.clock.Passed()
	for l.clock.Passed()-began < most && !enough() {
		for range loadRate / 10 {
			l.append(l.logs[r.IntN(len(l.logs))])
			l.clock.Advance(time.Second / loadRate)
		}
	}
	ran, writes, stats := l.clock.Passed()-began, l.writes, l.store.Stats()
	if l.clock.Advance(time.Minute); l.waiting > 0 {
		l.t.Fatalf("requests without a response: got %d, want 0", l.waiting)
	}
	slices.Sort(l.took)
	quantile := func(perMille int) time.Duration { return l.took[(len(l.took)-1)*perMille/1000] }
	l.t.Logf("%d records in %v: p50 %v, p99 %v, p99.9 %v, max %v; %.0f writes/s, %d checkpoints, %d cycles without room",
		len(l.took), ran, quantile(500), quantile(990), quantile(999), quantile(1000), float64(writes)/ran.Seconds(), stats.Checkpoints,
		stats.CommitFallbacks)
	return quantile(990)
}
