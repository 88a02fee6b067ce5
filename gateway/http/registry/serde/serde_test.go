package serde

import (
	"cmp"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/http/registry"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/gateway/schema/schemajson"
	"github.com/troupe/troupe/gateway/schema/storage"
	"github.com/troupe/troupe/wal/record"
)

// topic is the registry's topic in memory.
type topic struct {
	mu      sync.Mutex
	records []record.Record
	reads   int
}

func (*topic) MinID() int { return 1 }

func (*topic) Create() error { return nil }

func (*topic) Topic() (msg.TopicID, bool) { return msg.TopicID{1}, true }

func (l *topic) Read(_ context.Context, at storage.Position) (storage.Page, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reads++
	return storage.Page{Records: l.records[at.Offset:], Next: storage.Position{Topic: msg.TopicID{1}, Offset: int64(len(l.records))}}, nil
}

func (l *topic) Append(_ context.Context, at storage.Position, records []record.Record) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, r := range records {
		r.Offset = at.Offset + int64(i)
		l.records = append(l.records, r)
	}
	return nil
}

func user(name string) *auth.Client { return &auth.Client{Principal: auth.User(name)} }

var withLength = Options{Framing: schemajson.WithLength}

const order = `{"type":"record","name":"Order","fields":[{"name":"n","type":["null","int"]}]}`

func TestValuesKeepTheirSchema(t *testing.T) {
	r := registry.New(registry.Options{Store: registry.NewStore(&topic{}, zerolog.Nop())})
	s, ctx := New(r), t.Context()
	for i, c := range []struct {
		kind             schema.Type
		text, json, data string
	}{
		{schema.Avro, order, `{"n":{"int":5}}`, "\x02\x0a"},
		{schema.JSON, `{"type":"object"}`, `{"n":5}`, `{"n":5}`},
		{schema.Protobuf, `syntax = "proto3"; message Order { int32 n = 1; }`, `{"n":5}`, "\x00\x08\x05"},
	} {
		id, err := r.Register(ctx, nil, fmt.Sprintf("t%d-value", i), registry.NewSchema{Schema: c.text, Type: c.kind})
		if err != nil {
			t.Fatal(err)
		}
		data, err := s.Encode(ctx, nil, id, []byte(c.json), withLength)
		if want := fmt.Sprintf("\x00\x00\x00\x00%c%s", id, c.data); err != nil || string(data) != want {
			t.Errorf("encoding %s: got %q, %v; want %q", c.json, data, err, want)
		}
		got, err := s.Decode(ctx, nil, schemaid.Part{Data: data}, withLength)
		if err != nil || string(got.JSON) != c.json || got.SchemaID != id || got.Type != c.kind {
			t.Errorf("decoding %q: got %+v, %v; want %s of schema %d", data, got, err, c.json, id)
		}
		if mismatch := new(Mismatch); c.kind != schema.JSON {
			if _, err := s.Encode(ctx, nil, id, []byte(`{"other":1}`), withLength); !errors.As(err, &mismatch) {
				t.Errorf("encoding a value that does not fit: got %v, want a mismatch", err)
			}
		}
	}
}

// Records with bytes that only look like ids must not cost a request each.
func TestUnknownIDsAreLookedUpOnce(t *testing.T) {
	log := &topic{}
	s := New(registry.New(registry.Options{Store: registry.NewStore(log, zerolog.Nop())}))
	for _, data := range []string{"", "text", "\x00\x00\x00"} {
		if _, err := s.Decode(t.Context(), nil, schemaid.Part{Data: []byte(data)}, withLength); !errors.Is(err, ErrNoSchema) {
			t.Errorf("decoding %q: got %v, want that it names no schema", data, err)
		}
	}
	for range 1000 {
		p := schemaid.Part{Data: []byte("\x00\x00\x00\x00\x07 ")}
		if _, err := s.Decode(t.Context(), nil, p, withLength); err == nil || !strings.Contains(err.Error(), "id 7") {
			t.Fatalf("got %v, want that there is no schema 7", err)
		}
	}
	if log.reads > 10 {
		t.Errorf("the topic was read %d times for one id", log.reads)
	}
}

func rule(user string, op msg.ACLOperation, topic string) metadata.Record {
	return metadata.ACLCreated{ACL: msg.ACL{Resource: msg.TopicACLResource, Pattern: msg.LiteralACLPattern, Name: topic,
		Principal: "User:" + user, Host: "*", Operation: op, Permission: msg.AllowPermission}}
}

// enforcing returns an empty registry with ACLs.
func enforcing(t *testing.T, rules ...metadata.Record) *registry.Registry {
	image := metadatatest.New(t).Apply(rules...).Image()
	authority, err := auth.New(auth.Options{Image: func() *metadata.Image { return image }, Clock: clock.System(), Log: zerolog.Nop(),
		Static: map[string]string{"authorizer.mode": "on"}})
	if err != nil {
		t.Fatal(err)
	}
	authority.Apply(image)
	return registry.New(registry.Options{Store: registry.NewStore(&topic{}, zerolog.Nop()), Authority: authority})
}

func TestRightsToTheTopicSuffice(t *testing.T) {
	r := enforcing(t, rule("reader", msg.ReadOperation, "orders"), rule("writer", msg.WriteOperation, "orders"),
		rule("other", msg.ReadOperation, "returns"))
	id, err := r.Register(t.Context(), user("writer"), "orders-value", registry.NewSchema{Schema: order})
	if err != nil {
		t.Fatal(err)
	}
	s := New(r)
	for _, c := range []struct {
		user           string
		reads, encodes bool
	}{{"other", false, false}, {"reader", true, true}, {"writer", false, true}} {
		data, err := s.Encode(t.Context(), user(c.user), id, []byte(`{"n":null}`), withLength)
		if (err == nil) != c.encodes {
			t.Errorf("%s encodes a value: got %q, %v", c.user, data, err)
		}
		p := schemaid.Part{Data: fmt.Append(nil, "\x00\x00\x00\x00\x01\x00")}
		if got, err := s.Decode(t.Context(), user(c.user), p, withLength); (err == nil) != c.reads {
			t.Errorf("%s decodes a value: got %s, %v", c.user, got.JSON, err)
		}
	}
}

func TestTheSchemasUsedLastAreKept(t *testing.T) {
	r := registry.New(registry.Options{Store: registry.NewStore(&topic{}, zerolog.Nop())})
	s := New(r)
	// The patterns are short, and large once they are compiled.
	for i := range 6 {
		id, err := r.Register(t.Context(), nil, fmt.Sprint("s", i), registry.NewSchema{Type: schema.JSON,
			Schema: fmt.Sprintf(`{"pattern":"%d%s"}`, i, strings.Repeat(`\\p{Greek}`, 450))})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.Encode(t.Context(), nil, id, []byte(`{}`), withLength); err != nil {
			t.Fatal(err)
		}
	}
	if n := len(s.cache.byID); n != 4 || s.cache.bytes > maxCached || s.cache.used.Len() != n {
		t.Errorf("%d schemas of %d bytes are kept, want 4 of the 6", n, s.cache.bytes)
	}
}

func TestSchemaInAHeaderDecodesTheWholeValue(t *testing.T) {
	const file = `syntax = "proto3"; message A { string s = 1; } message B { int32 n = 1; }`
	r := registry.New(registry.Options{Store: registry.NewStore(&topic{}, zerolog.Nop())})
	for subject, given := range map[string]registry.NewSchema{"a": {Schema: order}, "p": {Schema: file, Type: schema.Protobuf}} {
		if _, err := r.Register(t.Context(), nil, subject, given); err != nil {
			t.Fatal(err)
		}
	}
	guid := func(text string) string { return fmt.Sprintf("\x01%s", md5.Sum([]byte(text))) }
	for _, c := range []struct{ header, data, want string }{
		{guid(order), "\x00", `{"n":null}`},
		{guid(file) + "\x02\x02", "\x08\x05", `{"n":5}`},
		{guid(file) + "\x00", "", `{"s":""}`},
		{guid(file), "\x00", "lacks the indexes"},
		{guid(file) + "\x02", "\x02", "lacks the indexes"},
		{guid("other"), "\x00\x00\x00\x00\x01\x00", "no schema has the id"},
	} {
		got, err := New(r).Decode(t.Context(), nil, schemaid.Part{Header: []byte(c.header), Data: []byte(c.data)}, withLength)
		if string(got.JSON) != c.want && !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%q with the header %q: got %s and %v, want %s", c.data, c.header, got.JSON, err, c.want)
		}
	}
}

func TestGUIDOfSchemasOfTwoTypesIsNotGuessed(t *testing.T) {
	const text = `{"type":"string","title":"t"}`
	r := enforcing(t, rule("all", msg.AllOperations, "*"), rule("a", msg.ReadOperation, "a"), rule("j", msg.ReadOperation, "j"))
	for subject, kind := range map[string]schema.Type{"a-value": schema.Avro, "j-value": schema.JSON} {
		if _, err := r.Register(t.Context(), user("all"), subject, registry.NewSchema{Schema: text, Type: kind}); err != nil {
			t.Fatal(err)
		}
	}
	// The first quote is also Avro's length of the rest.
	s, p := New(r), schemaid.Part{Header: fmt.Appendf(nil, "\x01%s", md5.Sum([]byte(text))), Data: []byte(`"0123456789abcdef"`)}
	for _, c := range [][2]string{{"all", ""}, {"j", `"0123456789abcdef"`}, {"a", `"0123456789abcdef\""`}} {
		got, err := s.Decode(t.Context(), user(c[0]), p, withLength)
		if string(got.JSON) != c[1] || (err != nil) != (c[1] == "") {
			t.Errorf("user %s: got %s and %v, want %s", c[0], got.JSON, err, cmp.Or(c[1], "an error"))
		}
	}
}

func TestAnotherContextIsUsedIfItAloneHasTheIDUnderTheSubject(t *testing.T) {
	log := &topic{}
	r := registry.New(registry.Options{Store: registry.NewStore(log, zerolog.Nop())})
	text := func(field string) string {
		return fmt.Sprintf(`{"type":"record","name":"R","fields":[{"name":%q,"type":"string"}]}`, field)
	}
	add := func(subject string, id int, field string) {
		v := &catalog.Version{Subject: subject, Version: id, ID: id, Schema: text(field)}
		_ = log.Append(t.Context(), storage.Position{Offset: int64(len(log.records))}, catalog.New().Put(v)) // it has no errors
	}
	add("places-value", 1, "city")
	r.Refresh(t.Context())
	for subject, field := range map[string]string{":.hr:staff-value": "surname", ":.hr:places-value": "surname",
		":.hr:both-value": "surname", ":.it:both-value": "host", ":.a:same-value": "name", ":.b:same-value": "name"} {
		add(subject, 1, field)
	}
	add(":.hr:staff-value", 2, "nickname")
	r.Refresh(t.Context())
	s, byID := New(r), func(id int) schemaid.Part { return schemaid.Part{Data: append(schemaid.Prefix(id), "\x06Lee"...)} }
	for _, c := range []struct {
		subject string
		part    schemaid.Part
		want    string
	}{
		{"places-value", byID(1), `{"city":"Lee"}`}, {"staff-value", byID(1), `{"surname":"Lee"}`}, {"", byID(1), `{"city":"Lee"}`},
		{"other-value", byID(1), `{"city":"Lee"}`}, {"same-value", byID(1), `{"name":"Lee"}`},
		{"both-value", byID(1), "both :.hr:both-value and :.it:both-value"},
		{":.hr:dead-value", byID(1), `{"surname":"Lee"}`}, {":.it:both-value", byID(1), `{"host":"Lee"}`},
		{":.none:places-value", byID(1), "no schema has the id 1"},
		{"other-value", byID(2), "no schema has the id 2"}, {"staff-value", byID(2), `{"nickname":"Lee"}`},
		{"staff-value", schemaid.Part{Header: fmt.Appendf(nil, "\x01%s", md5.Sum([]byte(text("surname")))), Data: []byte("\x06Lee")},
			`{"surname":"Lee"}`},
	} {
		got, err := s.Decode(t.Context(), nil, c.part, Options{Subject: c.subject})
		if string(got.JSON) != c.want && !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%q for %q: got %s and %v, want %s", c.part, c.subject, got.JSON, err, c.want)
		}
	}
}
