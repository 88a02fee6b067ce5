package rest

import (
	"math"
	"slices"
	"strconv"
	"time"
)

// deliveryHeader has the number of a response to a request for records.
const deliveryHeader = "Troupe-Delivery"

var afterDelivery = parameter{Name: "after", In: "query", Schema: aNumber,
	Description: "acknowledges the response with this " + deliveryHeader + ", or none with 0; from then on, only such records are read"}

// receipts decides when a consumer's client has received a response: once it is sent or, if the client acknowledges, when it says so.
type receipts struct {
	acknowledges bool
	// last is the number of the last response, and accept counts its records as read. It is nil if that has happened, or is not to happen.
	last   int64
	accept func()
}

// newReceipts begins at a number that the client has not had from an earlier consumer.
func newReceipts(now time.Time) receipts { return receipts{last: now.UnixMilli() * 1000} }

// acknowledge applies the request's parameter after, if it has one and its route takes it.
func (r *receipts) acknowledge(q *request) error {
	if !q.URL.Query().Has(afterDelivery.Name) || !slices.Contains(queryNames(q.Pattern), afterDelivery.Name) {
		return nil
	}
	after, err := q.number(afterDelivery.Name, 0, math.MaxInt)
	if err != nil {
		return err
	}
	if r.acknowledges = true; r.accept != nil && int64(after) == r.last {
		r.accept()
		r.accept = nil
	}
	return nil
}

// warnOfUnacknowledged is for a client that has forgotten the parameter.
func (r *receipts) warnOfUnacknowledged(q *request) {
	if r.accept != nil && !q.URL.Query().Has(afterDelivery.Name) {
		q.warn("the last response is not acknowledged, so its records count as unread: add after, with its %s", deliveryHeader)
	}
}

// begin numbers the next response. The records of the last one come again unless they were acknowledged.
func (r *receipts) begin(q *request) {
	r.warnOfUnacknowledged(q)
	r.last, r.accept = r.last+1, nil
	q.call.Header().Set(deliveryHeader, strconv.FormatInt(r.last, 10))
}

// sent is called after a response with records, with the function that counts them as read.
func (r *receipts) sent(accept func()) {
	if r.acknowledges {
		r.accept = accept
	} else {
		accept()
	}
}

// void keeps the last response from being acknowledged, as the consumer's positions change.
func (r *receipts) void() { r.accept = nil }
