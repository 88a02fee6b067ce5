//go:build e2e

package publishing

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// Empty keys, values and headers are stored as empty, and only null or missing ones as null. Readers of both protocols
// can distinguish them.
func TestEmptyIsNotNull(t *testing.T) {
	t.Parallel()
	h := newTestNode(t)
	h.topic("t", 1, nil)
	b64 := base64.StdEncoding.EncodeToString([]byte("a b"))
	cases := []struct {
		name string
		m    *nats.Msg
		want string
	}{
		{"nothing at all", message("troupe.t", ""), `null="" []`},
		{"an empty value beside headers", message("troupe.t", "", "a", "b"), `null="" [a="b"]`},
		{"a null value", message("troupe.t", "", protocol.NullHeader, "1"), `null=null []`},
		{"a value that is said not to be null", message("troupe.t", "v", protocol.NullHeader, "0"), `null="v" []`},
		{"an empty key", message("troupe.t", "v", protocol.Key, ""), `""="v" []`},
		{"an empty key in base64", message("troupe.t", "v", protocol.KeyBase64, ""), `""="v" []`},
		{"an empty header", message("troupe.t", "v", "a", ""), `null="v" [a=""]`},
		{"an encoded header that is empty", message("troupe.t", "v", protocol.EncodedHeader, b64+" ="), `null="v" [a b=""]`},
		{"an encoded header that is null", message("troupe.t", "v", protocol.EncodedHeader, b64), `null="v" [a b=null]`},
		{"a header with an empty name", message("troupe.t", "v", protocol.EncodedHeader, "= "+b64), `null="v" [="a b"]`},
	}
	for _, c := range cases {
		h.publish(c.m)
	}
	for i, r := range h.read("t", len(cases)) {
		if got := exactly(r); got != cases[i].want {
			t.Errorf("%s: Kafka's protocol reads %s, want %s", cases[i].name, got, cases[i].want)
		}
	}
	inbox := h.nats.NewInbox()
	records, err := h.nats.SubscribeSync(inbox)
	if err != nil {
		t.Fatal(err)
	}
	if err := h.nats.PublishRequest(protocol.FetchSubject("t", 0), inbox, []byte(`{"offset":0}`)); err != nil {
		t.Fatal(err)
	}
	for _, c := range cases {
		m, err := records.NextMsg(patience)
		if err != nil {
			t.Fatal(err)
		}
		if got := exactly(asRecord(t, m)); got != c.want {
			t.Errorf("%s: NATS reads %s, want %s", c.name, got, c.want)
		}
	}
}

// exactly shows a record with its nulls.
func exactly(r *kgo.Record) string {
	value := func(b []byte) string {
		if b == nil {
			return "null"
		}
		return fmt.Sprintf("%q", b)
	}
	headers := []string{}
	for _, h := range r.Headers {
		headers = append(headers, h.Key+"="+value(h.Value))
	}
	return fmt.Sprintf("%s=%s %v", value(r.Key), value(r.Value), headers)
}

// asRecord decodes a message as the description of the NATS protocol says.
func asRecord(t *testing.T, m *nats.Msg) *kgo.Record {
	t.Helper()
	decode := func(text string) []byte {
		b, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(text, protocol.EncodedNothing))
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	r := &kgo.Record{Value: append([]byte{}, m.Data...)}
	for name, values := range m.Header {
		switch value := values[0]; {
		case name == protocol.NullHeader:
			r.Value = nil
		case name == protocol.Key:
			r.Key = []byte(value)
		case name == protocol.EncodedHeader:
			key, text, ok := strings.Cut(value, " ")
			header := kgo.RecordHeader{Key: string(decode(key))}
			if ok {
				header.Value = decode(text)
			}
			r.Headers = append(r.Headers, header)
		case !protocol.Reserved(name):
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
		}
	}
	return r
}

// Where 0 or an empty text has a meaning of its own, a missing or null field is not treated as that.
func TestMissingIsNotZero(t *testing.T) {
	t.Parallel()
	h := newTestNode(t)
	h.topic("t", 1, nil)
	h.publish(message("troupe.t", "a"))
	commit := func(offset string) model.Position {
		t.Helper()
		m, err := h.nats.Request(protocol.GroupSubject("g", protocol.VerbCommit),
			[]byte(`{"offsets":[{"topic":"t","partition":0`+offset+`}]}`), patience)
		if err != nil {
			t.Fatal(err)
		}
		var answer model.OffsetsAnswer
		if err := json.Unmarshal(m.Data, &answer); err != nil || len(answer.Offsets) != 1 {
			t.Fatalf("committing%s is answered with %s", offset, m.Data)
		}
		return answer.Offsets[0]
	}
	for _, offset := range []string{``, `,"offset":null`, `,"offset":-1`} {
		if p := commit(offset); p.Error == nil || p.Error.Name != "INVALID_REQUEST" {
			t.Errorf("a commit with%s is answered with %+v, want INVALID_REQUEST", offset, p)
		}
	}
	if p := commit(`,"offset":0`); p.Error != nil || p.Offset != 0 {
		t.Errorf("a commit of offset 0 is answered with %+v", p)
	}
	for _, subject := range []string{protocol.AdminSubject(protocol.DeleteTopics), protocol.GroupSubject("g", protocol.VerbCommit)} {
		m, err := h.nats.Request(subject, []byte(`{"topics":["t"]}`), patience)
		if err != nil {
			t.Fatal(err)
		}
		if got := m.Header.Get(protocol.ErrorName); got != "INVALID_REQUEST" {
			t.Errorf("%s with a misnamed list: got the error %q and %s, want INVALID_REQUEST", subject, got, m.Data)
		}
	}
	for verb, body := range map[string]string{
		protocol.CreateTopics: `{"topics":[{"name":"u","configs":{"cleanup.policy":null}}]}`,
		protocol.AlterConfigs: `{"topics":[{"name":"t","set":{"cleanup.policy":null}}]}`,
	} {
		m, err := h.nats.Request(protocol.AdminSubject(verb), []byte(body), patience)
		if err != nil {
			t.Fatal(err)
		}
		if got := m.Header.Get(protocol.ErrorName); got != "INVALID_REQUEST" {
			t.Errorf("%s with a config that is null is answered with %q, %s; want INVALID_REQUEST", verb, got, m.Data)
		}
	}
}
