package validate

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

func conditionsConfig(mode msg.ConditionMode) *msg.TopicConfig {
	return &msg.TopicConfig{Conditions: mode, Compression: record.Producer, MaxMessageBytes: 1 << 20, SegmentBytes: 1 << 30, GzipLevel: -1,
		Lz4Level: 9, ZstdLevel: 3}
}

// withHeaders returns a record with headers that are given as NAME=VALUE.
func withHeaders(key []byte, headers ...string) record.Record {
	r := record.Record{Key: key, Value: []byte("v"), Timestamp: 5}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, "=")
		r.Headers = append(r.Headers, record.Header{Key: name, Value: []byte(value)})
	}
	return r
}

func TestConditionsAreReadAndRemoved(t *testing.T) {
	a, b := []byte("a"), []byte("b")
	for _, codec := range []record.Compression{record.None, record.Gzip, record.Snappy, record.Lz4, record.Zstd} {
		build := func(first, last record.Record) record.Batch {
			built := record.BuildTimed([]record.Record{first, {Value: a, Timestamp: 9}, {Key: a, Timestamp: 7}, last})
			built.StampProducer(7, 1, 40)
			built, err := built.Recompress(codec, -1)
			if err != nil {
				t.Fatal(err)
			}
			return built
		}
		sent := build(withHeaders(a, "troupe-if-key-absent=true", "own=1", "Troupe-If-End-Offset=12"),
			withHeaders(b, "Troupe-If-Key-Offset=3"))
		var got *msg.Conditions
		stored, bad := new(Request).ReadConditions(sent, conditionsConfig(msg.KeyConditions), false, &got)
		want := &msg.Conditions{Mode: msg.KeyConditions, Records: 4,
			Required: []msg.Condition{{OnKey: true, Offset: msg.Absent}, {Offset: 12}, {Record: 3, OnKey: true, Offset: 3}},
			Keys: []msg.KeyedRecord{{Key: msg.HashKey(a)}, {Key: msg.HashKey(a), Record: 2, Tombstone: true},
				{Key: msg.HashKey(b), Record: 3}}}
		if bad != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%v: got %+v and %+v, want %+v", codec, got, bad, want)
		}
		plain, err := stored.Recompress(record.None, -1)
		wantPlain, _ := build(withHeaders(a, "own=1"), withHeaders(b)).Recompress(record.None, -1)
		if err = errors.Join(err, stored.CheckSum()); err != nil || stored.Compression() != codec || !slices.Equal(plain, wantPlain) {
			t.Errorf("%v: got %x with %v and error %v, want %x", codec, plain, stored.Compression(), err, wantPlain)
		}
	}
}

func TestInvalidConditionsAreRejectedWithTheirCause(t *testing.T) {
	key := []byte("k")
	for _, c := range []struct {
		mode   msg.ConditionMode
		record record.Record
		want   string
	}{
		{msg.NoConditions, withHeaders(key), "set its config conditional.writes"},
		{msg.PartitionConditions, withHeaders(key, "Troupe-If-Key-Absent=true"), "needs the topic config conditional.writes=key"},
		{msg.KeyConditions, withHeaders(nil, "Troupe-If-Key-Offset=1"), "and no key"},
		{msg.KeyConditions, withHeaders(key, "Troupe-If-Key-Absent=false"), `got "false", want true`},
		{msg.KeyConditions, withHeaders(key, "Troupe-If-End-Offset=-1"), `got "-1", want an offset`},
		{msg.KeyConditions, withHeaders(key, "Troupe-If-Key-Offset=\x00\x01"), "in decimal digits"},
		{msg.KeyConditions, withHeaders(key, "Troupe-If-Absent=true"), "unknown condition"},
		{msg.KeyConditions, withHeaders(key, "Troupe-If-Key-Absent=true", "Troupe-If-Key-Offset=1"), "at most one condition"},
	} {
		b := record.BuildTimed([]record.Record{c.record})
		_, bad := new(Request).ReadConditions(b, conditionsConfig(c.mode), true, new(*msg.Conditions))
		if bad == nil || bad.Code != kerr.InvalidRecord || !strings.Contains(bad.Message, c.want) {
			t.Errorf("%q: got %+v, want INVALID_RECORD with %q", c.record.Headers, bad, c.want)
		}
	}
}

func TestBatchesWithConditionsOrKeysAreBounded(t *testing.T) {
	large := withHeaders(nil, "Troupe-If-End-Offset=0")
	large.Value = make([]byte, maxConditionalBytes)
	for name, records := range map[string][]record.Record{"large": {large}, "many": make([]record.Record, maxKeyedRecords+1)} {
		b := record.Build(records, time.UnixMilli(1))
		_, bad := new(Request).ReadConditions(b, conditionsConfig(msg.KeyConditions), false, new(*msg.Conditions))
		if bad == nil || bad.Code != kerr.MessageTooLarge {
			t.Errorf("%s: got %+v, want MESSAGE_TOO_LARGE", name, bad)
		}
	}
}

func TestOtherTopicsPayNothingForConditions(t *testing.T) {
	sent, config := record.BuildTimed([]record.Record{withHeaders(nil, "Troupe-If-End-Offset=x")}), conditionsConfig(msg.NoConditions)
	q := new(Request)
	allocations := testing.AllocsPerRun(10, func() {
		var read *msg.Conditions
		if stored, bad := q.ReadConditions(sent, config, false, &read); bad != nil || read != nil || &stored[0] != &sent[0] {
			t.Errorf("got %+v and %+v, want the batch as it was", bad, read)
		}
	})
	if allocations > 0 {
		t.Errorf("got %v allocations, want 0", allocations)
	}
}

func TestATopicWithoutConditionalWritesRejectsUndeclaredConditions(t *testing.T) {
	padded := func(size int, headers ...string) record.Record {
		r := withHeaders(nil, headers...)
		r.Value = make([]byte, size)
		return r
	}
	const large = 900_000 // such a record is not in memory as a whole while it is checked
	for name, c := range map[string]struct {
		record   record.Record
		rejected bool
	}{
		"the only header":             {padded(1, "Troupe-If-Key-Absent=true"), true},
		"in lower case, among others": {padded(1, "a=1", "troupe-if-end-offset=0", "z="), true},
		"a large record's first":      {padded(large, "Troupe-If-End-Offset=0", "z=1"), true},
		"a large record's last":       {padded(large, "a=1", "Troupe-If-End-Offset=0"), true},
		"similar headers":             {padded(1, "Troupe-If=1", "Troupe-Id-A=1", "a=Troupe-If-Key-Absent"), false},
		"similar ones, large":         {padded(large, "Troupe-If=1", "a=Troupe-If-Key-Absent", "Troupe-Id-A=1"), false},
	} {
		for _, codec := range []record.Compression{record.None, record.Gzip, record.Zstd} {
			sent, err := record.BuildTimed([]record.Record{padded(1), c.record, padded(1, "a=1")}).Recompress(codec, -1)
			if err != nil {
				t.Fatal(err)
			}
			config := conditionsConfig(msg.NoConditions)
			b, bad := ReadFor(sent, config)
			if bad == nil {
				_, bad = new(Request).Admit(b, config, time.UnixMilli(5))
			}
			if got := bad != nil && strings.Contains(bad.Message, "takes no conditions"); got != c.rejected || !got && bad != nil {
				t.Errorf("%s, %v: got %+v, want a rejection of the condition: %v", name, codec, bad, c.rejected)
			}
		}
	}
}
