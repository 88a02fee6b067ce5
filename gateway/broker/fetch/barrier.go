package fetch

import (
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// syncWait is how long a reader waits for a sync. A disk that takes longer must not keep clients from what is readable.
const syncWait = 2 * time.Second

// SyncBarrier makes one request for the end of a log wait until the records that were acknowledged before it are visible
// (msg.State.Acknowledged). It does not wait for later ones, or else a steady producer would keep it waiting. The zero value is ready.
type SyncBarrier struct {
	offset int64
	until  time.Time // zero before the first Check
}

// Check returns nil if the request may respond with a state of the partition, and otherwise a *msg.Miss.
func (b *SyncBarrier) Check(c clock.Clock, p msg.Partition, s *msg.State) error {
	now := c.Now()
	if b.until.IsZero() {
		b.offset, b.until = s.Acknowledged(), now.Add(syncWait)
	}
	left := b.until.Sub(now)
	if s.HighWatermark >= min(b.offset, s.Acknowledged()) || left <= 0 {
		return nil
	}
	return &msg.Miss{Unsynced: true, Notify: func(reader msg.Waiter) {
		w := &onceWaiter{Waiter: reader}
		c.AfterFunc(left, w.Wake)
		if p.Post(&msg.Wait{Offset: s.HighWatermark, Epoch: s.Epoch, Waiter: w}) != nil {
			w.Wake()
		}
	}}
}

// Latest is msg.State.Latest for the request. Its end is that of the first Check, although the sync may have shown more: a consumer that
// begins at a later one would skip records that were produced after its request.
func (b *SyncBarrier) Latest(s *msg.State, isolation msg.Isolation) (int64, error) {
	offset, err := s.Latest(isolation)
	if !b.until.IsZero() {
		offset = min(offset, max(b.offset, s.LogStart))
	}
	return offset, err
}

// onceWaiter passes on only the first Wake.
type onceWaiter struct {
	msg.Waiter
	isWoken atomic.Bool
}

func (w *onceWaiter) Wake() {
	if !w.isWoken.Swap(true) {
		w.Waiter.Wake()
	}
}

// reportsEnd reports whether a client would take a result for the end of the log. One that waits for records at an offset does not.
func (q *Request) reportsEnd(r *Result) bool {
	if q.Trails || q.Replay || q.Start.Offset != nil && q.Wait > 0 {
		return false
	}
	return q.MaxBytes == 0 || r.Batches.End(r.Status.Offset) >= r.Status.HighWatermark
}
