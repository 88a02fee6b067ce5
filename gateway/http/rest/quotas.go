package rest

import (
	"errors"

	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/quota"
)

// consume charges the client's quota, or fails if that is overdrawn.
func (r *reader) consume(bytes int) error {
	err := r.q.reader().Quotas().Consume(r.q.client, bytes)
	if t, is := errors.AsType[*quota.Throttled](err); is {
		r.q.usage().Counters().Throttled(r.now(), t.Pause)
	}
	return err
}

func (r *reader) charge(bytes int) {
	r.q.reader().Quotas().Charge(r.q.client, quota.Consumed, float64(bytes))
}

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
