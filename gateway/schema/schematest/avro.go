package schematest

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
)

// avroType is a generated type. A union can have only one branch of each name.
type avroType struct {
	Generated
	name string
	// fallback is a default for it, or "".
	fallback string
}

type avroGenerator struct {
	*rand.Rand
	names int
}

// Avro returns a random Avro schema, with all logical types and those of Kafka Connect and Debezium.
func Avro(r *rand.Rand) Generated { return (&avroGenerator{Rand: r}).any(3).Generated }

func long(n int64) []byte   { return binary.AppendVarint(nil, n) }
func sized(b []byte) []byte { return append(long(int64(len(b))), b...) }

func randomBytes(r *rand.Rand, size int) []byte {
	b := make([]byte, size)
	for i := range b {
		b[i] = pick(r, byte(r.Uint32()), byte('0'+r.IntN(10)))
	}
	return b
}

// unscaled returns a number in the fewest bytes of two's complement.
func unscaled(n int64) []byte {
	return binary.BigEndian.AppendUint64(nil, uint64(n))[7-big.NewInt(max(n, ^n)).BitLen()/8:]
}

func (g *avroGenerator) newName() string {
	g.names++
	return fmt.Sprint("gen.T", g.names)
}

func (g *avroGenerator) any(depth int) avroType {
	if depth > 0 && g.IntN(3) == 0 {
		return g.union(depth)
	}
	return g.branch(depth)
}

func (g *avroGenerator) branch(depth int) avroType {
	if depth == 0 {
		return pick(g.Rand, g.primitive, g.moment, g.binary)()
	}
	leaf := func(int) avroType { return g.branch(0) }
	return pick(g.Rand, g.record, g.record, g.collection, leaf, leaf)(depth)
}

func (g *avroGenerator) primitive() avroType {
	of := func(kind, fallback string, value func() []byte) avroType {
		return avroType{Generated{`"` + kind + `"`, value}, kind, fallback}
	}
	float := func() float64 {
		return pick(g.Rand, g.NormFloat64(), math.Copysign(0, -1), math.NaN(), math.Inf(-1), 1e-7, 1e21, 5e-324)
	}
	name := g.newName()
	return pick(g.Rand,
		of("null", "null", func() []byte { return nil }),
		of("boolean", "true", func() []byte { return []byte{byte(g.IntN(2))} }),
		of("int", "7", func() []byte { return long(integer(g.Rand, 32)) }),
		of("long", "4294967296", func() []byte { return long(integer(g.Rand, 64)) }),
		of("float", "0.1", func() []byte { return binary.LittleEndian.AppendUint32(nil, math.Float32bits(float32(float()))) }),
		of("double", "1", func() []byte { return binary.LittleEndian.AppendUint64(nil, math.Float64bits(float())) }),
		of("string", `"1.5"`, func() []byte { return sized([]byte(pick(g.Rand, texts...))) }),
		of("bytes", `"\u00ff"`, func() []byte { return sized(randomBytes(g.Rand, g.IntN(4))) }),
		avroType{Generated{`{"type":"enum","name":"` + name + `","symbols":["A","NaN"]}`, func() []byte { return long(g.Int64N(2)) }}, name, `"A"`})
}

func (g *avroGenerator) moment() avroType {
	kind, bits := "int", 32
	attribute := pick(g.Rand, `"logicalType":"date"`, `"logicalType":"time-millis"`, `"connect.name":"io.debezium.time.Date"`)
	if g.IntN(3) > 0 {
		kind, bits = "long", 64
		attribute = pick(g.Rand, `"logicalType":"time-micros"`,
			`"logicalType":"`+pick(g.Rand, "", "local-")+"timestamp-"+pick(g.Rand, "millis", "micros", "nanos")+`"`,
			`"connect.name":"io.debezium.time.`+pick(g.Rand, "Timestamp", "MicroTimestamp", "NanoTimestamp", "MicroTime", "NanoTime")+`"`)
	}
	return avroType{Generated{`{"type":"` + kind + `",` + attribute + "}", func() []byte { return long(integer(g.Rand, bits)) }}, kind, "0"}
}

// binary returns a type whose bytes stand for something else.
func (g *avroGenerator) binary() avroType {
	name := g.newName()
	number := func() []byte { return unscaled(integer(g.Rand, 56)) }
	scale := func() []byte { return long(pick[int64](g.Rand, 0, 2, 30, -3, 1001, math.MaxInt32)) }
	bytes := func(attributes string, value func() []byte) avroType {
		return avroType{Generated{`{"type":"bytes",` + attributes + "}", func() []byte { return sized(value()) }}, "bytes", ""}
	}
	fixed := func(size int, attributes string, value func() []byte) avroType {
		return avroType{Generated{fmt.Sprintf(`{"type":"fixed","name":%q,"size":%d,%s}`, name, size, attributes), value}, name, ""}
	}
	decimal := fmt.Sprintf(`"logicalType":"decimal","precision":18,"scale":%d`, pick(g.Rand, 0, 2, 18))
	padded := bytes(decimal, number)
	padded.fallback = pick(g.Rand, "", `""`, `"\u0000\u0000\u0007"`, `"\u00ff\u0080"`)
	bigDecimal := bytes(`"logicalType":"big-decimal"`, func() []byte { // an odd number has its least scale
		return append(sized(unscaled(integer(g.Rand, 56)|1)), long(pick[int64](g.Rand, 0, 2, 30, 1001, math.MaxInt32))...)
	})
	bigDecimal.fallback = pick(g.Rand, "", `"\u0004\u0000d\u0002"`, `"\u0002\u0007\u0003"`)
	return pick(g.Rand, padded, bigDecimal,
		bytes(`"connect.name":"org.apache.kafka.connect.data.Decimal","connect.parameters":{"scale":"127"}`, number),
		fixed(8, decimal, func() []byte { return binary.BigEndian.AppendUint64(nil, uint64(integer(g.Rand, 56))) }),
		fixed(16, `"logicalType":"uuid"`, func() []byte { return randomBytes(g.Rand, 16) }),
		fixed(12, `"logicalType":"duration"`, func() []byte { return pick(g.Rand, randomBytes(g.Rand, 12), make([]byte, 12)) }),
		avroType{Generated{`{"type":"record","name":"` + name + `","connect.name":"io.debezium.data.VariableScaleDecimal",` +
			`"fields":[{"name":"scale","type":"int"},{"name":"value","type":"bytes"}]}`,
			func() []byte { return append(scale(), sized(number())...) }}, name, ""})
}

// record returns a record, some of whose fields have the names of types.
func (g *avroGenerator) record(depth int) avroType {
	name, names := g.newName(), []string{"a", "b", "int", "long", "map", "bytes"}
	g.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	fields := some(g.Rand, 4, func() avroType { return g.any(depth - 1) })
	texts, fallback := make([]string, len(fields)), "{}"
	for i, f := range fields {
		if f.fallback != "" && g.IntN(3) > 0 {
			f.Text += `,"default":` + f.fallback
		} else {
			fallback = ""
		}
		texts[i] = fmt.Sprintf(`{"name":%q,"type":%s}`, names[i], f.Text)
	}
	return avroType{Generated{fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(texts, ",")), func() (b []byte) {
		for _, f := range fields {
			b = append(b, f.Value()...)
		}
		return b
	}}, name, fallback}
}

func (g *avroGenerator) collection(depth int) avroType {
	item := g.any(depth - 1)
	block := func(items [][]byte) []byte {
		if len(items) == 0 {
			return long(0)
		}
		return slices.Concat(long(int64(len(items))), slices.Concat(items...), long(0))
	}
	if g.IntN(2) == 0 {
		return avroType{Generated{`{"type":"array","items":` + item.Text + "}", func() []byte { return block(some(g.Rand, 3, item.Value)) }},
			"array", "[" + item.fallback + "]"}
	}
	fallback := "{}"
	if item.fallback != "" {
		fallback = fmt.Sprintf(`{"y":%s,"x":%[1]s}`, item.fallback)
	}
	return avroType{Generated{`{"type":"map","values":` + item.Text + "}", func() []byte {
		var entries [][]byte
		for _, key := range slices.Backward(sortedKeys(g.Rand)) {
			entries = append(entries, append(sized([]byte(key)), item.Value()...))
		}
		return block(entries)
	}}, "map", fallback}
}

func (g *avroGenerator) union(depth int) avroType {
	var branches []avroType
	var texts []string
	for range 1 + g.IntN(5) {
		if b := g.branch(depth - 1); !slices.ContainsFunc(branches, func(other avroType) bool { return other.name == b.name }) {
			branches, texts = append(branches, b), append(texts, b.Text)
		}
	}
	return avroType{Generated{"[" + strings.Join(texts, ",") + "]", func() []byte {
		i := g.IntN(len(branches))
		return append(long(int64(i)), branches[i].Value()...)
	}}, "union", pick(g.Rand, branches...).fallback}
}
