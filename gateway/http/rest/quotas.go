package rest

import (
	"cmp"

	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/quota"
)

// consume charges the client's quota, or fails if that is overdrawn.
func (r *reader) consume(bytes int) error { return r.q.reader().Quotas().Consume(r.q.client, bytes) }

// recordOverhead is about what a record takes in a batch besides its key, value and headers.
const recordOverhead = 8

// takePaid is take for a response, whose partitions it charges together. One by one, the first would overdraw the quota, the next would
// fail the request, and the client would never get a record. What was read and does not fit into the response is refunded.
func (r *reader) takePaid(limit, maxBytes int) (fetch.Records, error) {
	paid, records := 0, r.take(limit, maxBytes)
	for _, f := range r.pending {
		paid += f.Size()
	}
	if paid == 0 {
		return records, nil
	}
	if err := r.consume(paid); err != nil {
		return nil, err
	}
	return func(visit func(*fetch.Record) bool) error {
		left, unsent := allowance{limit, maxBytes}, paid
		err := records(func(one *fetch.Record) bool {
			left.spend(one)
			unsent -= one.Size() + recordOverhead
			return visit(one)
		})
		if !left.open() && unsent > 0 {
			r.q.reader().Quotas().Refund(r.q.client, quota.Consumed, float64(unsent))
		}
		return err
	}, nil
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
