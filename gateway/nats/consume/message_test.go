package consume

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/wal/record"
)

func show(header []byte) string {
	var all []string
	for f, ok := range wire.Fields(wire.EndHeader(header)) {
		if !ok {
			return "can't be read"
		}
		all = append(all, string(f.Name)+": "+string(f.Value))
	}
	return strings.Join(all, "\n")
}

func TestRecordHeaders(t *testing.T) {
	const placed = `Troupe-Topic: a.b
Troupe-Partition: 3
Troupe-Offset: 7
Troupe-Next: 8
Troupe-Leader-Epoch: 2
`
	for _, c := range []struct {
		what   string
		number int64
		record record.Record
		want   string
	}{
		{"plain", 0, record.Record{Timestamp: 5, Key: []byte("k"), Value: []byte("v"),
			Headers: []record.Header{{Key: "a", Value: []byte("1")}, {Key: "a", Value: []byte("2")}}},
			"Troupe-Timestamp: 5\nTroupe-Key: k\na: 1\na: 2"},
		{"delivered", 9, record.Record{Value: []byte{}}, "Troupe-Delivery: 9\nTroupe-Timestamp: 0"},
		{"nulls", 0, record.Record{}, "Troupe-Timestamp: 0\nTroupe-Null: 1"},
		{"an empty key", 0, record.Record{Key: []byte{}, Value: []byte{}}, "Troupe-Timestamp: 0\nTroupe-Key: "},
		{"a key that is no text", 0, record.Record{Key: []byte{0xff}, Value: []byte{}}, "Troupe-Timestamp: 0\nTroupe-Key-Base64: /w=="},
		{"a key with a line's end", 0, record.Record{Key: []byte("a\r\nTroupe-Status: end"), Value: []byte{}},
			"Troupe-Timestamp: 0\nTroupe-Key-Base64: YQ0KVHJvdXBlLVN0YXR1czogZW5k"},
		{"a key with a space at its end", 0, record.Record{Key: []byte("a "), Value: []byte{}},
			"Troupe-Timestamp: 0\nTroupe-Key-Base64: YSA="},
		{"headers that can't be", 0, record.Record{Value: []byte{}, Headers: []record.Header{
			{Key: "null"}, {Key: "a:b", Value: []byte("x")}, {Key: "Troupe-Status", Value: []byte("end")},
			{Key: "Nats-Trace-Dest", Value: []byte("x")}, {Key: "", Value: []byte{}},
			{Key: "Status", Value: []byte("503")}, {Key: "Nats-Msg-Id", Value: []byte("7")},
		}},
			"Troupe-Timestamp: 0\n" +
				"Troupe-Header-Base64: bnVsbA==\n" +
				"Troupe-Header-Base64: YTpi eA==\n" +
				"Troupe-Header-Base64: VHJvdXBlLVN0YXR1cw== ZW5k\n" +
				"Troupe-Header-Base64: TmF0cy1UcmFjZS1EZXN0 eA==\n" +
				"Troupe-Header-Base64: = =\n" +
				"Troupe-Header-Base64: U3RhdHVz NTAz\n" +
				"Nats-Msg-Id: 7"},
		{"too much of it", 0, record.Record{Key: bytes.Repeat([]byte("k"), maxHeader), Value: []byte("v"),
			Headers: []record.Header{{Key: "h", Value: []byte("x")}}},
			"Troupe-Timestamp: 0\nTroupe-Omitted: 524290"},
		{"too much once it is encoded", 0, record.Record{Key: bytes.Repeat([]byte{0xff}, maxHeader-1)},
			"Troupe-Timestamp: 0\nTroupe-Null: 1\nTroupe-Omitted: 524287"},
	} {
		o := outgoing{place: member.Place{Topic: "a.b", Partition: 3}, number: c.number, record: &c.record,
			run: msg.Run{Offset: 7, Next: 8, Epoch: 2}}
		if got := show(o.appendHeader(nil)); got != placed+c.want {
			t.Errorf("%s:\n%s\nwant\n%s", c.what, got, placed+c.want)
		}
	}
	o := outgoing{place: member.Place{Topic: "a.b", Partition: 3},
		run: msg.Run{Offset: 7, Next: 8, Epoch: 2, Count: 4, Bytes: []byte("batches")}}
	if got := show(o.appendHeader(nil)); got != placed+"Troupe-Count: 4" || string(o.payload()) != "batches" {
		t.Errorf("batches:\n%s", got)
	}
}

func TestBareRecordsHaveOnlyTheirOwnHeaders(t *testing.T) {
	for want, r := range map[string]record.Record{
		"":                       {Value: []byte("v"), Timestamp: 5},
		"Troupe-Null: 1":         {},
		"Troupe-Key: k\na: 1":    {Value: []byte("v"), Key: []byte("k"), Headers: []record.Header{{Key: "a", Value: []byte("1")}}},
		"Troupe-Omitted: 524288": {Value: []byte("v"), Key: bytes.Repeat([]byte{0xff}, maxHeader)},
	} {
		o := outgoing{place: member.Place{Topic: "a.b", Partition: 3}, number: 9, bare: true, record: &r,
			run: msg.Run{Offset: 7, Next: 8, Epoch: 2}}
		if got := show(o.appendHeader(nil)); got != want {
			t.Errorf("got the headers %q, want %q", got, want)
		}
		reply := fmt.Sprintf("_TROUPE.at.a~b.3.7.8.2.%d.9", r.Timestamp)
		if got := string(o.appendReply(nil)); got != reply {
			t.Errorf("got the reply subject %s, want %s", got, reply)
		}
	}
}

func TestReplySubjects(t *testing.T) {
	for subject, want := range map[string]bool{
		"_INBOX.x": true, "deliver.a.b": true, "": false, "_INBOX.": false, "_INBOX.*": false, "deliver.>": false, "troupe.orders": false,
		"deliver":    false,
		"_INBOX.a b": false, "deliver.a\r\nPUB x 0": false, "deliver..a": false, "_INBOX." + strings.Repeat("x", 600): false,
	} {
		if got := isReplySubject(subject); got != want {
			t.Errorf("%q: %v, want %v", subject, got, want)
		}
	}
}
