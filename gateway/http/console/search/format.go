package search

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/troupe/troupe/gateway/schema/schemaid"
)

// Format says how keys or values without a schema are read. Beside these, there are those of fixedSizes.
type Format string

// The formats of any size. Auto is text where people can read the bytes.
const (
	Auto Format = ""
	Text Format = "text"
	JSON Format = "json"
	Hex  Format = "hex"
)

// fixedSizes has the sizes of the numbers that Kafka's serializers write, and of a UUID as bytes.
var fixedSizes = map[Format]int{"short": 2, "integer": 4, "long": 8, "float": 4, "double": 8, "uuid": 16}

// ParseFormat returns the format with a name.
func ParseFormat(name string) (Format, error) {
	f := Format(name)
	if f.Size() == 0 && !slices.Contains([]Format{Auto, Text, JSON, Hex}, f) {
		return "", fmt.Errorf("got %.20q, want text, json, hex, short, integer, long, float, double or uuid", name)
	}
	return f, nil
}

// Size returns how many bytes the format has, or 0 if it has no fixed size.
func (f Format) Size() int { return fixedSizes[f] }

// IsBinary reports whether the bytes are not to be taken for text.
func (f Format) IsBinary() bool { return f != Auto && f != Text && f != JSON }

// Fixed returns bytes of the format's size as JSON.
func (f Format) Fixed(b []byte) []byte {
	switch f {
	case "short":
		return strconv.AppendInt(nil, int64(int16(binary.BigEndian.Uint16(b))), 10)
	case "integer":
		return strconv.AppendInt(nil, int64(int32(binary.BigEndian.Uint32(b))), 10)
	case "long":
		return strconv.AppendInt(nil, int64(binary.BigEndian.Uint64(b)), 10)
	case "float":
		return floatJSON(float64(math.Float32frombits(binary.BigEndian.Uint32(b))), 32)
	case "double":
		return floatJSON(math.Float64frombits(binary.BigEndian.Uint64(b)), 64)
	}
	return strconv.AppendQuote(nil, schemaid.GUID(b).String())
}

// floatJSON writes the numbers that JSON lacks as strings, like the codecs of the schemas.
func floatJSON(f float64, bits int) []byte {
	switch size := math.Abs(f); {
	case math.IsNaN(f):
		return []byte(`"NaN"`)
	case math.IsInf(f, 1):
		return []byte(`"Infinity"`)
	case math.IsInf(f, -1):
		return []byte(`"-Infinity"`)
	case size != 0 && (size < 1e-6 || size >= 1e21):
		return strconv.AppendFloat(nil, f, 'e', -1, bits)
	}
	return strconv.AppendFloat(nil, f, 'f', -1, bits)
}
