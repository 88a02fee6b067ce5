package schematest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe/troupe/gateway/schema"
)

// Generated is a random schema.
type Generated struct {
	Text string
	// Value returns the bytes of a random value, as they follow the schema's id. They are written without the codecs, in the one way
	// that Encode writes such a value.
	Value func() []byte
}

func pick[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

func some[T any](r *rand.Rand, most int, one func() T) []T {
	all := make([]T, r.IntN(most+1))
	for i := range all {
		all[i] = one()
	}
	return all
}

// texts include what other types look like.
var texts = []string{"", "a", "12.30", "2026-01-31", "12:00:00", "NaN", "A", "Grüße \u2028😀", "\"\\\n\x00\x7f<&>", "int", "@type"}

// sortedKeys returns different keys for a map.
func sortedKeys(r *rand.Rand) []string {
	keys := some(r, 4, func() string { return pick(r, texts...) })
	slices.Sort(keys)
	return slices.Compact(keys)
}

// integer returns a number of this many bits, with all sizes and the extremes equally likely.
func integer(r *rand.Rand, bits int) int64 {
	if r.IntN(8) == 0 {
		return pick[int64](r, 0, -1, -1<<(bits-1), 1<<(bits-1)-1)
	}
	return int64(r.Uint64()) >> (64 - bits + r.IntN(bits))
}

// JSONSchema returns a random JSON Schema.
func JSONSchema(r *rand.Rand) Generated { return jsonType(r, 3) }

func jsonType(r *rand.Rand, depth int) Generated {
	literals := func(text string, all ...string) Generated {
		return Generated{text, func() []byte { return []byte(pick(r, all...)) }}
	}
	if depth == 0 || r.IntN(4) == 0 {
		return pick(r, literals(`{"type":"number"}`, "0", "-0", "12.30", "1E+400", "9007199254740993", "0.1000000000000000000001"),
			literals(`{"type":"string"}`, `""`, `"\u00fc ü\n<&>\u2028"`, `"\ud83d\ude00"`), literals(`{"enum":[null,true]}`, "null", "true"))
	}
	a, b := jsonType(r, depth-1), jsonType(r, depth-1)
	return pick(r,
		Generated{`{"anyOf":[` + a.Text + "," + b.Text + "]}", func() []byte { return pick(r, a, b).Value() }},
		Generated{`{"type":"array","items":` + a.Text + "}", func() []byte {
			return []byte("[" + strings.Join(some(r, 3, func() string { return string(a.Value()) }), ",") + "]")
		}},
		Generated{`{"type":"object","properties":{"z":` + a.Text + `},"additionalProperties":` + b.Text + "}", func() []byte {
			return fmt.Appendf(nil, `{"z":%s,"a":%s,"m":%s}`, a.Value(), b.Value(), b.Value())
		}})
}

// Retype returns a JSON text as a person might type it, often with mistakes: objects lose members or are replaced by their only one,
// names lose their namespace, and other values take the place of some.
func Retype(r *rand.Rand, text []byte) []byte {
	return []byte(retype(r, schema.NewTree(text, schema.ShapeOf(text))))
}

func retype(r *rand.Rand, v schema.Tree) string {
	if r.IntN(20) == 0 {
		return pick(r, "null", "true", "1", "1.0", "1e2", "0.1", "1.50", "-128", "16777217", "4294967297", "1e39", "{}", "[]", `"7"`, `"ab"`,
			`"2026-01-31T12:00:00Z"`, `{"null":null}`, `{"int":"2026-01-31"}`, `{"int.date":1}`, `"2026-01-31"`, `"NaN"`, `"A"`, `""`,
			`"\u0000\u0000\u0007"`, `"\u00ff\u0080"`, `"\u0004\u0000d\u0002"`, `"\u0002\u0007\u0003"`, "0.00", "-0")
	}
	if member := v.OnlyMember(); member != nil && r.IntN(2) == 0 {
		return retype(r, member)
	}
	var parts []string
	for part := range v.Parts() {
		switch name := part.Name(); {
		case v.Kind() == "array":
			parts = append(parts, retype(r, part))
		case r.IntN(10) > 0 && strconv.CanBackquote(name):
			parts = append(parts, strconv.Quote(pick(r, name, strings.TrimPrefix(name, "gen.")))+":"+retype(r, part))
		}
	}
	if text := v.Text(); v.Kind() == "array" || v.Kind() == "object" {
		return string(text[:1]) + strings.Join(parts, ",") + string(text[len(text)-1:])
	}
	return string(v.Text())
}
