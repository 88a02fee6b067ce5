package main

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/gateway/schema/schemaid"
)

// storedRecords returns all bytes of a topic's records, sorted by partition and offset.
func (test *txnTest) storedRecords(topic string, n int) []string {
	test.Helper()
	cl := test.connect(kgo.ConsumeTopics(topic))
	var all []string
	for len(all) < n && test.ctx.Err() == nil {
		for _, r := range cl.PollFetches(test.ctx).Records() {
			all = append(all, fmt.Sprintf("%d %03d %d %#v %#v %#v", r.Partition, r.Offset, r.Timestamp.UnixMilli(), r.Key, r.Value,
				r.Headers))
		}
	}
	slices.Sort(all)
	return all
}

func TestRecordsComeBackFromAFileWithEqualBytes(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	for i, s := range []struct{ file, text string }{
		{"1.avsc", `{"type": "record", "name": "Payment", "fields": [
			{"name": "amount", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
			{"name": "day", "type": ["null", {"type": "int", "logicalType": "date"}]}]}`},
		{"2.proto", `syntax = "proto3"; package shop; message Placed { string id = 1; } message Cancelled { string id = 1; }`},
		{"3.json", `{"type": "object"}`},
		{"4.avsc", `["null", "string"]`},
		{"5.avsc", `{"type": "bytes", "connect.name": "org.apache.kafka.connect.data.Decimal", "connect.parameters": {"scale": "2"}}`},
	} {
		test.want("", fmt.Sprintf("schema register s%d %s", i, savedAs(t, s.file, s.text)), fmt.Sprintf("with id %d\n", i+1))
	}
	var proto catalog.Version
	if err := json.Unmarshal([]byte(test.wantHTTP("GET /subjects/s1/versions/1", "")), &proto); err != nil {
		t.Fatal(err)
	}
	guid := catalog.GUIDOf(catalog.NewVersion(proto))
	with := func(id int, payload string) []byte { return append(schemaid.Prefix(id), payload...) }
	inHeader := func(value []byte) []kgo.RecordHeader {
		return []kgo.RecordHeader{{Key: schemaid.ValueHeader, Value: value}}
	}
	const payment, cancelled = "\x04\x36\x36\x02\x02", "\x0a\x017"
	encoded := []*kgo.Record{
		{Key: []byte("ann"), Value: with(1, payment)},
		{Key: with(2, "\x02\x02"+cancelled), Value: with(2, "\x00"+cancelled)},
		{Key: with(3, `{"id": 1}`), Value: with(3, `{"b":1.50,"a":"<ü>"}`)},
		{Key: with(3, `{"id": 1}`)},
		{Key: with(1, "\x04\xff\x80\x00")},
		{Key: with(5, "\x00\x00\x07")},
		{Key: []byte{}, Value: with(4, "\x00")},
		{Value: []byte(payment), Headers: inHeader(with(1, ""))},
		{Value: []byte(cancelled), Headers: inHeader(slices.Concat([]byte{1}, guid[:], []byte{2, 2}))},
		{Value: []byte{}, Headers: inHeader(with(2, "\x00"))},
		{Key: []byte{0xff}, Headers: []kgo.RecordHeader{{Key: "a", Value: []byte("1")}, {Key: "a"}, {Key: "", Value: []byte{}},
			{Key: "\xff", Value: []byte{0xfe}}}},
	}
	plain := []*kgo.Record{{Value: []byte{}}, {Value: []byte("a\r\nb\u2028\ufffd😀\x00")}, {Value: []byte{0xc3}}, {Value: []byte("null")}}
	producer := test.connect(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for topic, records := range map[string][]*kgo.Record{"encoded": encoded, "plain": plain} {
		test.want("", "topic create "+topic+" --partitions 2", "created")
		for i, r := range records {
			r.Topic, r.Partition, r.Timestamp = topic, int32(i%2), time.Now().Add(-time.Duration(i)*time.Minute)
		}
		if err := producer.ProduceSync(test.ctx, records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	for i, c := range []struct {
		topic, flags string
		n            int
		shows        string
	}{
		{"plain", "", len(plain), `"value_base64":"ww=="`},
		{"encoded", "", len(encoded), `"key_base64":"/w=="`},
		{"encoded", "--decode", len(encoded), `"key_message":"shop.Cancelled"`},
		{"encoded", "--decode --readable", len(encoded), `"amount":138.78`},
	} {
		text := runShell(t, test.env, "", strings.Fields("consume --until-end --json "+c.topic+" "+c.flags)...)
		saved := "\ufeff\r\n" + strings.ReplaceAll(text, "\n", "\r\n \r\n")
		to := fmt.Sprint("copy", i)
		test.want("", "topic create "+to+" --partitions 2", "created")
		test.want(saved, "produce "+to+" --input-format json --keep-partition", fmt.Sprintf("produced %d records", c.n))
		if !strings.Contains(text, c.shows) || t.Failed() {
			t.Fatalf("%s %s: got\n%swant records that can be produced, and %s", c.topic, c.flags, text, c.shows)
		}
		if got, want := test.storedRecords(to, c.n), test.storedRecords(c.topic, c.n); !slices.Equal(got, want) {
			t.Errorf("%s %s: got\n%s\nwant\n%s", c.topic, c.flags, strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}

	text := runShell(t, test.env, "", "consume", "encoded", "--until-end", "--json", "--decode")
	edited := strings.Replace(regexp.MustCompile(`.*"key_stored_base64".*`).FindString(text), `{"id":1}`, `{"id":2}`, 1)
	test.want(edited, "produce edited --input-format json", "produced 1 record")
	test.want("", "consume edited --until-end --decode --format %k", `{"id":2}`)
	withGUID := regexp.MustCompile(`.*"value_schema_guid".*`).FindString(text)
	test.want(strings.Replace(withGUID, "Cancelled", "Placed", 1), "produce edited --input-format json", "another Protobuf message")
	test.want(`{"partition":1,"value":""}`, "produce edited --input-format json --keep-partition",
		"line 1: topic edited has no partition 1")
	test.want(`{"amount":138.78,"day":"1970-01-02"}`, "produce readable --schema 1", "produced 1 record")
	test.want("", "consume readable --until-end", payment)
	test.want("\n"+text, "produce envelopes --json", "line 2 is a whole record", "--input-format json")
	test.want(`{"partition":0,"offset":0,"time":"1970-01-01T00:00:00Z","value":"a"}`, "produce envelopes", "is a whole record")
	test.want(`{"offset":0,"value":5,"value_schema_id":3}`, "produce edited --input-format json", "run consume without --decode")

	test.want(`"12.30"`, "produce readable --schema 5", "would be read as bytes", "exit 1")
	for flags, line := range map[string]string{"--schema 5": `"1230"`, "--input-format json": `{"value":"1230","value_schema_id":5}`} {
		got := runShell(t, test.env, line+"\n"+line, strings.Fields("produce readable "+flags)...)
		if !strings.Contains(got, "produced 2 records") || strings.Count(got, `warning: the decimal "1230" is read as bytes`) != 1 {
			t.Errorf("%s: got %s, want 2 records and one warning", flags, got)
		}
	}

	test.want("", "schema register bytes "+savedAs(t, "6.avsc", `"bytes"`), "with id 6\n")
	test.want(`"ab"`, "produce framed --schema 6 --bytes-with-length", "produced 1 record")
	text = runShell(t, test.env, "", "consume", "framed", "--until-end", "--json", "--decode", "--bytes-with-length")
	test.want(text, "produce framed --input-format json", "produced 1 record")
	test.want("", "consume framed --until-end --from 1", "\x06\x04ab\n")
}
