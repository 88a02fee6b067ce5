package produce

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/client"
)

func TestInvalidJSONRecordsAreRejected(t *testing.T) {
	for line, want := range map[string]string{
		`{`:                                               "each record must be on one line",
		`[{"value":"a"}]`:                                 "want an object",
		"{\"value\":\"\xfc\"}":                            "not UTF-8",
		`{"id":1}`:                                        "unknown member id (a line must be a record as consume --json prints it",
		`{"Value":"a"}`:                                   "unknown member Value",
		`{"value":"a","value":"b"}`:                       "value is given twice",
		`{"key":"a"}`:                                     "the member value is missing",
		`{"value":{"a":1}}`:                               "other JSON needs value_schema_id",
		`{"value":"\ud83d"}`:                              "unpaired surrogates",
		`{"value":"a","value_base64":"YQ=="}`:             "both value and value_base64",
		`{"value_base64":"?"}`:                            "invalid value_base64",
		`{"value_base64":[1]}`:                            "member value_base64: got array",
		`{"value":"","partition":"1"}`:                    "member partition: got string",
		`{"value":"","timestamp":17}`:                     "invalid timestamp",
		`{"value":"","headers":{"a":"1"}}`:                "invalid headers",
		`{"value":"","headers":[{"a":"1"}]}`:              "header 1: unknown member a",
		`{"value":"","headers":[{"key":"a"}]}`:            "header 1: want the members key and value",
		`{"value":"","value_schema_id":0}`:                "invalid value_schema_id",
		`{"value":"","value_schema_guid":"1"}`:            "invalid value_schema_guid",
		`{"value":"","value_message":"Placed"}`:           "value_message needs value_schema_id",
		`{"value":"","key_schema_id":1}`:                  "a key with a schema must be JSON",
		`{"value":"","timestamp":"9999-01-01T00:00:00Z"}`: "invalid timestamp",
	} {
		j := &jsonInput{}
		l := lines{parseJSON: func(line []byte) (*client.Message, error) { return j.record(t.Context(), line) }}
		_, err := sent(t, l, "\n"+line, nil, false, 100)
		if got := fmt.Sprint(err); !strings.HasPrefix(got, "standard input, line 2: ") || !strings.Contains(got, want) {
			t.Errorf("%s: got %v, want line 2 and %q", line, err, want)
		}
	}
}

func TestJSONTellsEmptyPartsFromNull(t *testing.T) {
	for line, want := range map[string]string{
		`{"value":null}`:                       "[]byte(nil) []byte(nil)",
		`{"key":"","value":""}`:                "[]byte{} []byte{}",
		`{"key_base64":"","value_base64":""}`:  "[]byte{} []byte{}",
		`{"value":null,"value_base64":"/w=="}`: "[]byte(nil) []byte{0xff}",
		`{"value":"\ufffd","headers":null}`:    "[]byte(nil) []byte{0xef, 0xbf, 0xbd}",
	} {
		r, err := new(jsonInput).record(t.Context(), []byte(line))
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		if got := fmt.Sprintf("%#v %#v", r.Key, r.Value); got != want {
			t.Errorf("%s: got the key and value %s, want %s", line, got, want)
		}
	}
}
