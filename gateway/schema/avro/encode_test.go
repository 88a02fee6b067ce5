package avro

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	library "github.com/twmb/avro"

	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/schematest"
	"github.com/troupe/troupe/test/long"
)

// Programs rely on the branches that the library chooses for JSON without types, and keys on its bytes. Only numbers that it changes
// silently are rejected.
func TestInputThatTheLibraryAcceptsKeepsItsBytes(t *testing.T) {
	compared := 0
	for seed := range uint64(long.Size(300, 3000)) {
		r := rand.New(rand.NewPCG(seed, 0))
		g := schematest.Avro(r)
		c := codecOf(t, g.Text)
		twin, err := Compiled(parse(t, g.Text))
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		for i := range 20 {
			renderings := []schema.Codec{c, c.(schema.Readable).Readable()}
			printed, _ := renderings[i%2].Decode(g.Value(), 1<<20, new(schema.Meter))
			text := schematest.Retype(r, printed)
			var want any
			if twin.DecodeJSON(text, &want, library.TaggedUnions(), library.RejectUnknownKeys()) != nil {
				continue
			}
			wantData, err := twin.Encode(want)
			if err != nil {
				continue
			}
			for _, encoder := range renderings {
				var got any
				data, err := encoder.Encode(text, new(schema.Meter))
				if isLoss(err) {
					continue
				} else if err == nil || schema.IsDoubt(err) {
					_, err = twin.Decode(data, &got, library.TaggedUnions())
				}
				reason := fmt.Sprint(err)
				if strings.Contains(reason, "overflows time.Duration") || strings.Contains(reason, "big-decimal scale") {
					continue // the library can't represent these values, and takes their tags for the keys of a map
				}
				compared++
				if err != nil || !reflect.DeepEqual(got, want) && fmt.Sprint(got) != fmt.Sprint(want) { // NaN equals nothing
					t.Fatalf("seed %d: %s as %s:\ngot  %v, %v\nwant %v", seed, text, g.Text, got, err, want)
				}
				stored, _ := c.Decode(data, 1<<20, new(schema.Meter))
				tree := schema.NewTree(stored, schema.ShapeOf(stored))
				if !bytes.Equal(data, wantData) && !hasSeveralKeys(c.(*codec), c.(*codec).root, tree) {
					t.Fatalf("seed %d: %s as %s:\ngot  %x\nwant %x", seed, text, g.Text, data, wantData)
				}
			}
		}
	}
	if compared < 1000 {
		t.Errorf("compared %d values, want at least 1000", compared)
	}
}

// hasSeveralKeys reports whether a decoded value has a map whose entries the library writes in a random order.
func hasSeveralKeys(c *codec, n *node, v schema.Tree) bool {
	parts := 0
	for part := range v.Parts() {
		parts++
		inner := n.item
		if inner == nil {
			inner = n.parts[c.byName[partName{n, part.Name()}]].node
		}
		if n.kind == "map" && parts > 1 || hasSeveralKeys(c, inner, part) {
			return true
		}
	}
	return false
}

func TestEqualDecimalsGetEqualBytes(t *testing.T) {
	big := logicalOn("bytes", "big-decimal")
	for _, c := range []struct{ kind, text, want string }{
		{price, `""`, "\x02\x00"}, {price, `"\u0000\u0000\u0007"`, "\x02\x07"}, {price, `"\u00ff\u0080"`, "\x02\x80"},
		{price, `"\u0000\u0080"`, "\x04\x00\x80"}, {big, `12.30`, "\x06\x02\x7b\x02"}, {big, `1e2`, "\x06\x02\x64\x00"},
		{big, `0.00`, "\x06\x02\x00\x00"}, {big, `"\u0004\u0004\u00ce\u0004"`, "\x06\x02\x7b\x02"},
		{big, `"\u0002\u0001\u0003"`, "\x06\x02\x64\x00"},
	} {
		inputs := map[string]string{c.kind: c.text}
		if c.text[0] == '"' {
			inputs[`{"type":"record","name":"R","fields":[{"name":"a","type":`+c.kind+`,"default":`+c.text+`}]}`] = "{}"
		}
		for kind, text := range inputs {
			standard := codecOf(t, kind)
			for _, encoder := range []schema.Codec{standard, standard.(schema.Readable).Readable()} {
				if got, err := encoder.Encode([]byte(text), new(schema.Meter)); string(got) != c.want {
					t.Errorf("%s as %s: got %x, %v; want %x", text, kind, got, err, c.want)
				}
			}
		}
	}
}

func TestObjectWithoutItsTypeFindsItsRecord(t *testing.T) {
	record := func(name, field, kind string) string {
		return fmt.Sprintf(`{"type":"record","name":%q,"fields":[{"name":%q,"type":%q}]}`, name, field, kind)
	}
	c := codecOf(t, `["null",`+record("Opened", "account", "string")+","+record("Moved", "account", "int")+","+
		record("Closed", "reason", "string")+","+record("Frozen", "by", "int")+","+record("Thawed", "by", "long")+","+
		record("Reopened", "account", "string")+"]")
	for text, want := range map[string]string{
		`{"account":"a"}`:   `{"Opened":{"account":"a"}}`,
		`{"account":1}`:     `{"Moved":{"account":1}}`,
		`{"reason":"r"}`:    `{"Closed":{"reason":"r"}}`,
		`{"by":4294967296}`: `{"Thawed":{"by":4294967296}}`,
		`{"by":1}`:          `the value fits both Frozen and Thawed: name its type, as in {"Frozen": {...}}`,
		`{"reason":5}`:      `field reason: got 5, want a value of the type string`,
		`{"other":5}`:       `record "Opened" has no field "other", and the value fits no other type of its union`,
	} {
		if got := reencoded(c, c, text); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

// reencoded returns what a text is after it is encoded and decoded, or the error.
func reencoded(encoder, decoder schema.Codec, text string) string {
	data, err := encoder.Encode([]byte(text), new(schema.Meter))
	if err == nil || schema.MinorDoubt(err) != nil {
		data, err = decoder.Decode(data, 1<<20, new(schema.Meter))
	}
	if err != nil {
		return err.Error()
	}
	return string(data)
}

// Only the last field tells the two records apart, so each level tries all below it twice.
func TestNestedUnionsAreNotTriedWithoutEnd(t *testing.T) {
	c := codecOf(t, `[{"type":"record","name":"A","fields":[{"name":"next","type":["null","A",{"type":"record","name":"B","fields":[
		{"name":"next","type":["null","A","B"]},{"name":"v","type":"string"}]}]},{"name":"v","type":"int"}]},"B"]`)
	text := strings.Repeat(`{"next":`, 60) + "null" + strings.Repeat(`,"v":""}`, 60)
	if _, err := c.Encode([]byte(text), new(schema.Meter)); !errors.Is(err, errManyAttempts) {
		t.Errorf("got %v, want %v", err, errManyAttempts)
	}
}

func TestMapsKeepTheOrderOfTheirText(t *testing.T) {
	c := codecOf(t, `{"type":"record","name":"R","fields":[{"name":"m","type":{"type":"map","values":"int"},"default":{"z":1,"y":2,"x":3}}]}`)
	for text, want := range map[string]string{`{"m":{"c":1,"a":2,"b":3,"b":3}}`: `{"m":{"c":1,"a":2,"b":3}}`, `{}`: `{"m":{"x":3,"y":2,"z":1}}`} {
		if got := reencoded(c, c, text); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestOnlyDefaultsThatAreFilledInCount(t *testing.T) {
	const columns = 300
	c := codecOf(t, `{"type":"array","items":{"type":"record","name":"Row","fields":[`+
		repeat(columns, `{"name":"c@","type":["null","int"],"default":null}`, ",")+`]}}`)
	complete := "{" + repeat(columns, `"c@":{"int":7}`, ",") + "}"
	for rows, want := range map[string]error{
		repeat(25, complete, ","):              nil,
		repeat(maxFilled/columns+1, "{}", ","): errManyDefaults,
	} {
		if _, err := c.Encode([]byte("["+rows+"]"), new(schema.Meter)); !errors.Is(err, want) {
			t.Errorf("encoding the rows %.40s: got %v, want %v", rows, err, want)
		}
	}
}
