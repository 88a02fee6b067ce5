// Package schemajson converts between JSON and the keys and values of Confluent's wire format, for the command line, the REST API and
// the console. Callers of Codec supply the schema and the meter. Encoder and Decoder get the schemas from any registry, over HTTP.
package schemajson

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"unicode/utf8"

	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/avro"
	"github.com/troupe/troupe/gateway/schema/schemaclient"
	"github.com/troupe/troupe/gateway/schema/schemaid"
)

// Framing is how a value of the Avro schema "bytes" is stored. A record does not tell which one it has.
type Framing bool

const (
	// Raw is the bytes alone, as Confluent's serializers write them.
	Raw Framing = false
	// WithLength is Avro's binary encoding.
	WithLength Framing = true
)

// Codec converts the keys and values of one schema. It is safe for concurrent use.
type Codec struct {
	values  schema.Codec
	id      int
	kind    schema.Type
	isBytes bool
	// unwritable names a rule of the schema that a writer has to execute.
	unwritable error
}

// New returns the codec of a parsed schema, whose id, type and rules are in s.
func New(s *schemaclient.Stored, parsed schema.Schema) (*Codec, error) {
	values, err := parsed.Codec()
	if err != nil {
		return nil, err
	}
	return &Codec{values, s.ID, s.Type, s.Type == schema.Avro && avro.IsBytes(parsed), s.CheckWritable()}, nil
}

// Readable returns a codec that decodes to the readable rendering: decimals are numbers with all their digits, and dates, times and
// UUIDs are text. It encodes that rendering, and all that c does.
func (c *Codec) Readable() *Codec {
	readable := *c
	if values, ok := c.values.(schema.Readable); ok {
		readable.values = values.Readable()
	}
	return &readable
}

// Choose returns a codec that encodes the Protobuf message with this name, which may lack the package. For "", it returns c.
func (c *Codec) Choose(message string) (*Codec, error) {
	if message == "" {
		return c, nil
	}
	chooser, ok := c.values.(schema.Chooser)
	if !ok {
		return nil, fmt.Errorf("schema %d has the type %s, and only Protobuf has messages to choose from", c.id, c.kind)
	}
	values, err := chooser.Choose(message)
	if err != nil {
		return nil, fmt.Errorf("schema %d: %w", c.id, err)
	}
	chosen := *c
	chosen.values = values
	return &chosen, nil
}

// Message returns the full name of the Protobuf message that a key or value is. It is "" for other types, and for invalid indexes.
func (c *Codec) Message(p schemaid.Part) string {
	chooser, ok := c.values.(schema.Chooser)
	if !ok {
		return ""
	}
	data, err := p.Payload(true)
	if err != nil {
		return ""
	}
	return chooser.TypeOf(data)
}

// Encode returns a key or value, also if the error is a schema.Doubt.
func (c *Codec) Encode(text []byte, f Framing, m *schema.Meter) ([]byte, error) {
	if c.unwritable != nil {
		return nil, c.unwritable
	}
	if err := checkJSON(text, m); err != nil {
		return nil, err
	}
	data, err := c.values.Encode(text, m)
	if err != nil && !schema.IsDoubt(err) {
		return nil, libraryError{err}
	}
	if c.isBytes && f == Raw {
		_, size := binary.Varint(data)
		data = data[size:]
	}
	return append(schemaid.Prefix(c.id), data...), err
}

// Decode returns a key or value as JSON of at most limit bytes.
func (c *Codec) Decode(p schemaid.Part, f Framing, limit int, m *schema.Meter) ([]byte, error) {
	return c.decode(p, f, limit, m, c.values.Decode)
}

// decodeWithLoss is Decode that also returns the loss of schema.Lossy.
func (c *Codec) decodeWithLoss(p schemaid.Part, f Framing, limit int, m *schema.Meter) (text []byte, loss string, err error) {
	decode := c.values.Decode
	if lossy, ok := c.values.(schema.Lossy); ok {
		decode = func(data []byte, limit int, m *schema.Meter) (text []byte, err error) {
			text, loss, err = lossy.DecodeWithLoss(data, limit, m)
			return text, err
		}
	}
	text, err = c.decode(p, f, limit, m, decode)
	return text, loss, err
}

func (c *Codec) decode(p schemaid.Part, f Framing, limit int, m *schema.Meter, decode func([]byte, int, *schema.Meter) ([]byte, error),
) ([]byte, error) {
	hasIndexes, lacksLength := c.kind == schema.Protobuf, c.isBytes && f == Raw
	if lacksLength || hasIndexes && p.Header != nil { // the payload is then a copy
		if err := m.Charge(len(p.Header) + len(p.Data)); err != nil {
			return nil, err
		}
	}
	data, err := p.Payload(hasIndexes)
	if err != nil {
		return nil, err
	}
	if lacksLength {
		data = append(binary.AppendVarint(nil, int64(len(data))), data...)
	}
	text, err := decode(data, limit, m)
	switch {
	case errors.Is(err, schema.ErrTooLarge):
		return nil, fmt.Errorf("%w: the limit is %d bytes", err, limit)
	case err != nil:
		return nil, libraryError{err}
	case !utf8.Valid(text):
		return nil, errors.New("the JSON is not valid UTF-8")
	}
	return text, nil
}

// libraryPrefix matches how the libraries begin an error. Their line numbers would contradict those of the input.
var libraryPrefix = regexp.MustCompile(`^(avro( json)?: |proto:[\s\x{a0}]+(\(line \d+:\d+\): )?|the value does not match its schema: )+`)

type libraryError struct{ error }

func (e libraryError) Error() string {
	return libraryPrefix.ReplaceAllString(fmt.Sprintf("%.1000s", e.error), "")
}
func (e libraryError) Unwrap() error { return e.error }

// malformed is the error for a text that is invalid for any schema.
type malformed struct{ error }

// checkJSON rejects what is not one JSON value, and what a codec would convert with a loss.
func checkJSON(text []byte, m *schema.Meter) error {
	if !utf8.Valid(text) {
		return malformed{errors.New("not valid UTF-8; save the input as UTF-8")}
	}
	if !schema.IsJSON(text) {
		return malformed{fmt.Errorf("not valid JSON: %w", json.Unmarshal(text, new(json.RawMessage)))}
	}
	defer m.ReleaseTo(m.Used())
	shape := schema.ShapeOf(text)
	if err := m.Charge(shape.Bytes + 160*shape.Members + 2<<10*shape.Depth); err != nil {
		return err
	}
	_, err := readUnambiguous((*schema.Cursor)(&text))
	return err
}

// readUnambiguous reads a value, and returns an error if one of its objects has different values for a name.
func readUnambiguous(c *schema.Cursor) ([]byte, error) {
	isObject, members := c.Peek() == '{', map[string][]byte{}
	return c.Read(func(name string) error {
		text, err := readUnambiguous(c)
		if err != nil || !isObject {
			return err
		}
		if earlier := members[name]; earlier != nil && !bytes.Equal(earlier, text) {
			return malformed{fmt.Errorf("ambiguous: the field %.200q occurs twice", name)}
		}
		members[name] = text
		return nil
	})
}
