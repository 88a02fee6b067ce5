package serde

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/http/registry"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/gateway/schema/schemajson"
	"github.com/troupe/troupe/test/fuzzing"
)

// withSchemas returns a Serde that has schemas with the ids from 1 on.
func withSchemas(t testing.TB, all ...registry.NewSchema) *Serde {
	t.Helper()
	s := New(registry.New(registry.Options{Store: registry.NewStore(&topic{}, zerolog.Nop())}))
	for i, one := range all {
		if _, err := s.Register(t.Context(), nil, fmt.Sprint("s", i), one); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// FuzzConvert checks that decoding a value, and encoding the result, allocate at most schema.GarbageFactor times what they have charged.
func FuzzConvert(f *testing.F) {
	s := withSchemas(f,
		registry.NewSchema{Schema: `{"type":"record","name":"R","fields":[{"name":"a","type":{"type":"array","items":"null"}},
			{"name":"m","type":{"type":"map","values":["string","R","double"]},"default":{}}]}`},
		registry.NewSchema{Type: schema.JSON, Schema: `{"anyOf":[{"type":"string","pattern":"^a"},{"type":"array","items":{"$ref":"#"}},
			{"type":"object","required":["a"],"additionalProperties":{"$ref":"#"}}]}`},
		registry.NewSchema{Type: schema.Protobuf, Schema: `syntax = "proto3"; import "google/protobuf/any.proto";
			import "google/protobuf/struct.proto"; message M { repeated M all = 1; repeated int32 n = 2; map<string, bytes> m = 3;
			google.protobuf.Any any = 4; google.protobuf.Value v = 5; string s = 6; }`})
	f.Add(byte(0), []byte("\x06\x00\x02\x02k\x02\x00\x00\x00"))
	f.Add(byte(0), []byte("\x80\xa8\xd6\xb9\x07\x00\x00"))
	f.Add(byte(0), []byte(strings.Repeat(`{"a":[],"m":{"k":{"R":`, 100)+`{"a":[],"m":{"k":"`+strings.Repeat("x", 100_000)+`"}}`+
		strings.Repeat("}}}", 100)))
	f.Add(byte(1), []byte(`[{"a":"a"},[[1]]]`))
	f.Add(byte(2), []byte("\x00\n\x02\n\x00\x12\x02\x01\x02\x1a\x03\n\x01k\x22\x09\n\x03x/M\x12\x02\n\x00\x2a\x02\x20\x01\x32\x01\x01"))
	f.Fuzz(func(t *testing.T, id byte, data []byte) {
		_, codec, err := s.codec(t.Context(), nil, registry.NewMemory(t.Context()), schemaid.ID{Number: 1 + int(id%3)}, Options{},
			rights.ReadSubject)
		if err != nil {
			t.Fatal(err)
		}
		var text []byte
		p := schemaid.Part{Data: append(schemaid.Prefix(1), data...)}
		for _, step := range []func(*schema.Meter){
			func(m *schema.Meter) { text, _ = codec.Decode(p, schemajson.Raw, 64<<10, m) },
			func(m *schema.Meter) { _, _ = codec.Encode(text, schemajson.Raw, m) },
			func(m *schema.Meter) { _, _ = codec.Encode(data, schemajson.Raw, m) },
		} {
			var m schema.Meter
			step(&m)
			fuzzing.CheckMemory(t, schema.GarbageFactor*m.Peak()+16<<10, func() { step(new(schema.Meter)) })
		}
	})
}

func TestConversionsUseTheReservationOfTheRequest(t *testing.T) {
	s := withSchemas(t, registry.NewSchema{Schema: `"string"`})
	memory := budget.New(1 << 20)
	own, other := memory.For(user("ann").Principal), memory.For(user("bob").Principal)
	ctx, cancel := context.WithCancel(budget.NewContext(t.Context(), &own))
	defer cancel()
	data, err := s.Encode(ctx, nil, 1, []byte(`"`+strings.Repeat("x", 200_000)+`"`), withLength)
	if want := len(data); err != nil || own.Held() != want {
		t.Fatalf("after encoding: got %d bytes reserved and error %v, want the %d of the result", own.Held(), err, want)
	}
	own.Release()
	if _, err := s.Decode(ctx, nil, schemaid.Part{Data: data}, withLength); err != nil || own.Held() != 0 {
		t.Fatalf("after decoding: got %d bytes reserved and error %v, want none", own.Held(), err)
	}
	other.Grow(nil, 2<<20) // the overdraft
	cancel()
	_, err = s.Decode(ctx, nil, schemaid.Part{Data: data}, withLength)
	if err == nil || !strings.Contains(err.Error(), "waited for memory") {
		t.Errorf("without room in the budget: got %v, want that it has waited", err)
	}
	other.Release()
}

func TestConversionEndsWithItsRequest(t *testing.T) {
	s := withSchemas(t, registry.NewSchema{Schema: `{"type":"array","items":"null"}`})
	ctx, cancel := context.WithCancel(t.Context())
	m := registry.NewMemory(ctx)
	_, codec, err := s.codec(ctx, nil, m, schemaid.ID{Number: 1}, Options{}, rights.ReadSubject)
	if err != nil {
		t.Fatal(err)
	}
	cancel()
	millionNulls := schemaid.Part{Data: append(schemaid.Prefix(1), "\x80\x89\x7a\x00"...)}
	if text, err := codec.Decode(millionNulls, schemajson.Raw, maxJSON, &m.Meter); !errors.Is(err, context.Canceled) {
		t.Errorf("got %d bytes of JSON and the error %v, want %v", len(text), err, context.Canceled)
	}
}

// A request can end while its client waits, which would drop a record that is called invalid.
func TestEndOfRequestIsNoMismatch(t *testing.T) {
	s := withSchemas(t, registry.NewSchema{Schema: `{"type":"array","items":"null"}`})
	ctx, cancel := context.WithCancel(t.Context())
	value := []byte("[" + strings.Repeat("null,", 100_000) + "null]")
	if _, err := s.Encode(ctx, nil, 1, value, Options{}); err != nil {
		t.Fatal(err)
	}
	cancel()
	if _, err := s.Encode(ctx, nil, 1, value, Options{}); !errors.Is(err, context.Canceled) || errors.As(err, new(*Mismatch)) {
		t.Errorf("got the error %v, want only %v", err, context.Canceled)
	}
}
