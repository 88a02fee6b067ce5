package schematest

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
)

// protoType is the type of a field. value returns a value without its tag.
type protoType struct {
	name  string
	wire  protowire.Type
	value func() []byte
}

type protoGenerator struct {
	*rand.Rand
	unknown  bool
	messages []string
}

// Protobuf returns a random proto3 file. Its values include invalid well-known types and strings that are not UTF-8, and on request
// fields that the file does not declare.
func Protobuf(r *rand.Rand, unknownFields bool) Generated {
	g := &protoGenerator{Rand: r, unknown: unknownFields}
	root := g.message(2)
	slices.Reverse(g.messages)
	text := `syntax = "proto3"; package gen; import "confluent/type/decimal.proto"; enum E { ZERO = 0; ONE = 1; }`
	for _, file := range []string{"protobuf/any", "protobuf/duration", "protobuf/field_mask", "protobuf/struct", "protobuf/timestamp",
		"protobuf/wrappers", "type/date", "type/decimal", "type/money", "type/timeofday"} {
		text += ` import "google/` + file + `.proto";`
	}
	return Generated{text + strings.Join(g.messages, "\n"), func() []byte {
		body, _ := protowire.ConsumeBytes(root.value())
		return append([]byte{0}, body...)
	}}
}

func delimited(parts ...[]byte) []byte { return protowire.AppendBytes(nil, slices.Concat(parts...)) }
func varint(n int64) []byte            { return protowire.AppendVarint(nil, uint64(n)) }

func tagged(number int, wire protowire.Type, value []byte) []byte {
	return append(protowire.AppendTag(nil, protowire.Number(number), wire), value...)
}

// implicit returns a field that is left out if it has its default.
func implicit(number int, wire protowire.Type, value []byte) []byte {
	if !slices.ContainsFunc(value, func(b byte) bool { return b != 0 }) {
		return nil
	}
	return tagged(number, wire, value)
}

func number(field int, n int64) []byte { return implicit(field, protowire.VarintType, varint(n)) }
func text(field int, s string) []byte {
	return implicit(field, protowire.BytesType, delimited([]byte(s)))
}
func nested(field int, b ...[]byte) []byte {
	return tagged(field, protowire.BytesType, delimited(b...))
}

const notUTF8 = "\xffa"

func (g *protoGenerator) scalar() protoType {
	float := func() float64 {
		return pick(g.Rand, g.NormFloat64(), 0, math.Copysign(0, -1), math.NaN(), math.Inf(1), 1e-7, 1e21)
	}
	return pick(g.Rand,
		protoType{"bool", protowire.VarintType, func() []byte { return varint(g.Int64N(2)) }},
		protoType{"E", protowire.VarintType, func() []byte { return varint(g.Int64N(4) - 1) }},
		protoType{"int32", protowire.VarintType, func() []byte { return varint(integer(g.Rand, 32)) }},
		protoType{pick(g.Rand, "int64", "uint64", "sint64"), protowire.VarintType, func() []byte { return varint(integer(g.Rand, 64)) }},
		protoType{pick(g.Rand, "fixed32", "sfixed32"), protowire.Fixed32Type, func() []byte { return randomBytes(g.Rand, 4) }},
		protoType{"float", protowire.Fixed32Type, func() []byte {
			return protowire.AppendFixed32(nil, math.Float32bits(float32(float())))
		}},
		protoType{"double", protowire.Fixed64Type, func() []byte { return protowire.AppendFixed64(nil, math.Float64bits(float())) }},
		protoType{"bytes", protowire.BytesType, func() []byte { return delimited(randomBytes(g.Rand, g.IntN(4))) }},
		protoType{"string", protowire.BytesType, func() []byte { return delimited([]byte(pick(g.Rand, texts...))) }})
}

// undeclared sometimes returns a field that no message has.
func (g *protoGenerator) undeclared() []byte {
	if !g.unknown || g.IntN(8) > 0 {
		return nil
	}
	return number(99, 5)
}

func (g *protoGenerator) wellKnown(depth int) protoType {
	of := func(name string, fields func() []byte) protoType {
		return protoType{name, protowire.BytesType, func() []byte { return delimited(fields(), g.undeclared()) }}
	}
	nanos := func() int64 { return pick(g.Rand, 0, 500_000_000, 1000, g.Int64N(1e9), integer(g.Rand, 32)) }
	seconds := func() []byte { return append(number(1, integer(g.Rand, 44)), number(2, nanos())...) }
	return pick(g.Rand,
		of("google.protobuf.Timestamp", seconds),
		of("google.protobuf.Duration", seconds),
		of("google.protobuf.FieldMask", func() []byte { return text(1, pick(g.Rand, "", "a_b.c", "aB", "*", notUTF8)) }),
		of("google.protobuf.StringValue", func() []byte { return text(1, pick(g.Rand, "", "a", notUTF8)) }),
		of("google.protobuf.Int64Value", func() []byte { return number(1, integer(g.Rand, 64)) }),
		protoType{"google.protobuf.Value", protowire.BytesType, func() []byte { return delimited(g.jsonValue(2)) }},
		of("google.protobuf.Any", func() []byte { return g.packed(depth) }),
		of("google.type.Date", func() []byte {
			return slices.Concat(number(1, pick[int64](g.Rand, 0, 1, 2024, 10000)), number(2, g.Int64N(14)), number(3, g.Int64N(33)))
		}),
		of("google.type.TimeOfDay", func() []byte {
			return slices.Concat(number(1, g.Int64N(26)-1), number(2, g.Int64N(61)), number(3, g.Int64N(61)), number(4, nanos()))
		}),
		of("google.type.Decimal", func() []byte { return text(1, pick(g.Rand, "", "12.30", "-0", "+1", ".5", "2.5E-8", "n/a")) }),
		of("google.type.Money", func() []byte {
			fraction := nanos() * pick[int64](g.Rand, 1, -1) % 2e9
			return slices.Concat(text(1, pick(g.Rand, "", "EUR", "\"")), number(2, integer(g.Rand, 64)), number(3, fraction))
		}),
		of("confluent.type.Decimal", func() []byte {
			scale := pick[int64](g.Rand, 0, 2, -3, 1e9)
			return slices.Concat(nested(1, unscaled(integer(g.Rand, 16))), number(2, g.Int64N(6)), number(3, scale))
		}))
}

// packed returns the fields of an Any.
func (g *protoGenerator) packed(depth int) []byte {
	if depth == 0 || g.IntN(3) == 0 {
		return append(text(1, pick(g.Rand, "", "x/other.Type", "x/gen.E")), text(2, pick(g.Rand, "", "\x08\x01"))...)
	}
	inner := g.wellKnown(depth - 1)
	return append(text(1, "type.googleapis.com/"+inner.name), pick(g.Rand, implicit(2, inner.wire, inner.value()), text(2, "\xff"))...)
}

// jsonValue returns the fields of a google.protobuf.Value.
func (g *protoGenerator) jsonValue(depth int) []byte {
	if depth == 0 || g.IntN(2) == 0 {
		float := protowire.AppendFixed64(nil, math.Float64bits(pick(g.Rand, 0, 1.5, 1e300, -2, math.NaN())))
		return append(pick(g.Rand, tagged(1, protowire.VarintType, varint(0)), tagged(2, protowire.Fixed64Type, float),
			nested(3, []byte(pick(g.Rand, "NaN", "", "a", notUTF8))), number(4, g.Int64N(2))), g.undeclared()...)
	}
	var items, members []byte
	for _, key := range sortedKeys(g.Rand) {
		value := g.jsonValue(depth - 1)
		items, members = append(items, nested(1, value)...), append(members, nested(1, nested(1, []byte(key)), nested(2, value))...)
	}
	return pick(g.Rand, nested(5, members), nested(6, items))
}

// message declares a message. Its last declared field is a string, so that one which is not UTF-8 keeps its place.
func (g *protoGenerator) message(depth int) protoType {
	var declarations string
	var fields []func() []byte
	for i := range 1 + g.IntN(6) {
		t := pick(g.Rand, g.scalar(), g.wellKnown(2))
		if depth > 0 && g.IntN(5) == 0 {
			t = g.message(depth - 1)
		}
		declaration, field := g.field(t, i+1)
		declarations, fields = declarations+declaration, append(fields, field)
	}
	name := fmt.Sprint("M", len(g.messages))
	g.messages = append(g.messages, fmt.Sprintf("message %s { %s repeated string last = 20; }", name, declarations))
	return protoType{"gen." + name, protowire.BytesType, func() []byte {
		var b []byte
		for _, field := range fields {
			b = append(b, field()...)
		}
		last := some(g.Rand, 2, func() []byte { return nested(20, []byte(pick(g.Rand, "a", "b", "c", "", notUTF8))) })
		return delimited(b, slices.Concat(last...), g.undeclared())
	}}
}

func (g *protoGenerator) field(t protoType, n int) (declaration string, value func() []byte) {
	one := func() []byte { return tagged(n, t.wire, t.value()) }
	switch named := fmt.Sprintf(" field_%d = %d;", n, n); g.IntN(4) {
	case 0:
		return "repeated " + t.name + named, func() []byte {
			if t.wire == protowire.BytesType {
				return slices.Concat(some(g.Rand, 3, one)...)
			}
			return implicit(n, protowire.BytesType, delimited(some(g.Rand, 3, t.value)...))
		}
	case 1:
		return "map<string, " + t.name + ">" + named, func() (b []byte) {
			for _, key := range sortedKeys(g.Rand) {
				b = append(b, nested(n, nested(1, []byte(key)), tagged(2, t.wire, t.value()))...)
			}
			return b
		}
	case 2:
		return "optional " + t.name + named, func() []byte { return pick(g.Rand, nil, one()) }
	default:
		if strings.Contains(t.name, ".") {
			return t.name + named, one
		}
		return t.name + named, func() []byte { return implicit(n, t.wire, t.value()) }
	}
}
