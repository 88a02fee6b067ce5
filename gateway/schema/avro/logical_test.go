package avro

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
)

func logicalOn(kind, name string) string {
	return `{"type":"` + kind + `","logicalType":"` + name + `"}`
}

func debezium(kind, name string) string {
	return `{"type":"` + kind + `","connect.name":"io.debezium.time.` + name + `"}`
}

const (
	interval = `{"type":"fixed","name":"D","size":12,"logicalType":"duration"}`
	variable = `{"type":"record","name":"io.debezium.data.VariableScaleDecimal","fields":[{"name":"scale","type":"int"},
		{"name":"value","type":"bytes"}]}`
)

func TestLogicalTypesAreReadable(t *testing.T) {
	for _, c := range []struct{ schema, standard, readable string }{
		{price, `"\u00366"`, `138.78`},
		{price, `"û"`, `-0.05`},
		{`{"type":"fixed","name":"F","size":2,"logicalType":"decimal","precision":4,"scale":2}`, `"ÿ\u009c"`, `-1.00`},
		{`{"type":"record","name":"R","fields":[{"name":"d","type":["null","int"],"logicalType":"date"}]}`, `{"d":{"int":-1}}`,
			`{"d":{"int":"1969-12-31"}}`},
		{logicalOn("bytes", "big-decimal"), `"\u0002\u000a\u0003"`, `1000`},
		{`["null",` + variable + `]`, `{"io.debezium.data.VariableScaleDecimal":{"scale":2,"value":"d"}}`,
			`{"io.debezium.data.VariableScaleDecimal":1.00}`},
		{variable, `{"scale":2000000000,"value":"d"}`, `{"scale":2000000000,"value":"d"}`},
		{`{"type":"bytes","connect.name":"org.apache.kafka.connect.data.Decimal","connect.parameters":{"scale":"3"}}`, `"d"`, `0.100`},
		{logicalOn("int", "date"), `2932897`, `2932897`},
		{logicalOn("int", "time-millis"), `45296000`, `"12:34:56.000"`},
		{logicalOn("long", "time-micros"), `86400000000`, `86400000000`},
		{logicalOn("long", "timestamp-millis"), `-1`, `"1969-12-31T23:59:59.999Z"`},
		{logicalOn("long", "timestamp-millis"), `9223372036854775807`, `9223372036854775807`},
		{logicalOn("long", "timestamp-nanos"), `-9223372036854775808`, `"1677-09-21T00:12:43.145224192Z"`},
		{logicalOn("long", "local-timestamp-micros"), `1`, `"1970-01-01T00:00:00.000001"`},
		{logicalOn("int", "timestamp-millis"), `1`, `1`},
		{debezium("int", "Date"), `20484`, `"2026-01-31"`},
		{debezium("long", "MicroTimestamp"), `1769860800000000`, `"2026-01-31T12:00:00.000000"`},
		{debezium("long", "NanoTime"), `1`, `"00:00:00.000000001"`},
		{`{"type":"fixed","name":"U","size":16,"logicalType":"uuid"}`, `"0123456789abcdef"`, `"30313233-3435-3637-3839-616263646566"`},
		{interval, `"\u000d\u0000\u0000\u0000\u0002\u0000\u0000\u0000\u0001\u0004\u0000\u0000"`, `"P1Y1M2DT0H0M1.025S"`},
		{`[` + logicalOn("int", "date") + `,{"type":"map","values":"string"}]`, `{"int":1}`, `{"int":1}`},
	} {
		standard := codecOf(t, c.schema)
		readable := standard.(schema.Readable).Readable()
		if got := reencoded(standard, readable, c.standard); got != c.readable {
			t.Errorf("%s as %s: got %s, want %s", c.standard, c.schema, got, c.readable)
		}
		if got, want := reencoded(readable, standard, c.readable), reencoded(standard, standard, c.standard); got != want {
			t.Errorf("%s as %s: got %s, want %s", c.readable, c.schema, got, want)
		}
	}
}

func TestReadableInputIsStoredExactlyOrRejected(t *testing.T) {
	millis, date := logicalOn("long", "timestamp-millis"), logicalOn("int", "date")
	for _, c := range []struct{ schema, text, want string }{
		{millis, `"1970-01-01T01:00:01+01:00"`, `1000`},
		{millis, `"1970-01-01T00:00:00.5000Z"`, `500`},
		{millis, `"1970-01-01T00:00:00.0001Z"`, `more precise than its type`},
		{millis, `"1970-01-01T00:00:00.0000000001Z"`, `more precise than its type`},
		{millis, `"1970-01-01T00:00:00"`, `a text like "2026-01-31T12:00:00.000Z"`},
		{logicalOn("long", "local-timestamp-millis"), `"1970-01-01T00:00:00Z"`, `a text like "2026-01-31T12:00:00.000"`},
		{logicalOn("long", "timestamp-nanos"), `"2300-01-01T00:00:00Z"`, `out of range`},
		{`["null",` + date + `]`, `"1970-01-02"`, `{"int":1}`},
		{`["null",` + date + `]`, `{"int":"1970-02-30"}`, `a text like "2026-01-31"`},
		{`[` + date + `,"string"]`, `"1970-01-02"`, `{"string":"1970-01-02"}`},
		{`[` + date + `,{"type":"map","values":"string"}]`, `{"int":"1970-01-02"}`, `{"map":{"int":"1970-01-02"}}`},
		{`[` + variable + `,"double"]`, `1.5`, `{"double":1.5}`},
		{`[` + price + `,"double"]`, `1.555`, `more digits after the point`},
		{interval, `"PT1S"`, `"\u0000\u0000\u0000\u0000\u0000\u0000\u0000\u0000è\u0003\u0000\u0000"`},
		{interval, `"P1M2DT3.004S"`, `would be read as bytes`},
		{interval, `"PT2000H"`, `want a duration like`},
	} {
		standard := codecOf(t, c.schema)
		got := reencoded(standard.(schema.Readable).Readable(), standard, c.text)
		if got != c.want && (!strings.Contains(c.want, " ") || !strings.Contains(got, c.want)) {
			t.Errorf("%s as %s: got %s, want %s", c.text, c.schema, got, c.want)
		}
	}
}

func TestLogicalTypeOfAFieldAppliesToThatFieldAlone(t *testing.T) {
	c := codecOf(t, `{"type":"record","name":"R","fields":[
		{"name":"price","type":{"type":"fixed","name":"Two","size":2},"logicalType":"decimal","precision":4,"scale":2},
		{"name":"code","type":"Two"},
		{"name":"rate","type":["null","Two"],"logicalType":"decimal","precision":4,"scale":4}]}`).(schema.Readable).Readable()
	const data, text = "\x01\x02\x01\x02\x02\x01\x02", `{"price":2.58,"code":"\u0001\u0002","rate":{"Two":0.0258}}`
	if got, err := c.Decode([]byte(data), 1000, new(schema.Meter)); string(got) != text || err != nil {
		t.Errorf("decoding: got %s, %v; want %s", got, err, text)
	}
	if got, err := c.Encode([]byte(text), new(schema.Meter)); string(got) != data || err != nil {
		t.Errorf("encoding: got %q, %v; want %q", got, err, data)
	}
}
