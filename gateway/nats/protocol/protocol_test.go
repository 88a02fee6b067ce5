//troupe:norace

package protocol

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/test/fuzzing"
)

func TestSubjects(t *testing.T) {
	for _, tt := range []struct {
		subject string
		want    Address
	}{
		{PublishSubject("orders"), Address{Kind: Publish, Topic: "orders", Partition: -1}},
		{PublishSubject("eu.orders"), Address{Kind: Publish, Topic: "eu.orders", Partition: -1}},
		{PublishSubject("admin"), Address{Kind: Publish, Topic: "admin", Partition: -1}},
		{PublishSubject("topic"), Address{Kind: Publish, Topic: "topic", Partition: -1}},
		{PartitionSubject("orders", 12), Address{Kind: Publish, Topic: "orders", Partition: 12}},
		{PartitionSubject("tail", 0), Address{Kind: Publish, Topic: "tail", Partition: 0}},
		{LeaderSubject("topic", 7), Address{Kind: Lead, Topic: "topic", Partition: 7}},
		{FetchSubject("a.b", 3), Address{Kind: Fetch, Topic: "a.b", Partition: 3}},
		{TailSubject("p0"), Address{Kind: Tail, Topic: "p0", Partition: -1}},
		{TailSubject("group"), Address{Kind: Tail, Topic: "group", Partition: -1}},
		{GroupSubject("my group.*", "pull"), Address{Kind: GroupRequest, Group: "my group.*", Verb: "pull", Partition: -1}},
		{AdminSubject(ListTopics), Address{Kind: AdminRequest, Verb: ListTopics, Partition: -1}},
		{"troupe.=tail.p0", Address{Kind: Publish, Topic: "tail", Partition: 0}},
		{"troupe.eu~orders.p0", Address{Kind: Publish, Topic: "eu.orders", Partition: 0}},

		{"", Address{}}, {"troupe", Address{}}, {"troupe.", Address{}}, {"orders", Address{}}, {"troupe..p0", Address{}},
		{"troupe.orders.0", Address{}}, {"troupe.orders.p", Address{}}, {"troupe.orders.p-1", Address{}}, {"troupe.orders.p01", Address{}},
		{"troupe.orders.p+1", Address{}}, {"troupe.orders.p2147483648", Address{}}, {"troupe.orders.p0.p0", Address{}},
		{"troupe.a b", Address{}}, {"troupe.a=b", Address{}}, {"troupe.=orders", Address{}}, {"troupe.~", Address{}},
		{"troupe.fetch.orders", Address{}}, {"troupe.fetch", Address{}}, {"troupe.tail.orders.p0", Address{}}, {"troupe.tail", Address{}},
		{"troupe.group.g", Address{}}, {"troupe.group.g.pull.x", Address{}}, {"troupe.group.=41.pull", Address{}},
		{"troupe.group.=4.pull", Address{}},
		{"troupe.group..pull", Address{}}, {"troupe.admin", Address{}}, {"troupe.admin.a.b", Address{}}, {"troupe.topic.x", Address{}},
	} {
		if got := Parse(tt.subject); got != tt.want {
			t.Errorf("%q is %+v, want %+v", tt.subject, got, tt.want)
		}
	}
}

// Encoding a name and decoding the token returns the name, and decoding and encoding a valid token returns the token.
func FuzzTokens(f *testing.F) {
	for _, s := range []string{"orders", "a.b", "tail", "=tail", "~", "=41", "group", "", "ä", " ", "a=b"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		// A byte of a name can take three in a token, which is built by appending.
		fuzzing.CheckMemory(t, 48*len(s)+1<<10, func() {
			Topic(s)
			Group(s)
			GroupToken(s)
			Parse("troupe." + s)
		})
		if msg.ValidTopicName(s) {
			if back, ok := Topic(TopicToken(s)); !ok || back != s {
				t.Errorf("topic %q is written %q and read %q", s, TopicToken(s), back)
			}
		}
		if topic, ok := Topic(s); ok && TopicToken(topic) != s {
			t.Errorf("token %q is topic %q, written %q", s, topic, TopicToken(topic))
		}
		if back, ok := Group(GroupToken(s)); s != "" && (!ok || back != s) {
			t.Errorf("group %q is written %q and read %q", s, GroupToken(s), back)
		}
		if name, ok := Group(s); ok && GroupToken(name) != s {
			t.Errorf("token %q is group %q, written %q", s, name, GroupToken(name))
		}
		if a := Parse("troupe." + s); a.Kind == Publish && a.Partition >= 0 && PartitionSubject(a.Topic, a.Partition) != "troupe."+s {
			t.Errorf("subject %q is read as %+v", s, a)
		}
	})
}

func TestErrors(t *testing.T) {
	sent := model.ErrorOf(msg.Errorf(kerr.NotLeaderForPartition, "appending to partition 0 of orders: look up its leader"))
	body, err := json.Marshal(Failure{Error: sent})
	if err != nil {
		t.Fatal(err)
	}
	const want = `{"error":{"code":6,"name":"NOT_LEADER_OR_FOLLOWER","message":"appending to partition 0 of orders: look up its leader","retriable":true}}`
	if string(body) != want {
		t.Errorf("on the wire it is %s", body)
	}
	got := ParseError("NOT_LEADER_OR_FOLLOWER", body)
	if *got != *sent || !errors.Is(got, kerr.NotLeaderForPartition) {
		t.Errorf("read as %+v", got)
	}
	if got := ParseError("X", []byte("no")); got.Name != "X" || got.Retriable {
		t.Errorf("what can't be read is %+v", got)
	}
	if got := model.ErrorOf(kerr.MessageTooLarge); got.Code != 10 || got.Message != kerr.MessageTooLarge.Description {
		t.Errorf("a bare error is %+v", got)
	}
	if got := model.ErrorOf(errors.New("x")); got.Code != -1 || got.Name != "UNKNOWN_SERVER_ERROR" || got.Message != "x" {
		t.Errorf("an error without a code is %+v", got)
	}
	if model.ErrorOf(nil) != nil {
		t.Error("nil is an error")
	}
}

func TestEveryKindOfRequestHasItsRights(t *testing.T) {
	known := map[Kind]bool{}
	for _, r := range Requests() {
		known[r.Kind] = true
		subject := strings.NewReplacer("<topic>", "orders", "<group>", "billing", "<N>", "2").Replace(r.Subject)
		if at := Parse(strings.TrimSuffix(subject, ".fetch")); at.Kind != r.Kind || at.Verb != r.Verb {
			t.Errorf("%s is of kind %d with verb %q, want %d with %q", subject, at.Kind, at.Verb, r.Kind, r.Verb)
		}
	}
	for kind := Nothing + 1; kind < kinds; kind++ {
		if !known[kind] {
			t.Errorf("Requests does not say which rights kind %d needs", kind)
		}
	}
}
