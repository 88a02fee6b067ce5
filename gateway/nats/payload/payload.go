package payload

import (
	"bytes"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/budget"
)

const (
	// perByte and perItem are upper estimates of the memory for decoding a request and building its response.
	perByte, perItem = 64, 1 << 10
	// unreserved is the memory that a request may use without a reservation.
	unreserved = 1 << 20
)

// Reserve grows an empty reservation by what a payload may expand to, if it passes Check. large is false if that is too little to
// count. It is fast enough for a connection's reading goroutine.
func Reserve(r *budget.Reservation, text []byte) (large bool, err error) {
	items := min(bytes.Count(text, []byte(","))+1, model.MaxItems)
	size := len(text)*perByte + items*perItem
	if size <= unreserved {
		return false, nil
	}
	if !r.GrowAtOnce(size) {
		return false, msg.Errorf(kerr.ThrottlingQuotaExceeded,
			"the node's memory for large requests is in use (--memory); nothing was done, try again")
	}
	return true, nil
}

// Check returns an error if a payload lists too much to be decoded.
func Check(text []byte) error {
	if len(text) <= model.MaxItems {
		return nil
	}
	return model.CheckItems(countItems(text))
}

// countItems counts the objects, strings and nulls that are elements of arrays. For invalid JSON, which is never decoded, the
// result is arbitrary.
func countItems(text []byte) (n int) {
	last, counted := byte(0), false // the previous token, and whether it has counted
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c <= ' ' {
			continue
		}
		if c == ':' && counted { // it was the name of a field
			n--
		}
		if counted = (last == '[' || last == ',') && (c == '{' || c == '"' || c == 'n'); counted {
			n++
		}
		if last = c; c != '"' {
			continue
		}
		for i++; i < len(text) && text[i] != '"'; i++ {
			if text[i] == '\\' {
				i++
			}
		}
	}
	return n
}
