// Package schemaid finds the schema that a key or value names, in the wire format of Confluent's serializers:
//
//	0, id in 4 bytes     [indexes] payload    at the start of the key or value
//	0, id in 4 bytes     [indexes]            or in the header __key_schema_id or __value_schema_id;
//	1, GUID in 16 bytes  [indexes]            the key or value is then only the payload
//
// Only Protobuf has indexes. As in Confluent's Java deserializers, the last such header wins over the bytes of the key or value.
package schemaid

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe/troupe/wal/record"
)

// The names of the headers.
const (
	KeyHeader   = "__key_schema_id"
	ValueHeader = "__value_schema_id"
)

// GUID identifies a schema by its contents, and so in any registry.
type GUID [16]byte

// String returns the form of a UUID.
func (g GUID) String() string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", g[:4], g[4:6], g[6:8], g[8:10], g[10:])
}

// ParseGUID reads the form of a UUID, with or without its hyphens.
func ParseGUID(text string) (GUID, bool) {
	b, err := hex.DecodeString(strings.Replace(text, "-", "", 4))
	if err != nil || len(b) != len(GUID{}) {
		return GUID{}, false
	}
	return GUID(b), true
}

// ID names a schema by its GUID or, if that is zero, by its number.
type ID struct {
	Number int
	GUID   GUID
}

// String returns the number or the GUID.
func (id ID) String() string {
	if id.GUID != (GUID{}) {
		return id.GUID.String()
	}
	return strconv.Itoa(id.Number)
}

// Part is a key or a value.
type Part struct {
	Data []byte
	// Header is the value of the header that names its schema, or nil.
	Header []byte
}

// Key returns the key of a record.
func Key(r *record.Record) Part { return partOf(r.Key, r.Headers, KeyHeader) }

// Value returns the value of a record.
func Value(r *record.Record) Part { return partOf(r.Value, r.Headers, ValueHeader) }

func partOf(data []byte, headers []record.Header, name string) Part {
	for _, h := range slices.Backward(headers) {
		if h.Key == name && data != nil {
			return Part{data, h.Value}
		}
	}
	return Part{Data: data}
}

// Schema returns the schema that a part names, and what follows the id, which is in the header if there is one.
func (p Part) Schema() (id ID, rest []byte, named bool) {
	b := p.Header
	if b == nil {
		b = p.Data
	}
	switch {
	case len(b) >= 5 && b[0] == 0:
		return ID{Number: int(binary.BigEndian.Uint32(b[1:]))}, b[5:], true
	case len(p.Header) >= 17 && b[0] == 1:
		return ID{GUID: GUID(b[1:17])}, b[17:], true
	}
	return ID{}, nil, false
}

// Prefix returns the bytes that name a schema at the start of a key or value.
func Prefix(id int) []byte { return binary.BigEndian.AppendUint32([]byte{0}, uint32(id)) }

// ErrNoSchema is the error for a part that names no schema.
var ErrNoSchema = errors.New("no schema id: the bytes don't begin with one, and no header has one")

// Payload returns what follows the id of a part that names a schema. If that has indexes, they come first, wherever the id is.
func (p Part) Payload(hasIndexes bool) ([]byte, error) {
	_, rest, _ := p.Schema()
	switch {
	case p.Header == nil:
		return rest, nil
	case !hasIndexes:
		return p.Data, nil
	}
	count, at := binary.Varint(rest)
	for size := 0; count > 0 && at > 0; count-- {
		if _, size = binary.Varint(rest[at:]); size <= 0 {
			break
		}
		at += size
	}
	if count != 0 || at <= 0 {
		return nil, errors.New("the header with the id lacks the indexes of the message")
	}
	return slices.Concat(rest[:at], p.Data), nil
}
