package registry

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/protobuf"
	"github.com/troupe/troupe/wal/record"
)

func TestStoredSchemaThatIsInvalidNowKeepsItsIDInOtherSubjects(t *testing.T) {
	topic := &memory{id: 1}
	topic.add(record.Record{Key: []byte(`{"keytype":"SCHEMA","subject":"a","version":1,"magic":1}`),
		Value: []byte(`{"subject":"a","version":1,"id":7,"schemaType":"JSON","schema":"{\"pattern\":\"(a\"}"}`)})
	n, kind := serve(t, topic), `,"schemaType":"JSON"`
	n.want("POST", "/subjects/b/versions", bodyOf(`{"pattern":"(a"}`, kind), 200, `{"id":7}`)
	n.want("POST", "/subjects/c/versions", bodyOf(`{"pattern":"(b"}`, kind), 422, `{"error_code":42201`)
	n.want("POST", "/subjects/a/versions", bodyOf(`{}`, kind), 200, `{"id":8}`)
}

func TestCompiledProtobufKeepsItsOptionsOrItsEarlierID(t *testing.T) {
	const kind = `,"schemaType":"PROTOBUF"`
	forms := func(name string) (source, compiled, earlier string) {
		source = fmt.Sprintf(`syntax = "proto3"; import "confluent/meta.proto";
			message %s { message A {} map<string, A> all = 1 [(confluent.field_meta).tags = "PII"]; }`, name)
		s, err := protobuf.Language{}.Parse(source, nil, new(schema.Meter))
		if err == nil {
			compiled, err = s.(schema.Serialized).Serialized()
		}
		if err == nil {
			earlier, err = protobuf.Language{}.Store(compiled, new(schema.Meter))
		}
		if err != nil {
			t.Fatal(err)
		}
		return bodyOf(source, kind), bodyOf(compiled, kind), bodyOf(earlier, kind)
	}
	n := serve(t, &memory{})
	source, compiled, earlier := forms("Old")
	n.want("POST", "/subjects/old/versions", source, 200, `{"id":1}`)
	n.want("POST", "/subjects/old/versions", compiled, 200, `{"id":1}`)
	n.want("POST", "/subjects/old/versions", earlier, 200, `{"id":2}`) // what release 28375a93 made of the compiled file
	n.want("POST", "/subjects/old/versions", compiled, 200, `{"id":2}`)
	n.want("POST", "/subjects/other/versions", compiled, 200, `{"id":2}`)

	_, compiled, _ = forms("New")
	for range 2 {
		n.want("POST", "/subjects/new/versions", compiled, 200, `{"id":3}`)
	}
	_, got := n.ask("GET", "/schemas/ids/3", "")
	if !strings.Contains(got, "PII") || strings.Index(got, "message A") > strings.Index(got, "all = 1") {
		t.Errorf("got %s, want the tag, and the message before the map", got)
	}
}
