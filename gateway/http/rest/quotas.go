package rest

import (
	"cmp"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/quota"
)

// consume charges the client's quota, or fails if that is overdrawn.
func (r *reader) consume(bytes int) error { return r.q.reader().Quotas().Consume(r.q.client, bytes) }

// payForPending charges all partitions of a response together. One by one, the first would overdraw the quota, the next would fail the
// request, and the client would never get a record.
func (r *reader) payForPending() error {
	size := 0
	for _, f := range r.pending {
		size += f.Size()
	}
	if size == 0 {
		return nil
	}
	return r.consume(size)
}

// pay charges a stream's result, which was fetched from next. If the quota is overdrawn, it releases the result, waits, and fetches again.
// That fetch is paid in advance, or else the partitions of this node would always use up the quota before those of others respond.
func (r *reader) pay(f *fetched, next int64) *fetched {
	size := f.Size()
	if size == 0 || r.consume(size) == nil {
		return f
	}
	f.Release()
	for err := r.consume(size); err != nil; err = r.consume(size) {
		r.failures[f.index].Store(model.ErrorOf(err))
		if !r.passes(err) || r.ctx.Err() != nil {
			f.err = cmp.Or(r.ctx.Err(), error(errStreamEnded))
			return f
		}
	}
	f = r.fetch(f.index, next, 0)
	r.q.reader().Quotas().Charge(r.q.client, quota.Consumed, float64(f.Size()-size))
	return f
}
