//go:build e2e

package rest

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"testing"
	"time"
)

// typeOf returns the content type of records in a format.
func typeOf(format string) string { return "application/vnd.kafka." + format + ".v2+json" }

// The schema is registered at one node, and used at another.
func TestRecordsWithSchemasAreReadAsTheyWereSent(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	k := connect(t, c)
	one, two := call(t, c.Node(1)), call(t, c.Node(2))
	for format, s := range map[string]struct{ schema, value, stored string }{
		"avro":       {`{"type":"record","name":"U","fields":[{"name":"n","type":["null","int"]}]}`, `{"n":{"int":5}}`, "\x02\x0a"},
		"jsonschema": {`{"type":"object","properties":{"n":{"type":"integer"}}}`, `{"n":5}`, `{"n":5}`},
		"protobuf":   {`syntax = "proto3"; message U { int32 n = 1; }`, `{"n":5}`, "\x00\x08\x05"},
	} {
		create(t, k, format, 1)
		awaitTopic(t, c, format, 1)
		schema, err := json.Marshal(s.schema)
		if err != nil {
			t.Fatal(err)
		}
		a := one.want(http.StatusOK, `"value_schema_id":`, "POST", "/topics/"+format, fmt.Sprintf(`{"value_schema":%s,"records":[{"value":%s}]}`,
			schema, s.value), "Content-Type", typeOf(format))
		id := decode[struct {
			ID int `json:"value_schema_id"`
		}](t, a).ID
		two.want(http.StatusOK, `"offset":1`, "POST", "/topics/"+format,
			fmt.Sprintf(`{"value_schema_id":%d,"records":[{"value":%s},{"value":null}]}`, id, s.value), "Content-Type", typeOf(format))
		all := read(t, k, format)
		if want := fmt.Sprintf("\x00\x00\x00\x00%c%s", id, s.stored); len(all) != 3 || string(all[0].Value) != want ||
			string(all[1].Value) != want || all[2].Value != nil {
			t.Fatalf("%s: got %v, want %q twice, and null", format, all, want)
		}
		head, payload := fmt.Sprintf("\x00\x00\x00\x00%c", id), s.stored
		if format == "protobuf" {
			head, payload = head+payload[:1], payload[1:]
		}
		header, encode := `"headers":[{"key":"__value_schema_id","value":%q}]}]}`, base64.StdEncoding.EncodeToString
		one.want(http.StatusUnprocessableEntity, "leave the header out", "POST", "/topics/"+format,
			fmt.Sprintf(`{"value_schema_id":%d,"records":[{"value":%s,`+header, id, s.value, encode([]byte(head))), "Content-Type", typeOf(format))
		one.want(http.StatusOK, `"offset":3`, "POST", "/topics/"+format,
			fmt.Sprintf(`{"records":[{"value":%q,`+header, encode([]byte(payload)), encode([]byte(head))), "Content-Type", typeBinary)
		two.want(http.StatusOK, "", "POST", "/consumers/g", fmt.Sprintf(`{"name":%q,"format":%[1]q,"auto.offset.reset":"earliest"}`, format),
			"Content-Type", typeV2)
		path := "/consumers/g/instances/" + format
		two.want(http.StatusNoContent, "", "POST", path+"/subscription", fmt.Sprintf(`{"topics":[%q]}`, format), "Content-Type", typeV2)
		var got []struct{ Value json.RawMessage }
		for until := time.Now().Add(time.Minute); len(got) < 4 && time.Now().Before(until); {
			got = append(got, decode[[]struct{ Value json.RawMessage }](t, two.want(http.StatusOK, "", "GET", path+"/records", ""))...)
		}
		if len(got) != 4 || string(got[0].Value) != s.value || string(got[2].Value) != "null" || string(got[3].Value) != s.value {
			t.Errorf("%s: got %s, want %s twice, null, and the same with its id in a header", format, got, s.value)
		}
	}
}

func TestRecordsThatDoNotFitTheirSchemaAreNotPublished(t *testing.T) {
	t.Parallel()
	c := start(t, 1)
	k, h := connect(t, c), call(t, c.Node(1))
	create(t, k, "t", 1)
	const schema = `"value_schema":"{\"type\":\"record\",\"name\":\"U\",\"fields\":[{\"name\":\"n\",\"type\":\"int\"}]}"`
	for body, code := range map[string]string{
		`{"records":[{"value":{"n":1}}]}`:                                                  "42202",
		`{` + schema + `,"records":[{"key":1,"value":{"n":1}}]}`:                           "42201",
		`{` + schema + `,"records":[{"value":{"n":1}},{"value":{"n":"x"}}]}`:               "42203",
		`{` + schema + `,"records":[{"value":{"n":1,"m":2}}]}`:                             "42203",
		`{"value_schema":"{","records":[{"value":1}]}`:                                     "42205",
		`{"value_schema_id":99,"records":[{"value":1}]}`:                                   "42205",
		`{"key_schema":"\"string\"",` + schema + `,"records":[{"key":1,"value":{"n":1}}]}`: "42203",
	} {
		h.want(http.StatusUnprocessableEntity, code, "POST", "/topics/t", body, "Content-Type", typeOf("avro"))
	}
	if got := read(t, k, "t"); len(got) > 0 {
		t.Errorf("got %v, want no record", got)
	}
	// A record without a schema does not keep a consumer from the ones behind it.
	h.want(http.StatusOK, "", "POST", "/topics/t", `{"records":[{"value":"AAAAAGMB"},{"value":"aGVsbG8="}]}`, "Content-Type", typeBinary)
	h.want(http.StatusOK, "", "POST", "/topics/t", `{`+schema+`,"records":[{"value":{"n":1}}]}`, "Content-Type", typeOf("avro"))
	h.want(http.StatusOK, "", "POST", "/consumers/g", `{"name":"x","format":"avro"}`, "Content-Type", typeV2)
	const path = "/consumers/g/instances/x"
	h.want(http.StatusNoContent, "", "POST", path+"/assignments", `{"partitions":[{"topic":"t","partition":0}]}`, "Content-Type", typeV2)
	h.want(http.StatusNoContent, "", "POST", path+"/positions/beginning", `{"partitions":[{"topic":"t","partition":0}]}`, "Content-Type", typeV2)
	got := decode[[]struct{ Value any }](t, h.want(http.StatusOK, "", "GET", path+"/records", "", "Accept", typeOf("avro")))
	if want := "[{AAAAAGMB} {hello} {map[n:1]}]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}
