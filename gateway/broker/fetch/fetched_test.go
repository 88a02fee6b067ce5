package fetch

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/budget"
)

// readAll returns the sizes of all records, which it reads as an HTTP request does.
func readAll(t *testing.T, r *Reader) (sizes []int) {
	reserved := r.o.Memory.For(ann.Principal)
	ctx := budget.NewContext(context.Background(), &reserved)
	for next, end := int64(0), int64(1); next < end; {
		f, err := r.Fetch(ctx, ann, "t", 0, model.FetchRequest{Start: at(next), MaxBytes: 1})
		if when, found := f.First(); err != nil || !found || when != 100+next {
			t.Errorf("got error %v and time %d, want a batch of time %d", err, when, 100+next)
			return sizes
		}
		err = f.Visit(ctx, next, func() error { return nil }, func(one *Record) bool {
			if sizes = append(sizes, len(one.Value)); r.o.Memory.InUse() < len(one.Value) {
				t.Errorf("got %d bytes reserved, want at least the record's %d", r.o.Memory.InUse(), len(one.Value))
			}
			return true
		})
		if f.Release(); err != nil {
			t.Error(err)
			return sizes
		}
		next, end = f.Status.Next, f.Status.End
	}
	return sizes
}

// A principal's share is 512 KiB.
func TestBatchesWithoutMemoryAreReadAgain(t *testing.T) {
	onBothNodes(t, func(t *testing.T, c *cluster, r *Reader) {
		want := []int{300 << 10, 900 << 10, 1200 << 10, 7}
		for _, size := range want {
			c.append(size, 0)
		}
		if got := readAll(t, r); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

// expectWait checks that a read of one record waits until release is called.
func expectWait(t *testing.T, r *Reader, release func()) {
	got := make(chan []int, 1)
	go func() { got <- readAll(t, r) }()
	time.Sleep(time.Second)
	if len(got) > 0 {
		t.Error("got a result without memory, want a wait")
	}
	if release(); len(<-got) != 1 {
		t.Error("got no record after the wait, want one")
	}
}

func TestLargeBatchWaitsForMemory(t *testing.T) {
	onBothNodes(t, func(t *testing.T, c *cluster, r *Reader) {
		c.append(900<<10, 0)
		expectWait(t, r, exhaust(r))
	})
}

// The batch exceeds the share, so the request has the overdraft when it reads again.
func TestFetchWaitsForTheMemoryOfALargeFrame(t *testing.T) {
	onBothNodes(t, func(t *testing.T, c *cluster, r *Reader) {
		c.append(900<<10, 0)
		c.change(func() { c.frame = 5 << 20 })
		expectWait(t, r, exhaust(c.nodes[1]))
	})
}

func TestFetchWaitsWhileTheLeadersQueueIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.append(100, 0)
		queued := c.nodes[1].transit.For(ann.Principal)
		queued.TryGrow(maxTransitBytes)
		expectWait(t, c.nodes[2], queued.Release)
	})
}
