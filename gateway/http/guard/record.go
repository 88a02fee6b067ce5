package guard

import (
	"bytes"
	"slices"
	"strings"

	"github.com/troupe/troupe/wal/record"
)

// Detach returns a copy of a record that shares no memory with its batch, and so may outlive the batch's reservation.
func Detach(r record.Record) record.Record {
	r.Key, r.Value, r.Headers = bytes.Clone(r.Key), bytes.Clone(r.Value), slices.Clone(r.Headers)
	for i, h := range r.Headers {
		r.Headers[i] = record.Header{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)}
	}
	return r
}
