package rest

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe/troupe/gateway/intake"
)

const (
	// idempotencyKey is the header with which a client sends the same records again.
	idempotencyKey = "Idempotency-Key"
	// maxIdentityBytes is the limit of its value, to which the index of each record is added.
	maxIdentityBytes = 200
)

// identify gives the records of a request with an id of its own ids, too: the same as NATS clients would send for them.
func (q *request) identify(records []intake.Outgoing) error {
	id := strings.Join(slices.Compact(slices.Clone(q.Header.Values(idempotencyKey))), ", ") // two ids are invalid
	if id == "" {
		return nil
	}
	if len(id) > maxIdentityBytes || strings.ContainsFunc(id, func(r rune) bool { return r < '!' || r > '~' }) {
		return fail(http.StatusUnprocessableEntity, "the %s %.100q is not valid: it has up to %d letters, digits and signs, and no "+
			"spaces; nothing was published", idempotencyKey, id, maxIdentityBytes)
	}
	for i := range records {
		if records[i].ID = id; i > 0 {
			records[i].ID += "/" + strconv.Itoa(i)
		}
	}
	return nil
}
