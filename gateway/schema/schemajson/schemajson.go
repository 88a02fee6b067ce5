// Package schemajson converts between JSON and the keys and values of Confluent's wire format, for produce and consume. It has the
// schemas from any registry, and converts with the codecs of ours, so the JSON is that of the REST API and the console.
package schemajson

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"unicode/utf8"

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

type codec struct {
	schema.Codec
	stored *schemaclient.Stored
	parsed schema.Schema
	// isBytes is set for the Avro schema "bytes", whose values have no length.
	isBytes bool
	// unusable is why the schema can't convert values.
	unusable error
}

// newCodec returns only the errors of requests.
func newCodec(ctx context.Context, registry *schemaclient.Client, s *schemaclient.Stored) (*codec, error) {
	all, err := registry.Dependencies(ctx, s.Subject, s.References, schemaclient.AsText)
	if err != nil {
		return nil, fmt.Errorf("schema %d: %w", s.ID, err)
	}
	c := &codec{stored: s}
	if languages[s.Type] == nil {
		c.unusable = fmt.Errorf("the schema type %q is not supported", s.Type)
		return c, nil
	}
	if c.parsed, c.unusable = languages[s.Type].ParseStored(s.Text, all, new(schema.Meter)); c.unusable == nil {
		c.Codec, c.unusable = c.parsed.Codec()
		c.isBytes = s.Type == schema.Avro && avro.IsBytes(c.parsed)
	}
	return c, nil
}

// Encoder encodes JSON with one schema.
type Encoder struct{ codec *codec }

// NewEncoder returns an encoder for a schema. message names a Protobuf message; "" is the file's first one.
func NewEncoder(ctx context.Context, registry *schemaclient.Client, s *schemaclient.Stored, message string) (*Encoder, error) {
	c, err := newCodec(ctx, registry, s)
	if err != nil {
		return nil, err
	}
	if err = errors.Join(c.unusable, s.CheckWritable()); err == nil && message != "" {
		chooser, ok := c.Codec.(schema.Chooser)
		if !ok {
			return nil, fmt.Errorf("schema %d has the type %s, and only Protobuf has messages to choose from", s.ID, s.Type)
		}
		c.Codec, err = chooser.Choose(message)
	}
	if err != nil {
		return nil, fmt.Errorf("schema %d: %w", s.ID, err)
	}
	return &Encoder{c}, nil
}

// libraryPrefix matches how the libraries begin an error. Their line numbers would contradict those of the input.
var libraryPrefix = regexp.MustCompile(`^(avro( json)?: |proto:[\s\x{a0}]+(\(line \d+:\d+\): )?|the value does not match its schema: )+`)

// Encode returns a key or value.
func (e *Encoder) Encode(text []byte) ([]byte, error) {
	if err := checkJSON(text); err != nil {
		return nil, err
	}
	data, err := e.codec.Encode(text, new(schema.Meter))
	if err == nil && e.codec.stored.Type == schema.Avro {
		err = avro.CheckLosses(e.codec.parsed, bytes.TrimSpace(text))
	}
	if err != nil {
		return nil, fmt.Errorf("invalid for schema %d: %.1000s", e.codec.stored.ID, libraryPrefix.ReplaceAllString(err.Error(), ""))
	}
	if e.codec.isBytes {
		_, size := binary.Varint(data)
		data = data[size:]
	}
	return append(schemaid.Prefix(e.codec.stored.ID), data...), nil
}

// checkJSON rejects what is not one JSON value, and what a codec would convert with a loss.
func checkJSON(text []byte) error {
	if !utf8.Valid(text) {
		return errors.New("not valid UTF-8; save the input as UTF-8")
	}
	if !json.Valid(text) {
		return fmt.Errorf("not valid JSON: %w", json.Unmarshal(text, new(json.RawMessage)))
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	return checkMembers(d)
}

// checkMembers reads a valid value, and returns an error if one of its objects has a name twice.
func checkMembers(d *json.Decoder) error {
	opening, err := d.Token()
	if _, nests := opening.(json.Delim); !nests {
		return err
	}
	names := map[json.Token]bool{}
	for d.More() {
		if opening == json.Delim('{') {
			name, err := d.Token()
			if err != nil {
				return err
			}
			if names[name] {
				return fmt.Errorf("ambiguous: the field %q occurs twice", name)
			}
			names[name] = true
		}
		if err := checkMembers(d); err != nil {
			return err
		}
	}
	_, err = d.Token()
	return err
}

// Decoder decodes keys and values with the schemas that they name.
type Decoder struct {
	Registry *schemaclient.Client

	codecs schemaclient.Cache[schemaid.ID, *codec]
}

// Decode returns a key or value as one line of JSON, and the id or GUID of its schema.
func (d *Decoder) Decode(ctx context.Context, p schemaid.Part) ([]byte, schemaid.ID, error) {
	id, _, named := p.Schema()
	if !named {
		return nil, id, Undecodable{schemaid.ErrNoSchema}
	}
	c, err := d.codecs.Get(ctx, id, func() (*codec, error) {
		s, err := d.Registry.ByID(ctx, id, "", schemaclient.AsText)
		if err != nil {
			return nil, err
		}
		return newCodec(ctx, d.Registry, s)
	})
	if schemaclient.HasCode(err, schemaclient.SchemaNotFound) {
		return nil, id, Undecodable{fmt.Errorf("it names schema %s, which the registry at %s does not have", id, d.Registry)}
	} else if err != nil {
		return nil, id, err
	}
	text, err := c.decode(p)
	if err != nil {
		return nil, id, Undecodable{fmt.Errorf("schema %s: %.1000s", id, libraryPrefix.ReplaceAllString(err.Error(), ""))}
	}
	return text, id, nil
}

func (c *codec) decode(p schemaid.Part) ([]byte, error) {
	data, err := p.Payload(c.stored.Type == schema.Protobuf)
	if err = errors.Join(c.unusable, c.stored.CheckReadable(), err); err != nil {
		return nil, err
	}
	if c.isBytes {
		data = slices.Concat(binary.AppendVarint(nil, int64(len(data))), data)
	}
	text, err := c.Decode(data, maxJSON, new(schema.Meter))
	if err != nil || c.stored.Type != schema.JSON {
		return text, err
	}
	if !utf8.Valid(text) {
		return nil, errors.New("the JSON is not valid UTF-8")
	}
	var line bytes.Buffer
	err = json.Compact(&line, text)
	return line.Bytes(), err
}
