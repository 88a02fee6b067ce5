package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/gateway/http/console/search"
	"github.com/troupe/troupe/gateway/http/registry"
	"github.com/troupe/troupe/gateway/http/registry/serde"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/gateway/schema/schemajson"
)

// decoding is how a request reads the records of its topic. The lanes of a search share it.
type decoding struct {
	keys, values decoder
	// context is the registry's context that the user has chosen, with its dot.
	context string
	framing schemajson.Framing
	// refresh updates the node's schemas, before the first one is used.
	refresh sync.Once
	// reason is why a key or value could not be decoded, the first time that this happened.
	reason atomic.Pointer[string]
	// unavailable is set if that was ever the fault of the registry.
	unavailable atomic.Bool
}

// decoder reads either the keys or the values.
type decoder struct {
	q *request
	// side is key or value.
	side   string
	format search.Format
}

var contextName = lazyregexp.New(`^[\w.-]{0,255}$`)

// chooseFormats applies the parameters key_format, value_format, context and bytes_with_length. It is called before anything is decoded
// or encoded.
func (q *request) chooseFormats(given url.Values) error {
	name := given.Get("context")
	if !contextName.MatchString(name) {
		return fail(http.StatusUnprocessableEntity, "invalid context: got %.40q, want a name of letters, digits, dots, _ and -", name)
	}
	q.decoding.context = "." + strings.TrimPrefix(name, ".")
	framing, err := serde.ParseFraming(given.Get(serde.FramingParameter), q.console.o.Admin().Image().Level())
	if err != nil {
		return fail(http.StatusUnprocessableEntity, "%v", err)
	}
	q.decoding.framing = framing
	q.decoding.keys, q.decoding.values = decoder{q: q, side: "key"}, decoder{q: q, side: "value"}
	for _, d := range []*decoder{&q.decoding.keys, &q.decoding.values} {
		if d.format, err = search.ParseFormat(given.Get(d.side + "_format")); err != nil {
			return fail(http.StatusUnprocessableEntity, "invalid %s_format: %v", d.side, err)
		}
	}
	return nil
}

// schemaOptions returns the options for the keys or the values of the request's topic, with the schemas that all nodes have by now.
func (q *request) schemaOptions(ctx context.Context, side string, readable bool) serde.Options {
	q.decoding.refresh.Do(func() { q.console.o.Schemas.Refresh(ctx) })
	subject := catalog.InContext(q.decoding.context, q.PathValue("topic")+"-"+side)
	return serde.Options{Framing: q.decoding.framing, Readable: readable, Subject: subject}
}

// decode returns the JSON that a schema or the format makes of a key or value, or serde.ErrNoSchema if neither applies.
// Most numbers begin like a schema's id, so a format of a fixed size comes first. The others come after the schema.
func (d *decoder) decode(ctx context.Context, p schemaid.Part, readable bool) (serde.Decoded, error) {
	size := d.format.Size()
	if size > 0 && len(p.Data) == size && p.Header == nil {
		return serde.Decoded{JSON: d.format.Fixed(p.Data)}, nil
	}
	if _, _, named := p.Schema(); named && d.q.console.o.Serde != nil {
		decoded, err := d.q.console.o.Serde.Decode(ctx, d.q.client, p, d.q.schemaOptions(ctx, d.side, readable))
		if err == nil || !d.readsWithoutSchema(p, err) {
			return decoded, err
		}
	}
	switch {
	case p.Data == nil:
	case size > 0 && len(p.Data) == size:
		return serde.Decoded{JSON: d.format.Fixed(p.Data)}, nil
	case size > 0:
		return serde.Decoded{}, fmt.Errorf("got %d bytes, want %d for the format %s", len(p.Data), size, d.format)
	case d.format == search.JSON && schema.IsJSON(p.Data) && isText(p.Data):
		return serde.Decoded{JSON: p.Data}, nil
	case d.format == search.JSON:
		return serde.Decoded{}, errNotJSON
	}
	return serde.Decoded{}, serde.ErrNoSchema
}

var errNotJSON = errors.New("it is not valid JSON")

// readsWithoutSchema reports whether a part can be read although the schema that it seems to name is not registered. Any bytes can
// begin like an id, and JSON can have a header for another registry.
func (d *decoder) readsWithoutSchema(p schemaid.Part, err error) bool {
	e, ok := errors.AsType[*registry.Error](err)
	return ok && e.Status() == http.StatusNotFound && (d.format != search.Auto || p.Header != nil && isDocument(p.Data))
}

// isDocument reports whether bytes are an object or an array of JSON.
func isDocument(b []byte) bool { return len(b) > 0 && (b[0] == '{' || b[0] == '[') && schema.IsJSON(b) }

// remember keeps the reason why a search or a download could not decode something.
func (d *decoder) remember(ctx context.Context, err error) {
	if err == nil || errors.Is(err, serde.ErrNoSchema) || ctx.Err() != nil {
		return
	}
	all := &d.q.decoding
	if e, ok := errors.AsType[*registry.Error](err); ok && e.Status() >= http.StatusInternalServerError {
		all.unavailable.Store(true)
	}
	if all.reason.Load() == nil {
		reason := fmt.Sprintf("a %s: %.300s", d.side, errorOf(err, d.q.client).Message)
		all.reason.CompareAndSwap(nil, &reason)
	}
}

// reasonFor returns why something could not be decoded, if that has happened to any of the records that were counted.
func (d *decoding) reasonFor(undecoded int64) string {
	if reason := d.reason.Load(); reason != nil && undecoded > 0 {
		return *reason
	}
	return ""
}

// reader returns the decoder for a search.
func (d *decoder) reader(alsoStored bool) search.Reader {
	decode := func(ctx context.Context, p schemaid.Part, stored bool) (search.Decoded, error) {
		decoded, err := d.decode(ctx, p, !stored)
		d.remember(ctx, err)
		return search.Decoded{JSON: decoded.JSON, Avro: decoded.Type == schema.Avro}, err
	}
	return search.Reader{Format: d.format, AlsoStored: alsoStored, Decode: decode}
}
