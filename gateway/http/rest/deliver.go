package rest

import (
	"cmp"
	"errors"
	"net/http"

	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/http/jsonstream"
	"github.com/troupe/troupe/gateway/http/registry"
	"github.com/troupe/troupe/gateway/http/registry/serde"
	"github.com/troupe/troupe/gateway/schema/schemaid"
)

// maxShown bounds what the schemas of the records make of them in one answer, in bytes. The values after it are in base64.
const maxShown = 32 << 20

// deliver responds with records, a ReadRecord each. Without an error the client has received them, as far as the node can know.
// Otherwise its next request gets them again.
func (q *request) deliver(format string, records fetch.Records) error {
	if err := q.Context().Err(); err != nil {
		return err // nobody reads the response
	}
	return q.replyWith(func(w *jsonstream.Writer) error {
		var failed error
		left, separator, checked := maxShown, "", ""
		w.EscapeHTML = true
		w.Raw("[")
		err := records(func(r *fetch.Record) bool {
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

// writeRecord writes a ReadRecord.
func (q *request) writeRecord(w *jsonstream.Writer, format string, r *fetch.Record, left *int) error {
	w.Raw(`{"topic":`)
	w.String(r.Topic)
	if err := q.writeShown(w, "key", format, schemaid.Key(&r.Record), left); err != nil {
		return err
	}
	if err := q.writeShown(w, "value", format, schemaid.Value(&r.Record), left); err != nil {
		return err
	}
	w.Raw(`,"partition":`)
	w.Int(int64(r.Partition))
	w.Raw(`,"offset":`)
	w.Int(r.Offset)
	if r.Timestamp != 0 {
		w.Raw(`,"timestamp":`)
		w.Int(r.Timestamp)
	}
	if len(r.Headers) > 0 {
		w.Raw(`,"headers":`)
		w.Headers(r.Headers)
	}
	w.Raw("}")
	return w.Err()
}

// writeShown writes a key or value for a consumer of a format.
func (q *request) writeShown(w *jsonstream.Writer, name, format string, p schemaid.Part, left *int) (err error) {
	stored := p.Data
	s := shown{stored, asBase64}
	switch {
	case format == formatJSON:
		s = showJSON(stored)
	case format != formatBinary && stored != nil && *left > 0:
		defer guard.Mark(q.Context())()
		if s, err = q.showWithSchema(p, left); err != nil {
			return err
		}
	}
	s.write(w, name, usualEncoding(format), w.RawBytes)
	return nil
}

// showWithSchema shows a key or value that has no schema as the format json does, and in base64 one that can't be read with its schema,
// so that such a record does not keep a consumer from the ones behind it.
func (q *request) showWithSchema(p schemaid.Part, left *int) (shown, error) {
	decoded, err := q.api.o.Schemas.Decode(q.Context(), q.client, p, serde.Options{Framing: q.framing})
	*left -= len(decoded.JSON)
	switch e := new(registry.Error); {
	case errors.As(err, &e) && e.Status() >= http.StatusInternalServerError:
		return shown{}, schemaError(err)
	case errors.Is(err, serde.ErrNoSchema), err != nil && p.Header != nil && beginsAsDocument(p.Data): // of another registry
		return showJSON(p.Data), q.Context().Err()
	case err == nil:
		return shown{decoded.JSON, asSchema}, guard.Reserve(q.Context(), len(decoded.JSON))
	}
	return shown{p.Data, asBase64}, q.Context().Err()
}

// beginsAsDocument reports whether bytes begin as a JSON object or array does. A payload of Avro or Protobuf can be a valid JSON
// scalar by chance: Avro's 27 is the byte "6".
func beginsAsDocument(b []byte) bool { return len(b) > 0 && (b[0] == '{' || b[0] == '[') }
