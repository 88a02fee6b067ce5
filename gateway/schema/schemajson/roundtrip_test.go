//troupe:norace

package schemajson

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/schemaclient"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/gateway/schema/schematest"
	"github.com/troupe/troupe/test/fuzzing"
	"github.com/troupe/troupe/test/long"
)

func codecOf(t *testing.T, kind schema.Type, text string) *Codec {
	t.Helper()
	parsed, err := languages[kind].ParseStored(text, nil, new(schema.Meter))
	if err != nil {
		t.Fatalf("parsing %s: %v", text, err)
	}
	stored := new(schemaclient.Stored)
	stored.ID, stored.Type = 1, kind
	c, err := New(stored, parsed)
	if err != nil {
		t.Fatalf("the codec of %s: %v", text, err)
	}
	return c
}

// Equal bytes mean both an equal record and an encoder that does not vary, as keys need.
func TestDecodedValuesEncodeToTheSameBytes(t *testing.T) {
	for seed := range uint64(long.Size(100, 400)) {
		r, readable := rand.New(rand.NewPCG(seed, 0)), seed%2 == 0
		for _, c := range []struct {
			kind schema.Type
			schematest.Generated
		}{
			{schema.Avro, schematest.Avro(r)}, {schema.Avro, schematest.Avro(r)}, {schema.Avro, schematest.Avro(r)},
			{schema.JSON, schematest.JSONSchema(r)},
			{schema.Protobuf, schematest.Protobuf(r, readable)}, // the standard rendering leaves out unknown fields
		} {
			codec := codecOf(t, c.kind, c.Text)
			for range 10 {
				data := append(schemaid.Prefix(1), c.Value()...)
				text, err := codec.rendering(readable).Decode(schemaid.Part{Data: data}, WithLength, maxJSON, new(schema.Meter))
				if err != nil {
					t.Fatalf("seed %d: decoding %x of %s: %v", seed, data, c.Text, err)
				}
				for _, encoder := range []*Codec{codec.rendering(readable), codec.Readable()} {
					got, err := encoder.Encode(text, WithLength, new(schema.Meter))
					if err != nil && schema.MinorDoubt(err) == nil || !bytes.Equal(got, data) {
						t.Fatalf("seed %d: encoding %s of %s:\ngot  %x, %v\nwant %x", seed, text, c.Text, got, err, data)
					}
				}
			}
		}
	}
}

func TestMessageIsNamedAndCanBeChosen(t *testing.T) {
	c := codecOf(t, schema.Protobuf, `syntax = "proto3"; package shop; message Placed {} message Cancelled { message Why {} }`)
	names := map[string]string{"": "shop.Placed", "Cancelled": "shop.Cancelled", "shop.Cancelled.Why": "shop.Cancelled.Why"}
	for given, want := range names {
		chosen, err := c.Choose(given)
		if err != nil {
			t.Fatal(err)
		}
		data, err := chosen.Readable().Encode([]byte("{}"), Raw, new(schema.Meter))
		for _, p := range []schemaid.Part{{Data: data}, {Header: data, Data: []byte{}}} {
			if got := c.Message(p); got != want || err != nil {
				t.Errorf("choosing %q: got %q, %v; want %q", given, got, err, want)
			}
		}
	}
	if got := codecOf(t, schema.Avro, `"int"`).Message(schemaid.Part{Data: append(schemaid.Prefix(1), 0)}); got != "" {
		t.Errorf("got the message %q for Avro, want none", got)
	}
}

// FuzzRoundTrip decodes any bytes with a generated schema, in both renderings. Unless the decoder names a loss, the JSON must survive
// being encoded and decoded again.
func FuzzRoundTrip(f *testing.F) {
	generate := func(seed byte) (schema.Type, schematest.Generated) {
		r := rand.New(rand.NewPCG(uint64(seed), 0))
		if seed%2 == 0 {
			return schema.Avro, schematest.Avro(r)
		}
		return schema.Protobuf, schematest.Protobuf(r, true)
	}
	for seed := range byte(40) {
		_, g := generate(seed)
		f.Add(seed, g.Value())
	}
	codecs := map[byte]*Codec{}
	f.Fuzz(func(t *testing.T, seed byte, value []byte) {
		kind, g := generate(seed)
		if codecs[seed] == nil {
			codecs[seed] = codecOf(t, kind, g.Text)
		}
		for _, c := range []*Codec{codecs[seed], codecs[seed].Readable()} {
			p := schemaid.Part{Data: append(schemaid.Prefix(1), value...)}
			var m schema.Meter
			text, loss, err := c.decodeWithLoss(p, WithLength, 64<<10, &m)
			fuzzing.CheckMemory(t, schema.GarbageFactor*m.Peak()+16<<10, func() {
				_, _ = c.Decode(p, WithLength, 64<<10, new(schema.Meter))
			})
			if err != nil || loss != "" {
				continue
			}
			chosen, err := c.Choose(c.Message(p))
			if err != nil {
				t.Fatal(err)
			}
			data, err := chosen.Readable().Encode(text, WithLength, new(schema.Meter))
			if err != nil && schema.MinorDoubt(err) == nil {
				if !invalidForSchema.MatchString(err.Error()) {
					t.Fatalf("encoding %s of %s: got %v, want its bytes", text, g.Text, err)
				}
				continue
			}
			// The standard rendering shows the padding of decimals, which encoding drops.
			want, _ := c.Readable().Decode(p, WithLength, maxJSON, new(schema.Meter))
			got, err := c.Readable().Decode(schemaid.Part{Data: data}, WithLength, maxJSON, new(schema.Meter))
			// So does the readable one for a decimal that is too long for a number.
			dropsPadding := kind == schema.Avro && len(data) < len(p.Data) && strings.Contains(g.Text, `decimal"`)
			if err != nil || !dropsPadding && !reflect.DeepEqual(parsed(t, got), parsed(t, want)) {
				t.Fatalf("the copy of %s of %s:\ngot  %s, %v\nwant %s", text, g.Text, got, err, want)
			}
		}
	})
}

// parsed returns JSON in a form in which a map's repeated entry counts once.
func parsed(t *testing.T, text []byte) (v any) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&v); err != nil {
		t.Fatalf("parsing %s: %v", text, err)
	}
	return v
}

// invalidForSchema matches the errors for values that decoding shows although their schema does not allow them, such as a decimal
// without any byte, or a big-decimal without its scale.
var invalidForSchema = regexp.MustCompile(
	`digits before the point|the decimal "" |type bytes, as a text|overflows int32|occurs twice|required field`)
