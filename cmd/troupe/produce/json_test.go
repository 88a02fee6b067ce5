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
		`[{"value":"a"}]`:                                 "want a JSON object",
		"{\"value\":\"\xfc\"}":                            "not valid UTF-8",
		`{"Value":"a"}`:                                   `unknown member "Value"`,
		`{"value":"a","value":"b"}`:                       `"value" occurs twice`,
		`{"key":"a"}`:                                     "the member value is missing",
		`{"value":{"a":1}}`:                               "other JSON needs value_schema_id",
		`{"value":"\ud83d"}`:                              "unpaired surrogates",
		`{"value":"a","value_base64":"YQ=="}`:             "both value and value_base64",
		`{"value_base64":"?"}`:                            "invalid value_base64",
		`{"value_base64":[1]}`:                            "invalid value_base64",
		`{"value":"","partition":"1"}`:                    "invalid partition",
		`{"value":"","timestamp":17}`:                     "invalid timestamp",
		`{"value":"","headers":{"a":"1"}}`:                "invalid headers",
		`{"value":"","headers":[{"a":"1"}]}`:              `header 1: unknown member "a"`,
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
