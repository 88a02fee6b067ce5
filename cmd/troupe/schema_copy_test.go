package main

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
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
