package wal

import (
	"errors"
	"fmt"
	"sync"
	"syscall"
	"testing"
	"time"
)

const (
	volumeLatency = 3 * time.Millisecond
	// backlogBatch is large enough for a backlog, if backlogLogs have one each.
	backlogBatch, backlogLogs = 160 << 10, 6
)

// onSlowVolume is onQueuedDisk for a store that knows the disk's latency.
func onSlowVolume(t *testing.T, d *queuedDisk, test func(*testing.T, *Store), change ...func(*Options)) {
	onQueuedDisk(t, d, func(t *testing.T, s *Store) {
		s.pacer.observe(d.latency, false, growthPerWrite)
		test(t, s)
	}, change...)
}

// waitingProducers has each of several logs append again soon after its response, and returns their errors.
func waitingProducers(t *testing.T, s *Store, rounds int) error {
	var producers sync.WaitGroup
	errs := make([]error, backlogLogs)
	for i := range backlogLogs {
		l := openLog(t, s, fmt.Sprint("bulk-", i))
		producers.Go(func() {
			for n := 0; n < rounds && errs[i] == nil; n++ {
				time.Sleep(time.Duration(1+i) * 10 * time.Microsecond)
				_, errs[i] = produce(l, backlogBatch)
			}
		})
	}
	producers.Wait()
	return errors.Join(errs...)
}

// steadyProducer appends every 2 ms without waiting for responses, and calls each before an append.
func steadyProducer(t *testing.T, s *Store, appends int, each func()) {
	l, value := openLog(t, s, "steady-0"), make([]byte, backlogBatch)
	for range appends {
		each()
		appendTo(t, l, recordsFrame(1, l.NextOffset(), 1, 1, value))
		syncChecked(l, backlogBatch, func(err error) {
			if err != nil {
				t.Error(err)
			}
		})
		time.Sleep(2 * time.Millisecond)
	}
	syncLog(t, l, nil)
}

func TestProducersThatWaitForResponsesShareOneCycle(t *testing.T) {
	for _, isPaced := range []bool{false, true} {
		t.Run(fmt.Sprint("paced ", isPaced), func(t *testing.T) {
			onSlowVolume(t, newQueuedDisk(1000, volumeLatency), func(t *testing.T, s *Store) {
				if isPaced {
					lightClient(t, s)
				}
				const rounds = 20
				before := s.stats.cycles.Load()
				if err := waitingProducers(t, s, rounds); err != nil {
					t.Fatal(err)
				}
				if got, want := s.stats.cycles.Load()-before, int64(rounds+3); got > want {
					t.Errorf("got %d cycles for %d appends of each log, want at most %d", got, rounds, want)
				}
			})
		})
	}
}

func TestDiskThatIsFastOrNotMeasuredGathersNoGroups(t *testing.T) {
	for _, isMeasured := range []bool{true, false} {
		d := newQueuedDisk(1000, time.Millisecond)
		onQueuedDisk(t, d, func(t *testing.T, s *Store) {
			if isMeasured {
				lightClient(t, s)
				time.Sleep(2 * pacedFor)
			}
			if err := waitingProducers(t, s, 3); err != nil {
				t.Fatal(err)
			}
			if got := d.countWriteBacks(); got != 0 {
				t.Errorf("measured %v: got %d write-backs, want none", isMeasured, got)
			}
		})
	}
}

func TestGroupsThatNeverCompleteAreTriedRarely(t *testing.T) {
	d := newQueuedDisk(1000, volumeLatency)
	onSlowVolume(t, d, func(t *testing.T, s *Store) {
		steadyProducer(t, s, 200, func() {})
		attempts, cycles := d.countWriteBacks()/maxGroupRounds, int(s.stats.cycles.Load())
		if attempts == 0 || attempts > cycles/5 {
			t.Errorf("got %d attempts in %d cycles, want 1 to %d", attempts, cycles, cycles/5)
		}
	})
}

func TestGroupsThatAreTooLargeAreTriedRarely(t *testing.T) {
	d := newQueuedDisk(1000, volumeLatency)
	onSlowVolume(t, d, func(t *testing.T, s *Store) {
		l := openLog(t, s, "bulk-0")
		for range 7 {
			mustProduce(t, l, maxGroupBytes)
		}
		if got, want := d.countWriteBacks(), 3; got > want {
			t.Errorf("got %d write-backs for 7 appends, want at most %d", got, want)
		}
	}, func(o *Options) { o.SegmentBytes = 1 << 30 })
}

func TestVoteOrOtherClientEndsTheRoundsOfAGroup(t *testing.T) {
	for name, state := range map[string]*HardState{"vote of a log with a backlog": {Term: 2, Vote: 1}, "small append": nil} {
		t.Run(name, func(t *testing.T) {
			d := newQueuedDisk(1000, volumeLatency)
			onSlowVolume(t, d, func(t *testing.T, s *Store) {
				other, rounds := openLog(t, s, "other-0"), make(chan int, 1)
				other.syncs.hasBacklog = state != nil
				request := sync.OnceFunc(func() {
					appendTo(t, other, recordsFrame(1, 0, 1, 1, nil))
					other.Sync(state, func(error) { rounds <- d.countWriteBacks() })
				})
				steadyProducer(t, s, 30, func() {
					if d.countWriteBacks() > 0 {
						request()
					}
				})
				if got := <-rounds; got != 1 {
					t.Errorf("got the response after %d write-backs, want it after the one that had begun", got)
				}
			}, withoutCommitLog)
		})
	}
}

func TestFailedWriteBackOfAGroupIsAFailedSync(t *testing.T) {
	d := newQueuedDisk(1000, volumeLatency)
	var fatal error
	onSlowVolume(t, d, func(t *testing.T, s *Store) {
		l := openLog(t, s, "bulk-0")
		mustProduce(t, l, storeBacklog)
		want := l.position()
		d.failWriteBack = syscall.EIO
		if _, err := produce(l, storeBacklog); !errors.Is(err, syscall.EIO) || !errors.Is(fatal, syscall.EIO) {
			t.Errorf("got %v, and %v as fatal; want EIO each time", err, fatal)
		}
		if got, _ := s.journal.lookup("bulk-0"); got.recoveryPoint != want {
			t.Errorf("got the recovery point %+v, want %+v", got.recoveryPoint, want)
		}
	}, func(o *Options) { o.Fatal = func(err error) { fatal = err } })
}
