//troupe:norace

package compaction

import (
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
)

// BenchmarkPass compacts a log of 64 MiB, by codec and size of the records. A third of the records
// in its second half update one in the first half.
//
// The figures are CPU time and bytes written for each GiB of the log.
func BenchmarkPass(b *testing.B) {
	for _, c := range []record.Compression{record.None, record.Gzip, record.Snappy, record.Lz4, record.Zstd} {
		for _, size := range []int{100, 1000} {
			b.Run(fmt.Sprintf("%s/%dB", c, size), func(b *testing.B) { benchmarkPass(b, c, size) })
		}
	}
}

func benchmarkPass(b *testing.B, c record.Compression, size int) {
	const bytes = 64 << 20
	var cpu time.Duration
	var read, written int64
	for b.Loop() {
		b.StopTimer()
		n := startNode(b)
		fill(b, n, c, size, bytes/size)
		n.save()
		p := NewPlan(n.log.Segments(), Bounds{Stable: n.log.NextOffset(), Index: n.log.LastIndex()}, Config{SegmentBytes: 16 << 20},
			time.UnixMilli(1))
		for _, g := range p.groups {
			read += g.Bytes
		}
		before := n.disk.written.Load()
		b.StartTimer()
		start := cpuTime()
		if err := n.compact(p, Options{MapBytes: 128 << 20}, func(int64) {}); err != nil {
			b.Fatal(err)
		}
		cpu += cpuTime() - start
		b.StopTimer()
		written += n.disk.written.Load() - before
		n.store.Close()
		b.StartTimer()
	}
	b.ReportMetric(cpu.Seconds()*(1<<30)/float64(read), "cpu-s/GiB")
	b.ReportMetric(float64(written)/float64(read), "written/read")
	b.ReportMetric(0, "ns/op")
}

// fill appends records in batches of about 16 KiB.
func fill(b *testing.B, n *node, c record.Compression, size, records int) {
	b.Helper()
	rng := rand.New(rand.NewPCG(1, 2))
	var packer record.Packer
	each := max((16<<10)/size, 1)
	for next := int64(0); next < int64(records); {
		batch := make([]record.Record, each)
		for i := range batch {
			key := next + int64(i)
			if key > int64(records)/2 && key%3 == 0 {
				key -= int64(records) / 2
			}
			var value []byte
			for len(value) < size-40 {
				value = fmt.Appendf(value, `{"order":%d,"customer":"%08x","state":"shipped"}`, key, rng.Uint32())
			}
			batch[i] = record.Record{Timestamp: 1, Key: fmt.Appendf(nil, "key-%d", key), Value: value[:size-40]}
		}
		p, err := packer.Recompress(record.BuildTimed(batch), c, -1)
		if err != nil {
			b.Fatal(err)
		}
		p.Stamp(next, 1)
		f := append(wal.NewFrame(len(p)), p...)
		f.Seal(wal.KindRecords, 1, next, uint32(each), 1)
		if err := n.log.Append(n.log.LastIndex()+1, []wal.Frame{f}); err != nil {
			b.Fatal(err)
		}
		if tail := n.log.Segments(); tail[len(tail)-1].Bytes >= 16<<20 {
			if err := n.log.Roll(); err != nil {
				b.Fatal(err)
			}
		}
		next += int64(each)
	}
	if err := n.log.Roll(); err != nil {
		b.Fatal(err)
	}
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
