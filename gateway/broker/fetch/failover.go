package fetch

import (
	"cmp"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/reading"
)

// IsLeaderChange reports whether a read has failed because it has found no leader, or a former one.
func IsLeaderChange(err error) bool {
	return errors.Is(err, kerr.NotLeaderForPartition) || errors.Is(err, kerr.LeaderNotAvailable)
}

// isRepeatable reports whether another attempt skips no records. After a wait, "latest" would be a later offset.
func (q *Request) isRepeatable() bool {
	return q.Wait <= 0 || q.Start.Offset != nil || q.Start.From != model.FromLatest
}

// beginPatiently reads and, if the leader changes, reads again for the rest of the wait.
func (o *operation) beginPatiently(began time.Time, retries int) {
	r := o.reader
	attempt := &operation{reader: r, client: o.client, q: o.q, charged: o.charged, known: o.known, done: func(result Result) {
		// A read whose leader's node is lost times out, as does one that is cancelled.
		leaderLost := IsLeaderChange(result.Err) || errors.Is(result.Err, kerr.RequestTimedOut) && o.cancelled() == nil
		if !leaderLost || retries == 0 || r.o.Clock.Now().Sub(began)+reading.RetryDelay > o.q.Patience {
			o.done(result)
			return
		}
		o.pause(result, func() { o.beginPatiently(began, retries-1) })
	}}
	attempt.q.Wait = max(0, o.q.Wait-r.o.Clock.Now().Sub(began))
	o.onCancel(func() { attempt.cancel(o.cancelled()) })
	attempt.begin()
}

// pause calls again after reading.RetryDelay, or else ends the read. Meanwhile the read counts as one that waits.
func (o *operation) pause(failed Result, again func()) {
	r := o.reader
	slot := r.waiting.For(auth.PrincipalOf(o.client))
	if !slot.TryGrow(1) {
		o.done(failed)
		return
	}
	failed.Release()
	r.o.Clock.AfterFunc(reading.RetryDelay, func() {
		slot.Release()
		select {
		case <-r.closing:
			o.cancel(errStopping)
		default:
		}
		if err := cmp.Or(o.cancelled(), o.q.rule().Recheck(r.o.Authority, o.client, o.q.Topic)); err != nil {
			o.done(Result{Err: err})
			return
		}
		again()
	})
}
