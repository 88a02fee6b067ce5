//go:build e2e

package rest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/client"
)

func TestDownloadsOfTheConsole(t *testing.T) {
	t.Parallel()
	c := start(t, 1)
	k := connect(t, c)
	for name, check := range map[string]func(caller, client.Client){
		"summary": checkDownloadSummary, "formats": checkDownloadFormats,
		"schemas": checkDownloadSchemas, "contexts": checkDownloadContexts,
	} {
		t.Run(name, func(t *testing.T) { check(call(t, c.Node(1)), k) })
	}
}

// produceInConsole creates a topic with one partition, and a record for each body of the console's form.
func produceInConsole(h caller, k client.Client, topic string, bodies ...string) (download string) {
	h.Helper()
	create(h.T, k, topic, 1)
	for _, body := range bodies {
		h.want(http.StatusOK, "", "POST", "/console/api/topics/"+topic+"/messages", body)
	}
	return "/console/api/topics/" + topic + "/download?from=oldest&"
}

func finding(condition string) string { return "&find=" + url.QueryEscape(condition) }

func checkDownloadSummary(h caller, k client.Client) {
	create(h.T, k, "keyed", 3)
	byKey := "/console/api/topics/keyed/download?summary=true" + finding("key:ann")
	h.want(http.StatusOK, `{"complete":true,"records":0}`, "GET", byKey, "")
	h.want(http.StatusOK, `{"complete":true,"records":0}`, "GET", byKey+"&partition=all", "")
	for query, want := range map[string]string{"until=noon": "invalid until", "from=time:5&until=5": "invalid until",
		"zone=Mars/Olympus": "invalid zone", "zone=Local": "invalid zone", "zone=+01:00": "%2B"} {
		h.want(http.StatusUnprocessableEntity, want, "GET", byKey+"&"+query, "")
	}

	path := produceInConsole(h, k, "summed", `{"value":{"text":"{\"n\":1}"}}`, `{"value":{"text":"{\"n\":\"x\"}"}}`,
		`{"value":{"text":"`+strings.Repeat("x", 40_000)+`"}}`)
	for query, want := range map[string]string{
		"format=csv":                   `{"complete":true,"records":3}`,
		"format=csv&limit=3":           `{"complete":true,"records":3}`,
		"format=csv&limit=2":           `{"complete":false,"records":2,"unsearched":1}`,
		"format=excel":                 `{"complete":false,"records":3,"shortened":1}`,
		finding("field:n > 0")[1:]:     `{"complete":false,"records":1,"left_out":{"not_json":1,"incomparable":1}}`,
		"value_format=long&format=csv": `{"complete":true,"records":3,"as_stored":3,"undecoded":"a value: got 7 bytes, want 8 for the format long"}`,
	} {
		r, err := h.http.Get(h.url + path + query)
		if err != nil {
			h.Fatal(err)
		}
		file, err := io.ReadAll(r.Body)
		r.Body.Close()
		got, warning := r.Trailer.Get("Troupe-Summary"), r.Header.Get("Warning")
		if err != nil || got != want || strings.Contains(warning, "may be cut") != strings.Contains(query, "limit=2") {
			h.Errorf("%s: got the summary %s, the warning %q and %v, want %s", query, got, warning, err, want)
		}
		withLine := h.want(http.StatusOK, "", "GET", path+query+"&summary=true", "").body
		if rest := strings.TrimPrefix(withLine, string(file)); rest != `{"summary":`+want+"}" {
			h.Errorf("%s: got %.200q after the file, want the summary", query, rest)
		}
	}
}

func checkDownloadFormats(h caller, k client.Client) {
	path := produceInConsole(h, k, "counts", `{"key":{"bytes":"AAAAAAAAACo="},"value":{"bytes":"ACAAAAAAAAE="}}`,
		`{"key":{"text":"\"ann\""},"value":{"text":"{}"}}`)
	for query, want := range map[string]string{
		"key_format=long" + finding("key:42"):           `"key":42,"value":null,"value_base64":"ACAAAAAAAAE="}`,
		"value_format=long" + finding("field:$ > 9e15"): `"value":9007199254740993}`,
		"key_format=hex" + finding("text:00 2A"):        `"key":"000000000000002a"`,
		"key_format=json" + finding("key:ann"):          `"key":"ann","value":{}}`,
		"value_format=text" + finding("text:ann"):       `"value":"{}"}`,
	} {
		if file := h.want(http.StatusOK, want, "GET", path+query, "").body; strings.Contains(file, "\n") {
			h.Errorf("%s: got %s, want one record", query, file)
		}
	}
	h.want(http.StatusUnprocessableEntity, "invalid key_format", "GET", path+"key_format=int64", "")
}

// changeRegistry sends a request to the schema registry, which the description of the REST API leaves out, and returns the id in the
// response.
func changeRegistry(h caller, method, path string, body map[string]any) int {
	h.Helper()
	text, _ := json.Marshal(body) // strings and numbers have no errors
	q, err := http.NewRequestWithContext(h.Context(), method, h.url+path, bytes.NewReader(text))
	if err != nil {
		h.Fatal(err)
	}
	r, err := h.http.Do(q)
	if err != nil {
		h.Fatal(err)
	}
	defer r.Body.Close()
	var got struct{ ID int }
	if err := json.NewDecoder(r.Body).Decode(&got); err != nil || r.StatusCode != http.StatusOK {
		h.Fatalf("%s %s: got %s and %v, want 200", method, path, r.Status, err)
	}
	return got.ID
}

func registerSchema(h caller, subject, kind, text string) (id int) {
	h.Helper()
	return changeRegistry(h, "POST", "/subjects/"+subject+"/versions", map[string]any{"schemaType": kind, "schema": text})
}

func checkDownloadSchemas(h caller, k client.Client) {
	id := registerSchema(h, "sales-value", "AVRO", `{"type":"record","name":"Sale","fields":[
		{"name":"amount","type":{"type":"bytes","logicalType":"decimal","precision":12,"scale":2}},
		{"name":"day","type":{"type":"int","logicalType":"date"}}]}`)
	path := produceInConsole(h, k, "sales", fmt.Sprintf(`{"value":{"schema":%d,"text":"{\"amount\":138.78,\"day\":\"2026-01-01\"}"}}`, id))
	h.want(http.StatusOK, `"value":{"amount":"\u00366","day":20454}}`, "GET", path+finding("field:day > 2025-12-31")[1:], "")
	h.want(http.StatusOK, `"day":20454}}`, "GET", path+finding(`text:"day":20454`)[1:], "")
	h.want(http.StatusOK, `"value":{"amount":138.78,"day":"2026-01-01"}}`, "GET",
		path+"readable=true"+finding("field:amount > 100")+finding("field:day = 20454"), "")
	for _, format := range []string{"excel", "excel-semicolon"} {
		h.want(http.StatusOK, `"{""amount"":138.78,""day"":""2026-01-01""}"`, "GET", path+"format="+format, "")
		h.want(http.StatusOK, `""day"":20454}"`, "GET", path+"readable=false&format="+format, "")
	}

	id = registerSchema(h, "fees-value", "AVRO",
		`{"type":"bytes","connect.name":"org.apache.kafka.connect.data.Decimal","connect.parameters":{"scale":"2"}}`)
	h.want(http.StatusOK, "is read as bytes", "POST", "/console/api/topics/sales/messages",
		fmt.Sprintf(`{"value":{"schema":%d,"text":"\"1230\""}}`, id))

	id = registerSchema(h, "wide-value", "AVRO", `{"type":"array","items":"string"}`)
	produceInConsole(h, k, "wide", fmt.Sprintf(`{"value":{"schema":%d,"text":"[\"%s\",\"last\"]"}}`, id, strings.Repeat("x", 10_000)))
	h.want(http.StatusOK, `x\",\"last\"]`, "GET", "/console/api/topics/wide/messages", "")

	id = registerSchema(h, "orders-value", "PROTOBUF", `syntax = "proto3"; package shop; message Placed {} message Cancelled {}`)
	path = produceInConsole(h, k, "orders", fmt.Sprintf(`{"value":{"schema":%d,"message":"Cancelled","text":"{}"}}`, id))
	h.want(http.StatusOK, `"value":{},"value_message":"shop.Cancelled"}`, "GET", path, "")
	h.want(http.StatusOK, `,,{},,,shop.Cancelled`, "GET", path+"format=csv&readable=true", "")
}

func checkDownloadContexts(h caller, k client.Client) {
	const text = `{"type":"record","name":"R","fields":[{"name":%q,"type":"string"}]}`
	id := registerSchema(h, "places-value", "AVRO", fmt.Sprintf(text, "city"))
	changeRegistry(h, "PUT", "/mode/:.hr:staff-key", map[string]any{"mode": "IMPORT"})
	changeRegistry(h, "POST", "/subjects/:.hr:staff-key/versions",
		map[string]any{"schema": fmt.Sprintf(text, "surname"), "id": id, "version": 1})
	create(h.T, k, "staff", 2)
	for partition := range 2 {
		h.want(http.StatusOK, "", "POST", "/console/api/topics/staff/messages",
			fmt.Sprintf(`{"partition":%d,"key":{"schema":%d,"text":"{\"surname\":\"Lee\"}"}}`, partition, id))
	}
	file := h.want(http.StatusOK, "", "GET", "/console/api/topics/staff/download?"+finding(`key:{"surname":"Lee"}`)[1:], "").body
	if strings.Count(file, `"key":{"surname":"Lee"}`) != 2 {
		h.Errorf("got %s, want the surname in both partitions", file)
	}
}
