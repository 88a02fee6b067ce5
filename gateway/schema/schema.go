// Package schema defines what the schema registry knows of any kind of schema. The packages avro, jsonschema and protobuf
// implement it.
//
// The length of a schema or value says little about its cost, so whatever expands one charges a Meter first. Charges stay on the meter
// until the caller releases them.
package schema

import "errors"

// Type is the kind of a schema, as clients write it.
type Type string

// The types of schemas. An empty type in a request or a record means Avro.
const (
	Avro     Type = "AVRO"
	JSON     Type = "JSON"
	Protobuf Type = "PROTOBUF"
)

// Reference names a version of another subject that a schema uses. Its Name is what the schema calls it: the full name of a
// type in Avro, the value of a $ref in JSON Schema, the path of an import in Protobuf.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// Dependency is a schema that another one refers to, directly or through others.
type Dependency struct {
	Name string
	Text string
}

// Schema is a parsed schema with everything that it refers to.
type Schema interface {
	// Problems returns why data written with another schema of the same type can't be read with this one, a sentence for
	// each reason that was found. It is empty if all of that data can be read.
	Problems(writer Schema, m *Meter) ([]string, error)
	// Codec returns what converts values of the schema.
	Codec() (Codec, error)
}

// Codec converts values between JSON and the bytes that follow the schema's id in a record. It is safe for concurrent use. Time and
// memory have limits, however many values the schema makes of a few bytes.
type Codec interface {
	// Decode returns a value as JSON. It fails if that takes more than limit bytes.
	Decode(data []byte, limit int, m *Meter) ([]byte, error)
	// Encode returns the bytes of a value, also if the error is a Doubt.
	Encode(text []byte, m *Meter) ([]byte, error)
}

// Doubt is the error for a value that can be encoded, though perhaps not as its author means. What people type is rejected for it. The
// REST API only warns, since programs send such values and mean them.
type Doubt struct {
	Reason error
	// Minor is set if everyone only warns, as the standard rendering prints such values.
	Minor bool
}

func (d Doubt) Error() string { return d.Reason.Error() }

// IsDoubt reports whether an error is, or wraps, a Doubt.
func IsDoubt(err error) bool { return errors.As(err, new(Doubt)) }

// MinorDoubt returns the reason of a minor Doubt in an error, or nil.
func MinorDoubt(err error) error {
	if d, ok := errors.AsType[Doubt](err); ok && d.Minor {
		return d.Reason
	}
	return nil
}

// ErrTooLarge is returned for a value whose JSON is above the limit.
var ErrTooLarge = errors.New("the value as JSON is too large")

// Language parses the schemas of one type.
type Language interface {
	// Parse checks a schema. all holds what it refers to, each after those that it refers to itself. Afterwards, the meter
	// has grown by what the schema and its Codec keep.
	Parse(text string, all []Dependency, m *Meter) (Schema, error)
	// Store returns the text to store for the text that a client has sent. It means the same.
	Store(text string, m *Meter) (string, error)
	// Identity returns a text that is equal for schemas that differ only in how they are written. If loose is set, the order
	// of parts whose order has no meaning does not count either. It needs no references.
	Identity(text string, loose bool, m *Meter) (string, error)
	// Names returns the names under which serializers may register a schema that is named after its type.
	Names(text string, m *Meter) []string
}

// Serialized is implemented by schemas that clients may want in a compiled form, with format=serialized.
type Serialized interface {
	Serialized() (string, error)
}
