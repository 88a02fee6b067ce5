package main

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/gateway/schema/schemaid"
)

// converting is a node with its three interfaces that convert JSON. They all use the topic t.
type converting struct {
	*testing.T
	env map[string]string
}

func startConverting(t *testing.T) converting {
	t.Parallel()
	kafka, address, _ := nodetest.Serve(t)
	n := converting{t, map[string]string{"TROUPE_BOOTSTRAP": kafka, cli.RegistryVariable: address}}
	runShell(t, n.env, "", "topic", "create", "t", "--partitions", "1")
	n.want(n.send("PUT /mode", "application/json", `{"mode":"IMPORT"}`), "200 ")
	return n
}

// send returns the status, the warnings and the body of a response.
func (n converting) send(route, contentType, body string) string {
	n.Helper()
	method, path, _ := strings.Cut(route, " ")
	q, err := http.NewRequestWithContext(n.Context(), method, "http://"+n.env[cli.RegistryVariable]+path, strings.NewReader(body))
	if err != nil {
		n.Fatal(err)
	}
	q.Header.Set("Content-Type", contentType)
	q.Close = true
	r, err := http.DefaultClient.Do(q)
	if err != nil {
		n.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		n.Fatal(err)
	}
	return fmt.Sprintf("%d %s %s", r.StatusCode, r.Header["Warning"], text)
}

func (n converting) want(got string, parts ...string) {
	n.Helper()
	for _, part := range parts {
		if !strings.Contains(got, part) {
			n.Errorf("got %q, want %q in it", got, part)
		}
	}
}

// register imports a schema. more has further members of the request.
func (n converting) register(id int, text, more string) {
	n.Helper()
	body := fmt.Sprintf(`{"id":%d,"schema":%q%s}`, id, text, more)
	n.want(n.send(fmt.Sprintf("POST /subjects/s%d/versions", id), "application/json", body), "200 []")
}

func (n converting) byCommand(id int, text string, flags ...string) string {
	return runShell(n.T, n.env, text, append([]string{"produce", "t", "--schema", fmt.Sprint(id)}, flags...)...)
}

func (n converting) byREST(id int, text, format, query string) string {
	return n.send("POST /topics/t"+query, "application/vnd.kafka."+format+".v2+json",
		fmt.Sprintf(`{"value_schema_id":%d,"records":[{"value":%s}]}`, id, text))
}

func (n converting) byConsole(id int, text string) string {
	return n.send("POST /console/api/topics/t/messages", "application/json", fmt.Sprintf(`{"value":{"schema":%d,"text":%q}}`, id, text))
}

func (n converting) consume(flags ...string) string {
	return runShell(n.T, n.env, "", append([]string{"consume", "t", "--until-end"}, flags...)...)
}

// storedLine is what consume prints for a record without decoding it.
func storedLine(id int, payload string) string { return string(schemaid.Prefix(id)) + payload + "\n" }

func TestCommandLineRESTAndConsoleEncodeJSONAlike(t *testing.T) {
	n := startConverting(t)
	field := func(kind string) string {
		return `{"type":"record","namespace":"shop-eu","name":"R","fields":[{"name":"x","type":` + kind + `}]}`
	}
	const (
		decimal = `{"type":"bytes","logicalType":"decimal","precision":18,"scale":2}`
		object  = `{"properties":{"x":{"type":"integer"}}}`
		message = `syntax = "proto3"; message M { float x = 1; }`
	)
	types := map[string]string{"jsonschema": `,"schemaType":"JSON"`, "protobuf": `,"schemaType":"PROTOBUF"`}
	stored := ""
	// With both a payload and a reason, REST stores the value with a warning, and the others reject it.
	for i, c := range []struct{ format, schema, rules, text, payload, reason string }{
		{"avro", field(decimal), "", ` {"x": 12.30} `, "\x04\x04\xce", ""},
		{"avro", field(decimal), "", `{"x":12.345}`, "", "field x: the decimal has more digits"},
		{"avro", field(decimal), "", `{"x":"12.30"}`, "", "would be read as bytes"},
		{"avro", field(decimal), "", `{"x":"12"}`, "\x0412", "would be read as bytes"},
		{"avro", field(decimal), "", `{"x":"\u00312.30"}`, "\x0a12.30", ""},
		{"avro", field(`"double"`), "", `{"x":null}`, "", "field x: got null, want a double"},
		{"avro", field(`"float"`), "", `{"x":1e60}`, "", "field x: 1e60 is out of range"},
		{"avro", field(`"float"`), "", `{"x":"Infinity"}`, "\x00\x00\x80\x7f", ""},
		{"avro", field(`["float","long"]`), "", `{"x":16777217}`, "", "would be rounded to a float"},
		{"avro", field(`["float","double"]`), "", `{"x":0.1}`, "\x00\xcd\xcc\xcc\x3d", "would be rounded to a float"},
		{"avro", `{"type":"array","items":["float",` + decimal + `]}`, "", `[{"bytes":"1"},1e60]`, "", "out of range"},
		{"avro", field(`["null","R"]`), "", `{"x":{"shop-eu.R":{"x":null}}}`, "\x02\x00", ""},
		{"avro", field(`"bytes"`), "", `{"x":"ö"}`, "\x02\xf6", ""},
		{"avro", field(`"int"`), "", `{"x":1,"\u0078":2}`, "", "occurs twice"},
		{"avro", field(`"int"`), "", `{"x":1,"x":1}`, "\x02", ""},
		{"avro", `"string"`, `,"ruleSet":{"domainRules":[{"name":"hide","type":"ENCRYPT"}]}`, `"a"`, "", "has the ENCRYPT rule"},
		{"jsonschema", object, "", `{"x": 9007199254740993}`, `{"x":9007199254740993}`, ""},
		{"jsonschema", object, "", `{"x":"a","x":1}`, "", "occurs twice"},
		{"jsonschema", object, "", `{"x":"a"}`, "", "got string, want integer"},
		{"protobuf", message, "", `{"x":1}`, "\x00\x0d\x00\x00\x80\x3f", ""},
		{"protobuf", message, "", `{"x":1e60}`, "", "invalid value for float"},
	} {
		id := i + 1
		n.register(id, c.schema, types[c.format]+c.rules)
		command, rest, console, copies := "produced 1 record", "200 []", "200 []", 3
		if c.reason != "" {
			command, rest, console, copies = "exit 1", "200 [299", "422 []", 1
		}
		if c.payload == "" {
			rest, copies = "422 []", 0
		}
		n.want(n.byCommand(id, c.text), command, c.reason)
		n.want(n.byREST(id, c.text, c.format, ""), rest, c.reason)
		n.want(n.byConsole(id, c.text), console, c.reason)
		stored += strings.Repeat(storedLine(id, c.payload), copies)
	}
	if got := n.consume(); got != stored {
		t.Errorf("got the records %q, want %q", got, stored)
	}
	for _, decoded := range []string{n.consume("--decode"), n.send("GET /console/api/topics/t/download", "", "")} {
		n.want(decoded, `{"x":{"shop-eu.R":{"x":null}}}`, `{"x":"Infinity"}`, `{"x":9007199254740993}`)
	}
}

func TestNoInterfaceWritesPlainTextOnceTheLatestVersionEncrypts(t *testing.T) {
	n := startConverting(t)
	for _, v := range []struct {
		subject      string
		id           int
		schema, rule string
	}{
		{"t-value", 1, "int", ""}, {"t-value", 2, "int", `{"name":"hide","type":"ENCRYPT"}`},
		{"shop.Order", 3, "long", ""}, {"shop.Order", 4, "long", `{"name":"hide","type":"ENCRYPT"}`},
		{"shop.Order", 5, "float", ""}, {"open", 5, "float", ""}, {"shop.Order", 6, "double", `{"name":"hide","type":"ENCRYPT"}`},
		{"paused", 7, "string", `{"name":"hide","type":"ENCRYPT","disabled":true}`},
	} {
		body := fmt.Sprintf(`{"id":%d,"schema":"\"%s\"","ruleSet":{"domainRules":[%s]}}`, v.id, v.schema, v.rule)
		n.want(n.send("POST /subjects/"+v.subject+"/versions", "application/json", body), "200 []")
	}
	runShell(t, n.env, "", "topic", "create", "u", "--partitions", "1")
	for _, c := range []struct {
		topic        string
		id           int
		text, reason string
	}{
		{"t", 1, "1", "version 2 of subject t-value"}, {"t", 5, "1", "version 2 of subject t-value"},
		{"u", 3, "1", "version 4 of subject shop.Order"}, {"u", 5, "1", ""}, {"u", 7, `"a"`, ""},
	} {
		command, status := "produced 1 record", "200 []"
		if c.reason != "" {
			command, status = "exit 1", "422 []"
		}
		n.want(runShell(t, n.env, c.text, "produce", c.topic, "--schema", fmt.Sprint(c.id)), command, c.reason)
		line := fmt.Sprintf(`{"value_schema_id":%d,"value":%s}`, c.id, c.text)
		n.want(runShell(t, n.env, line, "produce", c.topic, "--input-format", "json"), command, c.reason)
		n.want(n.send("POST /topics/"+c.topic, "application/vnd.kafka.avro.v2+json",
			fmt.Sprintf(`{"value_schema_id":%d,"records":[{"value":%s}]}`, c.id, c.text)), status, c.reason)
		n.want(n.send("POST /console/api/topics/"+c.topic+"/messages", "application/json",
			fmt.Sprintf(`{"value":{"schema":%d,"text":%q}}`, c.id, c.text)), status, c.reason)
	}
	n.want(n.send("DELETE /mode", "", ""), "200 []")
	n.want(n.send("POST /topics/t", "application/vnd.kafka.avro.v2+json", `{"value_schema":"\"int\"","records":[{"value":1}]}`),
		"422 []", "has the ENCRYPT rule")
	if got := n.consume(); got != "" {
		t.Errorf("got the records %q, want none", got)
	}
}

func TestAvroBytesHaveNoLengthUnlessThatIsChosen(t *testing.T) {
	n := startConverting(t)
	n.register(1, `"bytes"`, "")
	n.byCommand(1, `"a"`)
	n.byREST(1, `"b"`, "avro", "")
	n.byConsole(1, `"B"`)
	n.byCommand(1, `"c"`, "--bytes-with-length")
	n.byREST(1, `"d"`, "avro", "?bytes_with_length=true")
	n.send("POST /console/api/topics/t/messages?bytes_with_length=true", "application/json", `{"value":{"schema":1,"text":"\"e\""}}`)
	n.want(n.byREST(1, `"f"`, "avro", "?bytes_with_length=no"), "422 []", "want true or false")
	n.want(n.consume(), storedLine(1, "a")+storedLine(1, "b")+storedLine(1, "B")+
		storedLine(1, "\x02c")+storedLine(1, "\x02d")+storedLine(1, "\x02e"))
	n.want(n.consume("--decode"), "\"a\"\n\"b\"\n")
	n.want(n.consume("--decode", "--bytes-with-length", "--from", "3"), "\"c\"\n\"d\"\n\"e\"\n")
	n.want(n.send("GET /console/api/topics/t/download", "", ""), `"value":"\"a\""`)
	n.want(n.send("GET /console/api/topics/t/download?bytes_with_length=true", "", ""), `"value":"\"c\""`)
	for value, query := range map[string]string{"a": "", "c": "&bytes_with_length=true"} {
		group := "/consumers/" + value
		n.send("POST "+group, "application/json", `{"name":"one","format":"avro","auto.offset.reset":"earliest"}`)
		n.send("POST "+group+"/instances/one/assignments", "application/json", `{"partitions":[{"topic":"t","partition":0}]}`)
		n.want(n.send("GET "+group+"/instances/one/records?timeout=30000"+query, "", ""), "200 []", `"value":"`+value+`"`)
	}
}
