package console

import (
	"encoding/json"
	"testing"
)

func TestSchemaIDIsNotPublishedBothInAHeaderAndInTheBytes(t *testing.T) {
	for body, rejected := range map[string]bool{
		`{"value":{"schema":1},"headers":[{"name":"__value_schema_id"}]}`:                    true,
		`{"key":{"schema":1},"headers":[{"name":"a"},{"name":"__key_schema_id"}]}`:           true,
		`{"key":{"schema":1},"value":{"text":"a"},"headers":[{"name":"__value_schema_id"}]}`: false,
	} {
		var m outgoing
		if err := json.Unmarshal([]byte(body), &m); err != nil {
			t.Fatal(err)
		}
		if err := m.checkHeaders(); (err != nil) != rejected {
			t.Errorf("%s: got %v, want rejected %v", body, err, rejected)
		}
	}
}
