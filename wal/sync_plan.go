package wal

import (
	"errors"
	"os"
	"sync"
	"time"
)

// syncPlan decides how to make a set of files durable: one by one, several at a time, or by syncing the whole file
// system. Measured on ext4 with 4 KiB written to each file, in microseconds, syncing the files and syncing the file
// system take: 2 files 350 and 330, 4 files 720 and 470, 16 files 2100 and 900, 64 files 5300 and 1600, 200 files 18000
// and 8000. But syncing the file system also writes back the data of other processes. So its cost is monitored, and it
// isn't used while it costs more than syncing the files.
type syncPlan struct {
	syncAllCost        time.Duration // recent cost of syncing the file system
	syncFileCost       time.Duration // recent cost per file when syncing many files
	syncAllUnsupported bool          // the file system can't be synced as a whole
	inOrder            bool          // a store with a Driver starts no goroutines, so that its runs can be repeated
}

const (
	// minSyncAllFiles is the minimum number of files for syncing the whole file system.
	minSyncAllFiles = 4
	// maxConcurrentSyncs is the number of files that are synced concurrently.
	maxConcurrentSyncs = 8
	// initialSyncFileCost is the assumed cost per file until it has been measured.
	initialSyncFileCost = 100 * time.Microsecond
)

// sync makes files durable. It reports whether the whole file system was synced, which it isn't if that would also write back more
// other files, which wait for a checkpoint.
func (p *syncPlan) sync(d Disk, root *os.File, files []*os.File, others int, stats *counters) (whole bool, err error) {
	if others <= len(files) && p.prefersSyncAll(len(files)) {
		began := time.Now()
		err := d.SyncAll(root)
		if !errors.Is(err, ErrNoSyncAll) {
			p.syncAllCost = average(p.syncAllCost, time.Since(began))
			stats.syncCalls.Add(1)
			return true, err
		}
		p.syncAllUnsupported = true
	}
	began := time.Now()
	stats.syncCalls.Add(int64(len(files)))
	if p.inOrder {
		for _, f := range files {
			err = errors.Join(err, d.Sync(f))
		}
	} else {
		err = syncEach(d, files)
	}
	if len(files) >= minSyncAllFiles {
		p.syncFileCost = average(p.syncFileCost, time.Since(began)/time.Duration(len(files)))
		p.syncAllCost -= p.syncAllCost / 32 // so that syncing the file system is tried again at some point
	}
	return false, err
}

func (p *syncPlan) prefersSyncAll(files int) bool {
	if p.syncAllUnsupported || files < minSyncAllFiles {
		return false
	}
	return p.syncAllCost <= max(p.syncFileCost, initialSyncFileCost)*time.Duration(files)
}

func average(old, new time.Duration) time.Duration {
	if old == 0 {
		return new
	}
	return old + (new-old)/8
}

// syncEach syncs files, up to maxConcurrentSyncs concurrently, and returns all errors.
func syncEach(d Disk, files []*os.File) error { return concurrently(maxConcurrentSyncs, files, d.Sync) }

// concurrently calls do for each item, on up to limit goroutines, and returns all errors.
func concurrently[T any](limit int, items []T, do func(T) error) error {
	if len(items) == 1 {
		return do(items[0])
	}
	var (
		wg   sync.WaitGroup
		mu   sync.Mutex
		next int
		errs error
	)
	work := func() {
		for {
			mu.Lock()
			i := next
			next++
			mu.Unlock()
			if i >= len(items) {
				return
			}
			if err := do(items[i]); err != nil {
				mu.Lock()
				errs = errors.Join(errs, err)
				mu.Unlock()
			}
		}
	}
	for range min(len(items), limit) - 1 {
		wg.Go(work)
	}
	work()
	wg.Wait()
	return errs
}
