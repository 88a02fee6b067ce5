package brokersim

import (
	"os"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/wal"
)

// volume is a disk whose writes have a cost, like a cloud volume. Writes overlap, and are admitted in order at a limited rate. It makes
// nothing durable, and has no faults.
//
// The duration of a cycle depends on the writes that arrive during it. So the volume ignores the duration in the call of After that
// follows SyncTakes or WriteTakes, and calls the function when the cycle's last write is over.
type volume struct {
	wal.Disk
	clock *clock.Virtual

	starting func(done func()) // the cycle that After starts
	next     time.Duration     // when the next write can be admitted
	writes   int
	// length is that of the commit log, and grown the part of it whose writes are still to be paid for.
	length, grown int64
}

const (
	volumeLatency = time.Millisecond
	volumeRate    = 3000      // writes per second
	volumeWrite   = 256 << 10 // bytes that count as one write
	// concurrentSyncs is how many files the store syncs at the same time.
	concurrentSyncs = 8
)

// write makes n writes at once, and calls done after the last one.
func (v *volume) write(n int, done func()) {
	now := v.clock.Passed()
	last := max(now, v.next) + time.Duration(n-1)*time.Second/volumeRate
	v.next = last + time.Second/volumeRate
	v.writes += n
	v.clock.AfterFunc(last+volumeLatency-now, done)
}

// writeAndCommit writes bytes and the file's metadata, and then commits the file system's journal.
func (v *volume) writeAndCommit(bytes int64, done func()) {
	v.write(writesFor(bytes)+1, func() { v.write(1, done) })
}

func writesFor(bytes int64) int { return int((bytes + volumeWrite - 1) / volumeWrite) }

// SyncTakes implements wal.Driver. A file takes three writes, two of them in sequence, and shares none with other files.
func (v *volume) SyncTakes(files int) time.Duration {
	v.starting = func(done func()) {
		workers := min(max(files, 1), concurrentSyncs)
		var work func()
		work = func() {
			if files--; files >= 0 {
				v.writeAndCommit(volumeWrite, work)
			} else if workers--; workers == 0 {
				done()
			}
		}
		for range workers {
			v.clock.AfterFunc(0, work)
		}
	}
	return 0
}

// WriteTakes implements wal.Driver. The write first waits for the growth of the file that has followed the previous one.
func (v *volume) WriteTakes(bytes int) time.Duration {
	v.starting = func(done func()) {
		write := func() { v.write(writesFor(int64(bytes)), done) }
		if v.grown == 0 {
			write()
			return
		}
		v.writeAndCommit(v.grown, write)
		v.grown = 0
	}
	return 0
}

// After implements wal.Driver.
func (v *volume) After(d time.Duration, f func()) (stop func()) {
	if start := v.starting; start != nil {
		v.starting = nil
		start(f)
		return func() {}
	}
	t := v.clock.AfterFunc(d, f)
	return func() { t.Stop() }
}

func (v *volume) WriteDirect(_ *os.File, p []byte, off int64) error {
	more := max(0, off+int64(len(p))-v.length)
	v.length, v.grown = v.length+more, v.grown+more
	return nil
}

func (*volume) Sync(*os.File) error                         { return nil }
func (*volume) SyncAll(*os.File) error                      { return wal.ErrNoSyncAll }
func (*volume) Space(string) (free, total int64, err error) { return 1 << 39, 1 << 40, nil }
