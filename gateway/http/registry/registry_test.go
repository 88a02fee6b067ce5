package registry

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/wal/record"
)

// node serves a registry whose records are in a topic that others may use, too.
type node struct {
	*testing.T
	url string
}

func serve(t *testing.T, topic *memory) *node {
	t.Helper()
	client := func(*http.Request) *auth.Client { return &auth.Client{Principal: auth.Anonymous} }
	s := httptest.NewServer(New(Options{Store: NewStore(topic, zerolog.Nop()), Client: client}))
	t.Cleanup(s.Close)
	return &node{t, s.URL}
}

// ask sends a request and returns the status and the answer.
func (n *node) ask(method, path, body string) (int, string) {
	n.Helper()
	q, err := http.NewRequest(method, n.url+path, strings.NewReader(body))
	if err != nil {
		n.Fatal(err)
	}
	r, err := http.DefaultClient.Do(q)
	if err != nil {
		n.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		n.Fatal(err)
	}
	return r.StatusCode, strings.TrimSpace(string(text))
}

// want sends a request and checks the answer. For an error, want is the start of its body.
func (n *node) want(method, path, body string, status int, want string) {
	n.Helper()
	code, got := n.ask(method, path, body)
	if code != status || status == 200 && got != want || !strings.HasPrefix(got, want) {
		n.Errorf("%s %s: got %d %s, want %d %s", method, path, code, got, status, want)
	}
}

// avroSchema returns the body that registers a record type with these fields of type int.
func avroSchema(name string, fields ...string) string {
	all := []map[string]any{}
	for _, f := range fields {
		all = append(all, map[string]any{"name": f, "type": "int", "default": 0})
	}
	text, _ := json.Marshal(map[string]any{"type": "record", "name": name, "fields": all})
	return bodyOf(string(text), "")
}

func bodyOf(schema, more string) string {
	text, _ := json.Marshal(schema)
	return `{"schema":` + string(text) + more + `}`
}

func TestNodesGiveEachSchemaOneID(t *testing.T) {
	topic := &memory{}
	nodes := []*node{serve(t, topic), serve(t, topic), serve(t, topic)}
	const schemas = 20
	answers := make([][schemas]string, len(nodes))
	var running sync.WaitGroup
	for i, n := range nodes {
		running.Go(func() {
			for s := range schemas {
				schema := avroSchema(fmt.Sprint("R", s%3), fmt.Sprint("f", s))
				_, answers[i][s] = n.ask("POST", fmt.Sprintf("/subjects/s%d/versions", s%3), schema)
			}
		})
	}
	running.Wait()
	ids := map[string]bool{}
	for s := range schemas {
		ids[answers[0][s]] = true
		if answers[1][s] != answers[0][s] || answers[2][s] != answers[0][s] || !strings.HasPrefix(answers[0][s], `{"id":`) {
			t.Errorf("schema %d: got %s, %s and %s, want one id", s, answers[0][s], answers[1][s], answers[2][s])
		}
	}
	if len(ids) != schemas {
		t.Errorf("got %d ids for %d schemas", len(ids), schemas)
	}
	if len(topic.records) != schemas {
		t.Errorf("got %d records for %d schemas", len(topic.records), schemas)
	}
}

func TestChangeWithoutAnAnswerIsMadeOnce(t *testing.T) {
	topic := &memory{}
	n := serve(t, topic)
	topic.unanswered = 1
	n.want("POST", "/subjects/s/versions", avroSchema("R", "a"), 200, `{"id":1}`)
	topic.unanswered = 1
	n.want("DELETE", "/subjects/s", "", 200, "[1]") // a second attempt would say that it is deleted already
	topic.unanswered = 1
	n.want("DELETE", "/subjects/s?permanent=true", "", 200, "[1]")
}

// Clients leave out what they don't use, or send it as null or as an empty list.
func TestMissingAndEmptyMembersMeanTheSame(t *testing.T) {
	n := serve(t, &memory{})
	n.want("POST", "/subjects/s/versions", bodyOf(`"int"`, ""), 200, `{"id":1}`)
	n.want("POST", "/subjects/s/versions", bodyOf(`"int"`, `,"schemaType":"AVRO","references":[],"metadata":null,"ruleSet":null`), 200, `{"id":1}`)
	n.want("GET", "/subjects/s/versions", "", 200, "[1]")
	n.want("POST", "/subjects/t/versions", bodyOf(`"int"`, `,"references":[]`), 200, `{"id":1}`)
	n.want("POST", "/subjects/t", bodyOf(`"int"`, `,"references":null`), 200, `{"subject":"t","version":1,"id":1,"schema":"\"int\""}`)
}

func TestReadingCreatesNothing(t *testing.T) {
	topic := &memory{}
	n := serve(t, topic)
	n.want("GET", "/subjects", "", 200, "[]")
	n.want("GET", "/config", "", 200, `{"compatibilityLevel":"BACKWARD"}`)
	n.want("POST", "/subjects/s/versions", bodyOf("{", ""), 422, `{"error_code":42201`)
	if topic.id != 0 {
		t.Error("the topic was created without anything to write")
	}
}

func TestIDsOfDeletedSchemasAreNotGivenAgain(t *testing.T) {
	topic := &memory{}
	n := serve(t, topic)
	n.want("POST", "/subjects/s/versions", avroSchema("R", "a"), 200, `{"id":1}`)
	n.want("POST", "/subjects/s/versions", avroSchema("R", "a", "b"), 200, `{"id":2}`)
	n.want("DELETE", "/subjects/s", "", 200, "[1,2]")
	n.want("DELETE", "/subjects/s?permanent=true", "", 200, "[1,2]")
	topic.compact(t)
	n = serve(t, topic)
	n.want("GET", "/subjects?deleted=true", "", 200, "[]")
	n.want("POST", "/subjects/s/versions", avroSchema("R", "c"), 200, `{"id":3}`)
	n.want("GET", "/subjects/s/versions", "", 200, "[1]")
}

// These are records as Confluent's registry writes them, and an older Karapace, whose keys begin with the subject.
func TestTopicOfAnotherRegistryIsTakenOver(t *testing.T) {
	topic := &memory{id: 1}
	for _, r := range [][2]string{
		{`{"keytype":"NOOP","magic":0}`, ""},
		{`{"keytype":"CONFIG","subject":null,"magic":0}`, `{"compatibilityLevel":"FULL"}`},
		{`{"keytype":"SCHEMA","subject":"a-value","version":1,"magic":1}`,
			`{"subject":"a-value","version":1,"id":7,"schema":"\"string\"","deleted":false}`},
		{`{"subject":"b-value","version":1,"magic":1,"keytype":"SCHEMA"}`,
			`{"subject":"b-value","version":1,"id":9,"schemaType":"JSON","schema":"{\"type\":\"object\"}","deleted":false,"md5":"x"}`},
		{`{"keytype":"SCHEMA","subject":"b-value","version":2,"magic":1}`,
			`{"subject":"b-value","version":2,"id":10,"schemaType":"JSON","schema":"{}","deleted":false}`},
		{`{"keytype":"DELETE_SUBJECT","subject":"b-value","magic":0}`, `{"subject":"b-value","version":1}`},
		{"strange", "strange"},
	} {
		next := record.Record{Key: []byte(r[0])}
		if r[1] != "" {
			next.Value = []byte(r[1])
		}
		topic.add(next)
	}
	n := serve(t, topic)
	n.want("GET", "/config", "", 200, `{"compatibilityLevel":"FULL"}`)
	n.want("GET", "/subjects/a-value/versions/latest", "", 200, `{"subject":"a-value","version":1,"id":7,"schema":"\"string\""}`)
	n.want("GET", "/subjects/b-value/versions", "", 200, "[2]")
	n.want("GET", "/schemas/ids/9", "", 200, `{"schemaType":"JSON","schema":"{\"type\":\"object\"}"}`)
	n.want("POST", "/subjects/c-value/versions", bodyOf("string", ""), 200, `{"id":7}`)
	n.want("POST", "/subjects/d-value/versions", bodyOf("int", ""), 200, `{"id":11}`)

	n.want("DELETE", "/subjects/b-value/versions/1?permanent=true", "", 200, "1")
	topic.compact(t)
	serve(t, topic).want("GET", "/schemas/ids/9", "", 404, `{"error_code":40403`) // its key was removed as it was written
}

func TestContextsHaveTheirOwnSchemas(t *testing.T) {
	n := serve(t, &memory{})
	n.want("POST", "/subjects/s/versions", avroSchema("R", "a"), 200, `{"id":1}`)
	n.want("POST", "/subjects/:.test:s/versions", avroSchema("R", "b"), 200, `{"id":2}`)
	n.want("POST", "/contexts/.test/subjects/t/versions", avroSchema("R", "b"), 200, `{"id":2}`)
	n.want("GET", "/contexts", "", 200, `[".",".test"]`)
	n.want("GET", "/subjects", "", 200, `[":.test:s",":.test:t","s"]`)
	n.want("GET", "/contexts/.test/subjects", "", 200, `[":.test:s",":.test:t"]`)
	n.want("GET", "/schemas/ids/2", "", 404, `{"error_code":40403`)
	n.want("GET", "/schemas/ids/2/subjects?subject=:.test:", "", 200, `[":.test:s",":.test:t"]`)
	n.want("PUT", "/config/:.test:", `{"compatibility":"NONE"}`, 200, `{"compatibility":"NONE"}`)
	n.want("GET", "/config/:.test:s?defaultToGlobal=true", "", 200, `{"compatibilityLevel":"NONE"}`)
	n.want("GET", "/config/s?defaultToGlobal=true", "", 200, `{"compatibilityLevel":"BACKWARD"}`)
}

func TestImportKeepsIDsAndVersions(t *testing.T) {
	n := serve(t, &memory{})
	with := func(name string, id, version int) string {
		return strings.TrimSuffix(avroSchema(name), "}") + fmt.Sprintf(`,"id":%d,"version":%d}`, id, version)
	}
	n.want("POST", "/subjects/s/versions", with("R", 40, 3), 422, `{"error_code":42205`)
	n.want("PUT", "/mode/s", `{"mode":"IMPORT"}`, 200, `{"mode":"IMPORT"}`)
	n.want("POST", "/subjects/s/versions", avroSchema("R"), 422, `{"error_code":42205`)
	n.want("POST", "/subjects/s/versions", with("R", 40, 3), 200, `{"id":40}`)
	n.want("POST", "/subjects/s/versions", with("Q", 40, 4), 422, `{"error_code":42205`)
	n.want("GET", "/subjects/s/versions", "", 200, "[3]")
	n.want("POST", "/subjects/t/versions", avroSchema("T"), 200, `{"id":41}`)
	n.want("POST", "/subjects/s/versions", with("Q", maxNumber+1, 4), 422, `{"error_code":422`)
	n.want("POST", "/subjects/s/versions", with("Q", 50, maxNumber+1), 422, `{"error_code":422`)
	n.want("POST", "/subjects/s/versions", with("Last", maxNumber, 5), 200, fmt.Sprintf(`{"id":%d}`, maxNumber))
	n.want("POST", "/subjects/u/versions", avroSchema("U"), 200, `{"id":42}`) // ids are left, though the last one is used
	n.want("PUT", "/mode/t", `{"mode":"IMPORT"}`, 422, `{"error_code":42205`)
	n.want("PUT", "/mode/t?force=true", `{"mode":"IMPORT"}`, 200, `{"mode":"IMPORT"}`)
}

// The node has read the schema, and nobody has asked it since.
func TestSchemasOfADeletedTopicAreForgotten(t *testing.T) {
	topic := &memory{}
	n, other := serve(t, topic), serve(t, topic)
	n.want("POST", "/subjects/s/versions", avroSchema("Old"), 200, `{"id":1}`)
	topic.recreate()
	n.want("GET", "/schemas/ids/1", "", 404, `{"error_code":40403`)
	other.want("POST", "/subjects/s/versions", bodyOf(`"string"`, ""), 200, `{"id":1}`)
	n.want("GET", "/schemas/ids/1", "", 200, `{"schema":"\"string\""}`)
}

func TestRefusalNamesFieldAndVersion(t *testing.T) {
	n := serve(t, &memory{})
	n.want("POST", "/subjects/s/versions", avroSchema("Order", "total"), 200, `{"id":1}`)
	status, got := n.ask("POST", "/subjects/s/versions", bodyOf(`{"type":"record","name":"Order","fields":[{"name":"total","type":"string"}]}`, ""))
	if status != 409 || !strings.Contains(got, "total") || !strings.Contains(got, "written as int, read as string") || !strings.Contains(got, `version 1`) {
		t.Errorf("got %d %s, want the field, its types and the version", status, got)
	}
}

func TestNormalizedSchemasAreTheSame(t *testing.T) {
	n := serve(t, &memory{})
	one := bodyOf(`{"type":"object","required":["a","b"]}`, `,"schemaType":"JSON"`)
	other := bodyOf(`{"required":["b","a"],"type":"object"}`, `,"schemaType":"JSON"`)
	n.want("POST", "/subjects/s/versions", one, 200, `{"id":1}`)
	n.want("POST", "/subjects/s", other, 404, `{"error_code":40403`)
	n.want("POST", "/subjects/s/versions?normalize=true", other, 200, `{"id":1}`)
	n.want("PUT", "/config/s", `{"normalize":true}`, 200, `{"normalize":true}`)
	n.want("POST", "/subjects/s/versions", other, 200, `{"id":1}`)
	n.want("GET", "/subjects/s/versions", "", 200, "[1]")
}

func TestReferencesOfReferencesAreFound(t *testing.T) {
	n := serve(t, &memory{})
	n.want("POST", "/subjects/a/versions", bodyOf(`{"type":"enum","name":"A","symbols":["X"]}`, ""), 200, `{"id":1}`)
	n.want("POST", "/subjects/b/versions", bodyOf(`{"type":"array","items":"A"}`, `,"references":[{"name":"A","subject":"a","version":1}]`), 200,
		`{"id":2}`)
	n.want("POST", "/subjects/c/versions", bodyOf(`{"type":"map","values":"A"}`, `,"references":[{"name":"B","subject":"b","version":1}]`), 200,
		`{"id":3}`)
	n.want("DELETE", "/subjects/b", "", 422, `{"error_code":42206`)
	n.want("DELETE", "/subjects/c", "", 200, "[1]")
	n.want("DELETE", "/subjects/b", "", 200, "[1]")
	// Records of c may still exist, and can't be read without b.
	n.want("DELETE", "/subjects/b?permanent=true", "", 422, `{"error_code":42206`)
}

func TestProtobufIsAlsoServedCompiled(t *testing.T) {
	n := serve(t, &memory{})
	const text, compiled = `syntax = "proto3"; message M { int32 a = 1; }`, "Cgp0aGUgc2NoZW1hIhEKAU0SDAoBYRgBIAEoBVIBYWIGcHJvdG8z"
	n.want("POST", "/subjects/s/versions", bodyOf(text, `,"schemaType":"PROTOBUF"`), 200, `{"id":1}`)
	n.want("GET", "/schemas/ids/1", "", 200, `{"schemaType":"PROTOBUF",`+strings.TrimPrefix(bodyOf(text, ""), "{"))
	n.want("GET", "/schemas/ids/1?format=serialized", "", 200, `{"schemaType":"PROTOBUF","schema":"`+compiled+`"}`)
	n.want("POST", "/subjects/s", bodyOf(compiled, `,"schemaType":"PROTOBUF"`), 200,
		`{"subject":"s","version":1,"id":1,"schemaType":"PROTOBUF",`+strings.TrimPrefix(bodyOf(text, ""), "{"))
}

func TestRequestsHaveLimits(t *testing.T) {
	n := serve(t, &memory{})
	n.want("POST", "/subjects/s/versions", bodyOf(strings.Repeat(" ", maxBodyBytes), ""), 413, `{"error_code":413`)
	n.want("GET", "/subjects/"+strings.Repeat("s", maxSubjectBytes+1)+"/versions", "", 422, `{"error_code":42208`)
	n.want("GET", "/subjects/a%0Ab/versions", "", 422, `{"error_code":42208`)
}

func enforcing(t *testing.T, acls ...metadata.Record) *auth.Authority {
	t.Helper()
	image := imageWith(t, acls...)
	authority, err := auth.New(auth.Options{Image: func() *metadata.Image { return image }, Clock: clock.System(), Log: zerolog.Nop(),
		Static: map[string]string{"authorizer.mode": "on"}})
	if err != nil {
		t.Fatal(err)
	}
	authority.Apply(image)
	return authority
}

// users returns what serves a topic's registry to a user, with ACLs enforced.
func users(t *testing.T, topic *memory, acls ...metadata.Record) func(user string) *node {
	t.Helper()
	authority := enforcing(t, acls...)
	return func(user string) *node {
		client := func(*http.Request) *auth.Client { return &auth.Client{Principal: auth.User(user)} }
		s := httptest.NewServer(New(Options{Store: NewStore(topic, zerolog.Nop()), Client: client, Authority: authority}))
		t.Cleanup(s.Close)
		return &node{t, s.URL}
	}
}

func imageWith(t *testing.T, records ...metadata.Record) *metadata.Image {
	return metadatatest.New(t).Apply(records...).Image()
}

func TestClientsNeedRightsToTheTopic(t *testing.T) {
	topic := &memory{}
	serve(t, topic).want("POST", "/subjects/orders-value/versions", avroSchema("R"), 200, `{"id":1}`)
	as := users(t, topic, rule("reader", msg.ReadOperation, "orders"), rule("writer", msg.WriteOperation, "orders"),
		rule("owner", msg.AlterOperation, "orders"), rule("other", msg.ReadOperation, "returns"))
	const refused = `{"error_code":40301`
	as("reader").want("GET", "/schemas/ids/1/subjects", "", 200, `["orders-value"]`)
	as("reader").want("GET", "/subjects", "", 200, `["orders-value"]`)
	as("reader").want("POST", "/subjects/orders-value/versions", avroSchema("R"), 403, refused)
	as("reader").want("DELETE", "/subjects/orders-value", "", 403, refused)
	as("reader").want("PUT", "/config", `{"compatibility":"NONE"}`, 403, refused)
	as("writer").want("POST", "/subjects/orders-value/versions", avroSchema("R"), 200, `{"id":1}`)
	as("writer").want("GET", "/subjects/orders-value/versions/1", "", 403, refused)
	as("owner").want("PUT", "/config/orders-value", `{"compatibility":"NONE"}`, 200, `{"compatibility":"NONE"}`)
	as("other").want("GET", "/subjects", "", 200, "[]")
	as("other").want("GET", "/schemas/ids/1", "", 403, refused)
	as("other").want("POST", "/compatibility/subjects/returns-value/versions",
		bodyOf(`"int"`, `,"references":[{"name":"R","subject":"orders-value","version":1}]`), 403, refused)
}

func rule(user string, op msg.ACLOperation, topic string) metadata.Record {
	return metadata.ACLCreated{ACL: msg.ACL{Resource: msg.TopicACLResource, Pattern: msg.LiteralACLPattern, Name: topic,
		Principal: "User:" + user, Host: "*", Operation: op, Permission: msg.AllowPermission}}
}

func TestRightsFollowTheTopic(t *testing.T) {
	for subject, want := range map[string]string{
		"orders-value": "orders", "orders-key": "orders", "shop.Order": "shop.Order", "-value": "-value", ":.test:orders-value": "orders",
		"": "", ":.test:": "",
	} {
		if _, got := rights.ReadSubject.For(catalog.WithoutContext(subject)); got != want {
			t.Errorf("subject %q is checked as %q, want %q", subject, got, want)
		}
	}
}
