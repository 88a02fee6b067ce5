package console

import (
	"context"
	"errors"
	"net/http"
	"unicode/utf8"

	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/http/console/search"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/http/registry"
	"github.com/troupe/troupe/gateway/http/registry/serde"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/gateway/schema/schemajson"
	"github.com/troupe/troupe/wal/record"
)

// Message is a record for the pages. Key and Value are nil for null.
type Message struct {
	Partition int32    `json:"partition"`
	Offset    int64    `json:"offset"`
	Time      int64    `json:"time"`
	Key       *Data    `json:"key"`
	Value     *Data    `json:"value"`
	Headers   []Header `json:"headers"`
	// MoreHeaders is the number of headers that are left out.
	MoreHeaders int `json:"more_headers,omitempty"`
	// Size is that of all parts together, in bytes.
	Size int `json:"size"`
}

// Header is a header of a message.
type Header struct {
	Name  string `json:"name"`
	Value *Data  `json:"value"`
}

// Data is a key or a value. It is in Text if it is text, or if a schema has made text of it, and otherwise in Bytes.
type Data struct {
	Size  int    `json:"size"`
	Text  string `json:"text,omitempty"`
	Bytes []byte `json:"bytes,omitempty"`
	// Cut is set if there is more.
	Cut bool `json:"cut,omitempty"`
	// Schema is the id of the schema that the data names, and Type the schema's. Unreadable says why it could not be used.
	Schema     int         `json:"schema,omitempty"`
	Type       schema.Type `json:"type,omitempty"`
	Unreadable string      `json:"unreadable,omitempty"`
}

// messageCopies is the memory for a message as JSON, in which a byte can take six, as a multiple of its size.
const messageCopies = 20

// newMessage returns a message with at most limit bytes of the text that schemas make. It reserves the memory for sending it.
func (q *request) newMessage(h *search.Hit, limit int) (*Message, error) {
	release := guard.Mark(q.Context())
	m := &Message{Partition: h.Partition, Offset: h.Offset, Time: h.Timestamp, Size: h.Size, Headers: make([]Header, len(h.Headers)),
		MoreHeaders: h.MoreHeaders, Key: q.newData(schemaid.Key(&h.Record), h.KeySize, limit),
		Value: q.newData(schemaid.Value(&h.Record), h.ValueSize, limit)}
	release()
	for i, f := range h.Headers {
		m.Headers[i] = Header{f.Key, plainData(f.Value, len(f.Value))}
	}
	size := search.Held(&h.Record, 0)
	for _, d := range []*Data{m.Key, m.Value} {
		if d != nil && d.Type != "" {
			size += len(d.Text)
		}
	}
	return m, guard.Reserve(q.Context(), messageCopies*size)
}

func (q *request) newData(p schemaid.Part, size, limit int) *Data {
	b := p.Data
	id, _, named := p.Schema()
	if !named || q.console.o.Serde == nil {
		return plainData(b, size)
	}
	if size > len(b) {
		d := plainData(b, size)
		d.Schema = id.Number
		return d
	}
	decoded, err := q.console.o.Serde.Decode(q.Context(), q.client, p, serde.Options{Framing: schemajson.WithLength})
	if err != nil { // any bytes can begin like this
		d := plainData(b, size)
		d.Schema, d.Unreadable = id.Number, errorOf(err, q.client).Message
		return d
	}
	text := cutText(decoded.JSON, limit)
	return &Data{Size: size, Text: string(text), Cut: len(text) < len(decoded.JSON), Schema: decoded.SchemaID, Type: decoded.Type, Bytes: b}
}

// plainData returns data without a schema, of which b has at least the beginning.
func plainData(b []byte, size int) *Data {
	if b == nil {
		return nil
	}
	d := &Data{Size: size, Cut: len(b) < size}
	text := b
	if d.Cut {
		text = cutText(b, len(b))
	}
	if isText(text) {
		d.Text = string(text)
	} else {
		d.Bytes = b
	}
	return d
}

// cutText returns at most limit bytes of a text, without a part of a character at the end.
func cutText(b []byte, limit int) []byte {
	b = b[:min(len(b), limit)]
	for back := 1; back <= min(len(b), utf8.UTFMax-1); back++ {
		if start := len(b) - back; utf8.RuneStart(b[start]) {
			if !utf8.FullRune(b[start:]) {
				return b[:start]
			}
			break
		}
	}
	return b
}

// isText reports whether people can read the bytes.
func isText(b []byte) bool {
	if !utf8.Valid(b) {
		return false
	}
	for _, c := range b {
		if c < ' ' && c != '\n' && c != '\r' && c != '\t' {
			return false
		}
	}
	return true
}

// decodeValue is the search.Decode for the client's rights.
func (q *request) decodeValue(ctx context.Context, value schemaid.Part) (json []byte, unions, ok bool) {
	if q.console.o.Serde == nil {
		return nil, false, false
	}
	d, err := q.console.o.Serde.Decode(ctx, q.client, value, serde.Options{Framing: schemajson.WithLength})
	// Any bytes can begin like a value with a schema, so an id that is not registered means nothing.
	if e, ok := errors.AsType[*registry.Error](err); ok && e.Status() != http.StatusNotFound && ctx.Err() == nil {
		q.undecoded.CompareAndSwap(nil, e)
	}
	return d.JSON, d.Type == schema.Avro, err == nil
}

// hasKeySchema reports whether the keys of a topic may have a schema, so that their bytes are not what people search for.
func (q *request) hasKeySchema(topic string) bool {
	if q.console.o.Schemas == nil {
		return false
	}
	defer guard.Mark(q.Context())()
	s, err := q.console.o.Schemas.Subject(q.Context(), q.client, topic+"-key")
	return err != nil || len(s.Versions) > 0
}

// fetcher returns what reads the partitions of a topic for a search.
func (q *request) fetcher(topic string) search.Fetch {
	records := q.console.o.Broker().Reader()
	return func(ctx context.Context, p int32, ask model.FetchRequest, visit func(*record.Record) bool) (model.FetchStatus, error) {
		f, err := records.Fetch(ctx, q.client, topic, p, ask)
		defer f.Release()
		if err == nil {
			err = f.Visit(ctx, 0, func() error { return q.call.CheckRead(topic) }, func(r *fetch.Record) bool { return visit(&r.Record) })
		}
		return f.Status, err
	}
}
