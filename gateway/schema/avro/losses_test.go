package avro

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
)

const price = `{"type":"bytes","logicalType":"decimal","precision":12,"scale":2}`

func TestPlainTextIsFoundInDecimals(t *testing.T) {
	s := parse(t, `{"type":"record","name":"R","fields":[{"name":"a","aliases":["old"],"type":["null",`+price+`]},
		{"name":"b","type":{"type":"map","values":{"type":"array","items":`+price+`}}},{"name":"c","type":["string",`+price+`]},
		{"name":"d","type":"bytes"},{"name":"e","type":"bytes","logicalType":"decimal","precision":4}]}`)
	for text, found := range map[string]bool{
		`{"a": "12.30"}`: true, `{"old":{"bytes":"-1"}}`: true, `{"b":{"k":[1,"1,5"]}}`: true, `{"c":{"bytes":"1"}}`: true,
		`{"e":"1"}`: true, `{"a":"n/a"}`: true, `{"a":""}`: true, `{"a":"û2"}`: false,
		`{"a":12.30,"c":"12.30","d":"12.30"}`: false, `{"a":"\u00312","b":{"1":[]},"c":{"string":"1"}}`: false,
	} {
		if err := CheckLosses(s, []byte(text)); (err != nil) != found {
			t.Errorf("%s: got %v, want an error: %t", text, err, found)
		}
	}
}

func TestDecodedDecimalsDoNotLookLikeText(t *testing.T) {
	const onField = `{"type":"record","name":"R","fields":[{"name":"e","type":"bytes","logicalType":"decimal","precision":6}]}`
	for text, want := range map[string]string{price: `"\u00312"`, onField: `{"e":"\u00312"}`} {
		got, err := codecOf(t, text).Decode([]byte("\x0412"), math.MaxInt, new(schema.Meter))
		if string(got) != want || err != nil {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	}
}

func TestNumbersThatWouldChangeAreFound(t *testing.T) {
	for _, c := range []struct{ schema, text, want string }{
		{`"float"`, `1e39`, "out of range for a float"},
		{`"float"`, `0.1`, ""},
		{`"float"`, `"Infinity"`, ""},
		{`"double"`, `-1e400`, "out of range for a double"},
		{`{"type":"record","name":"R","fields":[{"name":"d","type":"double"}]}`, `{"d":null}`, "field d: got null"},
		{`["null","double"]`, `null`, ""},
		{`["null","float"]`, `{"float":1e39}`, "out of range"},
		{`["float","double"]`, `0.1`, `{"double": 0.1}`},
		{`["float","double"]`, `0.5`, ""},
		{`["float","double"]`, `{"float":0.1}`, ""},
		{`["double","float"]`, `1e300`, ""},
		{`["double","long"]`, `9007199254740993`, "rounded to a double"},
		{`["double","long"]`, `9007199254740992`, ""},
		{`["long","float","double"]`, `9007199254740993`, ""},
	} {
		err := CheckLosses(parse(t, c.schema), []byte(c.text))
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s as %s: got %v, want the error %q", c.text, c.schema, err, c.want)
		}
	}
}

// This is the shape of Debezium's envelope, for a table whose columns all have defaults.
func TestInvalidFieldDoesNotTurnItsRecordIntoDefaults(t *testing.T) {
	for _, c := range []struct{ kind, text, want string }{
		{price, `12.345`, "field after.v: the decimal has more digits after the point"},
		{price, `1e10`, "more than 10 digits before the point"},
		{price, `-9999999999.99`, ""},
		{`{"type":"array","items":{"type":"map","values":` + price + `}}`, `[{"k":0.001}]`, "after the point"},
		{`{"type":"fixed","name":"F","size":2,"logicalType":"decimal","precision":4}`, `10000`, "before the point"},
		{price, `"\u007f\u0000\u0000\u0000\u0000\u0000\u0000"`, "before the point"},
	} {
		codec := codecOf(t, `{"type":"record","name":"db.Envelope","fields":[{"name":"after","type":["null",
			{"type":"record","name":"Value","fields":[{"name":"v","type":["null",`+c.kind+`],"default":null}]}]}]}`)
		got, err := codec.Encode([]byte(`{"after":{"v":`+c.text+`}}`), new(schema.Meter))
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) || string(got) == "\x02\x00" {
			t.Errorf("%s as %s: got %q, %v; want the error %q", c.text, c.kind, got, err, c.want)
		}
	}
}
