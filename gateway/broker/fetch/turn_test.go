package fetch

import (
	"math"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/wal/record"
)

// The test's goroutine stands for the reader of a link. It counts the records that the crowd decodes while it waits for the processor.
func TestCrowdOfReadersLeavesTurnsToOtherGoroutines(t *testing.T) {
	const readers, records = 500, 2000
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	batch := Batches{Bytes: record.Build(make([]record.Record, records), time.UnixMilli(1))}
	var decoded, ended atomic.Int64
	var crowd sync.WaitGroup
	start := make(chan struct{})
	for range readers {
		crowd.Go(func() {
			defer ended.Add(1)
			<-start
			if _, err := batch.Visit(t.Context(), 0, math.MaxInt, func(*Record) bool { return decoded.Add(1) > 0 }); err != nil {
				t.Error(err)
			}
		})
	}
	close(start)
	var most int64
	for seen := int64(0); ended.Load() < readers; {
		runtime.Gosched()
		now := decoded.Load()
		most, seen = max(most, now-seen), now
	}
	crowd.Wait()
	if want := int64(readers * records / 4); most > want {
		t.Errorf("got %d records between two turns, want at most %d", most, want)
	}
}
