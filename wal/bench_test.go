package wal

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"
)

// cpu returns the processor time that this process has used.
func cpu() time.Duration {
	var u syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// reportCPU reports the processor time per GiB.
func reportCPU(b *testing.B, began time.Duration, bytes int64) {
	b.ReportMetric((cpu()-began).Seconds()/(float64(bytes)/(1<<30)), "cpu-s/GiB")
}

// benchLimit limits the disk space that an append benchmark uses before it starts a new file.
const benchLimit = 256 << 20

func BenchmarkAppend(b *testing.B) {
	for _, size := range []int{1 << 10, 16 << 10, 256 << 10} {
		b.Run(fmt.Sprintf("%dKiB", size>>10), func(b *testing.B) {
			s := openStore(b, b.TempDir())
			l := openLog(b, s, "a-0")
			payload := randomBytes(rand.New(rand.NewPCG(1, 1)), size)
			b.SetBytes(int64(size))
			b.ReportAllocs()
			f := recordsFrame(1, 0, 1, 1, payload)
			began, next := cpu(), int64(0)
			for b.Loop() {
				f.Seal(KindRecords, 1, next, 1, 1)
				if err := l.Append(l.LastIndex()+1, []Frame{f}); err != nil {
					b.Fatal(err)
				}
				if next++; l.Size() > benchLimit {
					l.Sync(nil, nil)
					if _, err := l.DropHead(next); err != nil {
						b.Fatal(err)
					}
				}
			}
			reportCPU(b, began, int64(b.N)*int64(size))
		})
	}
}

// BenchmarkRawWrite measures the time that the kernel and the disk take to write the same data.
func BenchmarkRawWrite(b *testing.B) {
	for _, size := range []int{1 << 10, 16 << 10, 256 << 10} {
		b.Run(fmt.Sprintf("%dKiB", size>>10), func(b *testing.B) {
			dir := b.TempDir()
			payload := randomBytes(rand.New(rand.NewPCG(1, 1)), size)
			b.SetBytes(int64(size))
			began := cpu()
			fr := recordsFrame(1, 0, 1, 1, payload)
			var f *os.File
			for n := 0; b.Loop(); n += size {
				if f == nil || n > 64<<20 {
					if f != nil {
						f.Sync()
						f.Close()
						os.Remove(f.Name())
					}
					f, _ = os.Create(filepath.Join(dir, "f"))
					n = 0
				}
				fr.Seal(KindRecords, 1, 0, 1, 1)
				if _, err := f.Write(fr); err != nil {
					b.Fatal(err)
				}
			}
			reportCPU(b, began, int64(b.N)*int64(size))
		})
	}
}

func filledLog(b *testing.B, frame, total int) (*Log, int64) {
	s := openStore(b, b.TempDir())
	l := openLog(b, s, "a-0")
	payload := randomBytes(rand.New(rand.NewPCG(1, 1)), frame)
	n := int64(total / frame)
	for i := range n {
		appendTo(b, l, recordsFrame(1, i, 1, 1, payload))
	}
	return l, n
}

func BenchmarkRead(b *testing.B) {
	for _, frame := range []int{1 << 10, 16 << 10, 256 << 10} {
		b.Run(fmt.Sprintf("%dKiB", frame>>10), func(b *testing.B) {
			l, end := filledLog(b, frame, 128<<20)
			r := l.Reader()
			b.SetBytes(1 << 20)
			b.ReportAllocs()
			began, at, bytes := cpu(), int64(0), int64(0)
			for b.Loop() {
				_, n, release, err := r.Read(at, end, 1<<20, true)
				if err != nil {
					b.Fatal(err)
				}
				release()
				bytes += int64(n)
				at += int64(n / (frame + 61))
				if at >= end {
					at = 0
				}
			}
			b.SetBytes(bytes / int64(b.N))
			reportCPU(b, began, bytes)
		})
	}
}

// BenchmarkReadTail measures a consumer that repeatedly reads the last record.
func BenchmarkReadTail(b *testing.B) {
	l, end := filledLog(b, 1<<10, 8<<20)
	b.ReportAllocs()
	for b.Loop() {
		_, n, release, err := l.Reader().Read(end-1, end, 1<<20, true)
		if err != nil || n == 0 {
			b.Fatal(n, err)
		}
		release()
	}
}

func BenchmarkSyncOne(b *testing.B) {
	s := openStore(b, b.TempDir())
	l := openLog(b, s, "a-0")
	payload := randomBytes(rand.New(rand.NewPCG(1, 1)), 4<<10)
	done := make(chan error, 1)
	before, began := s.Stats(), cpu()
	for next := int64(0); b.Loop(); next++ {
		appendTo(b, l, recordsFrame(1, next, 1, 1, payload))
		l.Sync(nil, func(err error) { done <- err })
		if err := <-done; err != nil {
			b.Fatal(err)
		}
	}
	after := s.Stats()
	b.ReportMetric(float64(after.SyncCalls-before.SyncCalls)/float64(b.N), "syncs/op")
	b.ReportMetric(float64(after.SyncTime-before.SyncTime)/float64(b.N), "sync-ns/op")
	b.ReportMetric(float64(cpu()-began)/float64(b.N), "cpu-ns/op")
}

// BenchmarkManySegments compares a short log with one that has the segments of 1 TB. Each segment holds one frame.
func BenchmarkManySegments(b *testing.B) {
	for _, segments := range []int64{100, 60_000} {
		b.Run(fmt.Sprint(segments), func(b *testing.B) { benchmarkSegments(b, segments) })
	}
}

func benchmarkSegments(b *testing.B, segments int64) {
	disk := &manifestCounter{}
	s := openStore(b, b.TempDir(), withDisk(disk))
	l := openLog(b, s, "a-0")
	addSegments(b, l, int(segments), 100)
	b.Run("read", func(b *testing.B) {
		for b.Loop() {
			_, n, release, err := l.Reader().Read(rand.Int64N(segments), segments, 1, true)
			if err != nil || n == 0 {
				b.Fatal(n, err)
			}
			release()
		}
	})
	b.Run("synced-append", func(b *testing.B) {
		for b.Loop() {
			appendTo(b, l, recordsFrame(1, l.NextOffset(), 1, 1, make([]byte, 1<<10)))
			syncLog(b, l, nil)
			_, _ = l.Size(), l.Reader() // as a partition does for each view
		}
	})
	b.Run("open", func(b *testing.B) {
		for b.Loop() {
			l = reopenLog(b, l)
		}
		with := liveHeap()
		if err := l.Close(); err != nil {
			b.Fatal(err)
		}
		l = nil
		awaitBackground(s)
		b.ReportMetric(float64(with-liveHeap())/float64(segments), "heap-B/segment")
		l = openLog(b, s, "a-0")
	})
	b.Run("retention", func(b *testing.B) {
		for b.Loop() {
			addSegments(b, l, 1, 1)
			if _, err := l.DropHead(l.Segments()[0].NextOffset); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("synced-roll", func(b *testing.B) {
		const rolls = 1000 // which include a manifest of the long log
		disk.bytes.Store(0)
		for b.Loop() {
			addSegments(b, l, rolls, 1)
		}
		b.ReportMetric(float64(b.Elapsed())/float64(b.N*rolls), "ns/op")
		b.ReportMetric(float64(disk.bytes.Load())/float64(b.N*rolls), "manifest-B/op")
	})
}

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // frees what pools have held
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
