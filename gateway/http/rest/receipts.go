package rest

import (
	"math"
	"net/http"
	"slices"
	"strconv"
	"time"
)

// deliveryHeader has the number of a response to a request for records.
const deliveryHeader = "Troupe-Delivery"

var afterDelivery = parameter{Name: "after", In: "query", Schema: aNumber,
	Description: "acknowledges the response with this " + deliveryHeader + ", or none with 0; from then on, only such records are read"}

// receipts decides when a consumer's client has received a response. If it acknowledges, that is when it says so. Otherwise it is with its
// next request, unless one has overtaken the response: then the client may have given up the poll, and has to show that it carries on.
type receipts struct {
	acknowledges, isOvertaken bool
	// last is the number of the last response, and accept counts its records as read. It is nil if that has happened, or is not to happen.
	last   int64
	accept func()
	// isUnread means that the last response has records which don't count as read with just any request.
	isUnread bool
}

// newReceipts begins at a number that the client has not had from an earlier consumer.
func newReceipts(now time.Time) receipts { return receipts{last: now.UnixMilli() * 1000} }

// acknowledge applies what a request shows. isEarly means that it arrived before the last response began.
func (r *receipts) acknowledge(q *request, isEarly bool) error {
	received := !r.acknowledges && q.Method != http.MethodDelete && !(isEarly && q.Pattern == commitPattern)
	if q.URL.Query().Has(afterDelivery.Name) && slices.Contains(queryNames(q.Pattern), afterDelivery.Name) {
		after, err := q.number(afterDelivery.Name, 0, math.MaxInt)
		if err != nil {
			return err
		}
		r.acknowledges, received = true, int64(after) == r.last
	}
	if (received || !r.isUnread) && r.accept != nil {
		r.accept()
		r.accept, r.isUnread = nil, false
	}
	return nil
}

// warnOfUnread is for a poll, which gets those records again, and for a commit, which leaves them out.
func (r *receipts) warnOfUnread(q *request) {
	if r.isUnread && r.acknowledges {
		q.warn("the records of the last response count as unread: acknowledge each response in the next request, with after=%d for "+
			"that one", r.last)
	}
}

// begin numbers the next response. The records of the last one come again unless they count as read.
func (r *receipts) begin(q *request) {
	r.warnOfUnread(q)
	r.last, r.accept, r.isUnread = r.last+1, nil, false
	q.call.Header().Set(deliveryHeader, strconv.FormatInt(r.last, 10))
}

// sent is called after a response with records, with the function that counts them as read.
func (r *receipts) sent(accept func()) {
	r.accept, r.isUnread = accept, r.acknowledges || r.isOvertaken
}

// void keeps the last response from being acknowledged, as the consumer's positions change.
func (r *receipts) void() { r.accept = nil }

// isAwaited reports whether the last response has records, and the client has yet to show that it has finished them.
func (r *receipts) isAwaited() bool { return r.accept != nil }
