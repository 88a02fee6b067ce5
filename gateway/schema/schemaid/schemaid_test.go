package schemaid

import (
	"testing"

	"github.com/troupe/troupe/wal/record"
)

func TestLastHeaderWinsOverTheBytes(t *testing.T) {
	const guid, prefixed = "\x010123456789abcdef", "\x00\x00\x00\x00\x07x"
	header := func(name, value string) record.Header { return record.Header{Key: name, Value: []byte(value)} }
	for _, c := range []struct {
		value   []byte
		headers []record.Header
		want    string
	}{
		{[]byte(prefixed), nil, "7 x"},
		{[]byte(guid), nil, ""},
		{[]byte(prefixed), []record.Header{header(KeyHeader, guid), {Key: ValueHeader}}, "7 x"},
		{[]byte(prefixed), []record.Header{header(ValueHeader, guid+"i")}, "30313233-3435-3637-3839-616263646566 i"},
		{[]byte{}, []record.Header{header(ValueHeader, guid), header(ValueHeader, prefixed)}, "7 x"},
		{[]byte(prefixed), []record.Header{header(ValueHeader, guid[:16])}, ""},
		{nil, []record.Header{header(ValueHeader, guid)}, ""},
	} {
		got := ""
		if id, rest, named := Value(&record.Record{Value: c.value, Headers: c.headers}).Schema(); named {
			got = id.String() + " " + string(rest)
		}
		if got != c.want {
			t.Errorf("%q with the headers %q: got %q, want %q", c.value, c.headers, got, c.want)
		}
	}
}
