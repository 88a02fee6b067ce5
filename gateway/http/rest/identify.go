package rest

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe/troupe/gateway/broker/model"
)

const (
	// idempotencyKey is the header with which a client sends the same records again.
	idempotencyKey = "Idempotency-Key"
	// maxIdentityBytes is the limit of its value, to which the index of each record is added.
	maxIdentityBytes = 200
)

// identify gives the records of a request with an id of its own ids, too.
func (q *request) identify(records []model.Outgoing) error {
	id := strings.Join(slices.Compact(slices.Clone(q.Header.Values(idempotencyKey))), ", ") // two ids are invalid
	if id == "" {
		return nil
	}
	if len(id) > maxIdentityBytes || strings.ContainsFunc(id, func(r rune) bool { return r < '!' || r > '~' }) {
		return fail(http.StatusUnprocessableEntity, "the %s %.100q is not valid: it has up to %d letters, digits and signs, and no "+
			"spaces; nothing was published", idempotencyKey, id, maxIdentityBytes)
	}
	for i := range records {
		records[i].ID = recordID(id, i)
	}
	return nil
}

// recordID returns the id of a record in a request: the key itself for the first one, and KEY/INDEX for the others. A key that looks like
// the id of such a later record gets a suffix with a space, which no key has. Ids are stored, so retries need them to stay the same.
func recordID(key string, index int) string {
	if index > 0 {
		return key + "/" + strconv.Itoa(index)
	}
	slash := strings.LastIndexByte(key, '/')
	last := key[slash+1:]
	if n, _ := strconv.Atoi(last); slash > 0 && n > 0 && n < maxRecords && strconv.Itoa(n) == last {
		return key + " 0"
	}
	return key
}
