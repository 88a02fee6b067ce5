package schemajson

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/tidwall/pretty"

	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/avro"
	"github.com/troupe/troupe/gateway/schema/jsonschema"
	"github.com/troupe/troupe/gateway/schema/protobuf"
	"github.com/troupe/troupe/gateway/schema/schemaclient"
	"github.com/troupe/troupe/gateway/schema/schemaid"
)

// maxJSON is the limit of a decoded key or value.
const maxJSON = 64 << 20

var languages = map[schema.Type]schema.Lenient{
	schema.Avro: avro.Language{}, schema.JSON: jsonschema.Language{}, schema.Protobuf: protobuf.Language{},
}

// Undecodable is the error for a key or value that can't be decoded, though the registry responds.
type Undecodable struct{ error }

// fetched is the codec of a schema from a registry.
type fetched struct {
	*Codec
	// unusable is why the schema can't convert values.
	unusable error
}

// fetch returns only the errors of requests.
func fetch(ctx context.Context, registry *schemaclient.Client, s *schemaclient.Stored) (*fetched, error) {
	all, err := registry.Dependencies(ctx, s.Subject, s.References, schemaclient.AsText)
	if err != nil {
		return nil, fmt.Errorf("schema %d: %w", s.ID, err)
	}
	if languages[s.Type] == nil {
		return &fetched{unusable: fmt.Errorf("the schema type %q is not supported", s.Type)}, nil
	}
	parsed, err := languages[s.Type].ParseStored(s.Text, all, new(schema.Meter))
	if err != nil {
		return &fetched{unusable: err}, nil
	}
	c, err := New(s, parsed)
	return &fetched{c, cmp.Or(err, s.CheckReadable())}, nil
}

// rendering returns the codec for the readable rendering, or for the standard one.
func (c *Codec) rendering(readable bool) *Codec {
	if readable {
		return c.Readable()
	}
	return c
}

// Encoder encodes JSON with one schema.
type Encoder struct {
	Framing Framing
	// Readable also accepts the rendering of Codec.Readable.
	Readable bool
	// Warn gets the reasons of minor doubts, which are no errors. It may be nil.
	Warn func(error)

	codec *Codec
}

// NewEncoder returns an encoder for a schema. message names a Protobuf message; "" is the file's first one.
func NewEncoder(ctx context.Context, registry *schemaclient.Client, s *schemaclient.Stored, message string) (*Encoder, error) {
	c, err := fetch(ctx, registry, s)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(c.unusable, s.CheckWritable()); err != nil {
		return nil, fmt.Errorf("schema %d: %w", s.ID, err)
	}
	chosen, err := c.Choose(message)
	if err != nil {
		return nil, err
	}
	return &Encoder{codec: chosen}, nil
}

// Encode returns a key or value.
func (e *Encoder) Encode(text []byte) ([]byte, error) {
	data, err := e.codec.rendering(e.Readable).Encode(text, e.Framing, new(schema.Meter))
	if reason := schema.MinorDoubt(err); reason != nil {
		if e.Warn != nil {
			e.Warn(reason)
		}
		return data, nil
	}
	if err != nil && !errors.As(err, new(malformed)) {
		return nil, fmt.Errorf("invalid for schema %d: %w", e.codec.id, err)
	}
	return data, err
}

// Message is Codec.Message for a key or value of the encoder's schema.
func (e *Encoder) Message(p schemaid.Part) string { return e.codec.Message(p) }

// Decoder decodes keys and values with the schemas that they name.
type Decoder struct {
	Registry *schemaclient.Client
	Framing  Framing
	// Readable selects the rendering of Codec.Readable.
	Readable bool

	codecs schemaclient.Cache[schemaid.ID, *fetched]
}

// Decoded is a key or value as JSON.
type Decoded struct {
	// JSON is one line.
	JSON   []byte
	Schema schemaid.ID
	// Message is that of Codec.Message, and Loss that of schema.Lossy.
	Message, Loss string
}

// Decode converts a key or value.
func (d *Decoder) Decode(ctx context.Context, p schemaid.Part) (Decoded, error) {
	id, _, named := p.Schema()
	if !named {
		return Decoded{}, Undecodable{schemaid.ErrNoSchema}
	}
	c, err := d.codec(ctx, id)
	if schemaclient.HasCode(err, schemaclient.SchemaNotFound) {
		return Decoded{}, Undecodable{fmt.Errorf("it names schema %s, which the registry at %s does not have", id, d.Registry)}
	} else if err != nil {
		return Decoded{}, err
	}
	var text []byte
	var loss string
	if err = c.unusable; err == nil {
		text, loss, err = c.rendering(d.Readable).decodeWithLoss(p, d.Framing, maxJSON, new(schema.Meter))
	}
	if err != nil {
		return Decoded{}, Undecodable{fmt.Errorf("schema %s: %.1000s", id, err)}
	}
	return Decoded{JSON: pretty.Ugly(text), Schema: id, Message: c.Message(p), Loss: loss}, nil
}

func (d *Decoder) codec(ctx context.Context, id schemaid.ID) (*fetched, error) {
	return d.codecs.Get(ctx, id, func() (*fetched, error) {
		s, err := d.Registry.ByID(ctx, id, "", schemaclient.AsText)
		if err != nil {
			return nil, err
		}
		return fetch(ctx, d.Registry, s)
	})
}
