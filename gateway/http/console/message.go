package console

import (
	"context"
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/http/console/search"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/http/registry/serde"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/schemaid"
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
	// HeadersCut is set if headers, or the ends of their names or values, are left out.
	HeadersCut bool `json:"headers_cut,omitempty"`
	// Size is that of all parts together, in bytes.
	Size int `json:"size"`
}

// Header is a header of a message.
type Header struct {
	Name  string `json:"name"`
	Value *Data  `json:"value"`
}

// Data is a key or a value. It is in Text if it is text, and otherwise in Bytes. It is in both if a schema or a format has made text of it.
type Data struct {
	Size  int    `json:"size"`
	Text  string `json:"text,omitempty"`
	Bytes []byte `json:"bytes,omitempty"`
	// Cut is set if there is more.
	Cut bool `json:"cut,omitempty"`
	// Schema is the id of the schema that the data names, and Type the schema's. Message is the name of a Protobuf message.
	Schema  int         `json:"schema,omitempty"`
	Type    schema.Type `json:"type,omitempty"`
	Message string      `json:"message,omitempty"`
	// Unreadable says why the schema or the format could not be used.
	Unreadable string `json:"unreadable,omitempty"`
}

// messageCopies is the memory for a message as JSON, in which a byte can take six, as a multiple of its size.
const messageCopies = 20

// newMessage returns a message with at most limit bytes of the text that schemas make. It reserves the memory for sending it.
func (q *request) newMessage(h *search.Hit, limit int) (*Message, error) {
	release := guard.Mark(q.Context())
	m := &Message{Partition: h.Partition, Offset: h.Offset, Time: h.Timestamp, Size: h.Size, Headers: make([]Header, len(h.Headers)),
		MoreHeaders: h.MoreHeaders, Key: q.decoding.keys.newData(schemaid.Key(&h.Record), h.KeySize, limit),
		Value: q.decoding.values.newData(schemaid.Value(&h.Record), h.ValueSize, limit)}
	release()
	shown := h.KeySize + h.ValueSize
	for i, f := range h.Headers {
		m.Headers[i] = Header{f.Key, plainData(f.Value, len(f.Value))}
		shown += len(f.Key) + len(f.Value)
	}
	m.HeadersCut = shown < h.Size || h.MoreHeaders > 0
	size := search.Held(&h.Record, 0)
	for _, d := range []*Data{m.Key, m.Value} {
		if d != nil && d.Bytes != nil {
			size += len(d.Text)
		}
	}
	return m, guard.Reserve(q.Context(), messageCopies*size)
}

// newData returns a key or value of a size, of which p may have only the beginning.
func (d *decoder) newData(p schemaid.Part, size, limit int) *Data {
	data := d.withoutSchema(p.Data, size)
	if data == nil {
		return nil
	}
	id, _, named := p.Schema()
	if data.Cut {
		if named && d.q.console.o.Serde != nil {
			data.Schema = id.Number
		}
		return data
	}
	decoded, err := d.decode(d.q.Context(), p, true)
	switch {
	case errors.Is(err, serde.ErrNoSchema):
		return data
	case err != nil:
		data.Unreadable = errorOf(err, d.q.client).Message
		return data
	case decoded.Type == "" && d.format == search.JSON:
		return data
	}
	text := cutText(decoded.JSON, limit)
	return &Data{Size: size, Text: string(text), Cut: len(text) < len(decoded.JSON), Schema: decoded.SchemaID, Type: decoded.Type,
		Message: decoded.Message, Bytes: p.Data}
}

// withoutSchema returns data as text or as bytes, by the format.
func (d *decoder) withoutSchema(b []byte, size int) *Data {
	data := plainData(b, size)
	switch {
	case len(b) == 0:
	case d.format.IsBinary():
		data.Text, data.Bytes = "", b
	case d.format == search.Text && data.Bytes != nil:
		data.Text = strings.ToValidUTF8(string(b), "\ufffd")
	}
	return data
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
