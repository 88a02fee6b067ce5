//troupe:norace

package backup

import (
	"fmt"
	"testing"

	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/wal/record"
)

func TestBackupHasTheSchemasOfItsTopicsContextOrRecordsTheDoubt(t *testing.T) {
	registry := catalog.Of([]*catalog.Version{{Subject: "places-value", Version: 1, ID: 1, Schema: "place"},
		{Subject: ":.hr:staff-value", Version: 1, ID: 1, Schema: "staff"},
		{Subject: ":.hr:twice-value", Version: 1, ID: 1, Schema: "staff"},
		{Subject: ":.it:twice-value", Version: 1, ID: 1, Schema: "host"},
		{Subject: "pay-value", Version: 1, ID: 2, Schema: "pay"},
		{Subject: ":.hr:pay-value", Version: 1, ID: 2, Schema: "pay"}})
	for _, c := range []struct {
		topic string
		id    int
		want  string
	}{{"places", 1, `"" place []`}, {"staff", 1, `"hr" staff []`}, {"twice", 1, `"hr" staff [1]`}, {"renamed", 1, `"" place [1]`},
		{"renamed", 2, `"" pay []`}} {
		b, dir := backupOf(t, record.Record{Value: schemaid.Prefix(c.id)})
		b.Topic = c.topic
		s, err := b.findSchemasInContexts(dir, registry)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprintf("%q %s %v", s.Context, s.Versions[0].Schema, s.Doubtful); got != c.want {
			t.Errorf("%s with id %d: got %s, want %s", c.topic, c.id, got, c.want)
		}
	}
}
