package rest

import (
	"cmp"
	"errors"
	"net/http"

	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/http/jsonstream"
	"github.com/troupe/troupe/gateway/http/registry"
	"github.com/troupe/troupe/gateway/http/registry/serde"
	"github.com/troupe/troupe/gateway/intake"
)

// maxShown bounds what the schemas of the records make of them in one answer, in bytes. The values after it are in base64.
const maxShown = 32 << 20

// deliver responds with records, a ReadRecord each. Without an error the client has received them, as far as the node can know.
// Otherwise its next request gets them again.
func (q *request) deliver(format string, records intake.Records) error {
	if err := q.Context().Err(); err != nil {
		return err // nobody reads the response
	}
	return q.replyWith(func(w *jsonstream.Writer) error {
		var failed error
		left, separator, checked := maxShown, "", ""
		w.EscapeHTML = true
		w.Raw("[")
		err := records(func(r *intake.Record) bool {
			if r.Topic != checked {
				if checked, failed = r.Topic, q.call.CheckRead(r.Topic); failed != nil {
					return false
				}
			}
			w.Raw(separator)
			separator, failed = ",", q.writeRecord(w, format, r, &left)
			return failed == nil
		})
		w.Raw("]\n")
		return cmp.Or(err, failed)
	})
}

func (q *request) writeRecord(w *jsonstream.Writer, format string, r *intake.Record, left *int) error {
	w.Raw(`{"topic":`)
	w.String(r.Topic)
	w.Raw(`,"key":`)
	if err := q.writeShown(w, format, r.Key, left); err != nil {
		return err
	}
	w.Raw(`,"value":`)
	if err := q.writeShown(w, format, r.Value, left); err != nil {
		return err
	}
	w.Raw(`,"partition":`)
	w.Int(int64(r.Partition))
	w.Raw(`,"offset":`)
	w.Int(r.Offset)
	w.Raw("}")
	return w.Err()
}

// writeShown writes a key or value for a consumer of a format. One that has no schema is shown as in the format json, and one that can't
// be read with its schema in base64, so that such a record does not keep a consumer from the ones behind it.
func (q *request) writeShown(w *jsonstream.Writer, format string, stored []byte, left *int) error {
	if schemaFormats[format] == "" || stored == nil {
		writeStored(w, format, stored)
		return nil
	}
	if *left > 0 {
		defer guard.Mark(q.Context())()
		decoded, err := q.api.o.Schemas.Decode(q.Context(), q.client, stored)
		*left -= len(decoded.JSON)
		switch e := new(registry.Error); {
		case errors.As(err, &e) && e.Status() >= http.StatusInternalServerError:
			return schemaError(err)
		case errors.Is(err, serde.ErrNoSchema):
			writeStored(w, formatJSON, stored)
			return nil
		case err == nil:
			if err = guard.Reserve(q.Context(), len(decoded.JSON)); err == nil {
				w.RawBytes(decoded.JSON)
			}
			return err
		case q.Context().Err() != nil:
			return err
		}
	}
	w.Base64(stored)
	return nil
}
