package main

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema/schemaid"
)

func TestProduceAcceptsANestedMessageWhoseHeaderCountsMapEntries(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.want("", "schema register notes-value "+savedAs(t, "order.proto", `syntax = "proto3"; message Order { map<string, string> tags = 1;
		message Line { string sku = 1; } message Note { string text = 1; } }`), "with id 1\n")
	header := base64.StdEncoding.EncodeToString([]byte("\x00\x00\x00\x00\x01\x04\x00\x04")) // Order.Note, after TagsEntry and Line
	test.want(fmt.Sprintf(`{"value":"\n\u0002hi","headers":[{"key":"__value_schema_id","value_base64":%q}]}`, header),
		"produce notes --input-format json", "produced 1 record")
	line := runShell(t, test.env, "", shellFields("consume notes --until-end --json --decode")...)
	test.want(line, "produce copy --input-format json", "produced 1 record")
	test.want("", "consume copy --until-end --json --decode", `"value":{"text":"hi"}`, `"value_message":"Order.Note"`)
	test.want(strings.NewReplacer("Order.Note", "Order.Line", `"text"`, `"sku"`).Replace(line), "produce copy --input-format json",
		"its header names another Protobuf message", "exit 1")
}

func TestConsumeWarnsOnceOfWhatDecodingLoses(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	for i, c := range []struct{ file, schema, whole, lossy, want string }{
		{"a.avsc", `"string"`, "\x06\uFFFD", "\x04M\xfc", "not UTF-8"},
		{"b.avsc", `{"type":"array","items":{"type":"bytes","logicalType":"big-decimal"}}`, "\x02\x06\x02\x7b\x02\x00",
			"\x02\x08\x04\x04\xce\x04\x00", "another scale"},
		{"c.proto", `syntax = "proto3"; message M { M m = 1; }`, "\x00\n\x00", "\x00\n\x02\x10\x01", "does not declare"},
	} {
		topic := fmt.Sprint("lossy", i)
		test.want("", "schema register "+topic+"-value "+savedAs(t, c.file, c.schema), fmt.Sprintf("with id %d\n", i+1))
		var lines string
		for _, value := range []string{c.whole, c.lossy, c.lossy} {
			lines += fmt.Sprintf("{\"value_base64\":%q}\n", base64.StdEncoding.EncodeToString(append(schemaid.Prefix(i+1), value...)))
		}
		test.want(lines, "produce "+topic+" --input-format json", "produced 3 records")
		got := runShell(t, test.env, "", "consume", topic, "--until-end", "--decode")
		if strings.Count(got, "! warning:") != 1 || !strings.Contains(got, "the value at offset 1 ") || !strings.Contains(got, c.want) ||
			strings.Contains(got, "base64") || strings.Contains(got, "exit") {
			t.Errorf("%s: got\n%s\nwant one warning with %q for offset 1, and no stored bytes", c.schema, got, c.want)
		}
	}
}
