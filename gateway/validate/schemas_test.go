package validate

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/wal/record"
)

// oneSchema has the schema with the id 1 and a GUID that begins with g.
type oneSchema struct{}

func (oneSchema) Allows(use msg.SchemaUse) bool { return use.ID == 1 || use.GUID[0] == 'g' }
func (oneSchema) Refresh() error                { return nil }

func TestSchemaInAHeaderIsTheOneThatIsChecked(t *testing.T) {
	const prefixed = "\x00\x00\x00\x00\x01"
	for _, c := range []struct{ header, value, want string }{
		{"\x01g123456789abcdef", "x", ""},
		{prefixed, "", ""},
		{"\x01x123456789abcdef", prefixed, "schema 78313233-3435-3637-3839-616263646566 is not registered"},
		{"x", prefixed, "the header __value_schema_id"},
	} {
		r := &record.Record{Value: []byte(c.value), Headers: []record.Header{{Key: schemaid.ValueHeader, Value: []byte(c.header)}}}
		check := schemaCheck{known: oneSchema{}}
		if got := check.record(r, &msg.TopicConfig{ValueSchema: msg.SchemaOfTopic}); (got == "") != (c.want == "") ||
			!strings.Contains(got, c.want) {
			t.Errorf("%q with the header %q: got %q, want %q", c.value, c.header, got, c.want)
		}
	}
}
