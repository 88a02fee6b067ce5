//troupe:norace

package backup

import (
	"fmt"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/wal/record"
)

func hidesNothing(int) bool { return false }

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
		s, err := b.findSchemasInContexts(dir, registry, hidesNothing)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprintf("%q %s %v", s.Context, s.Versions[0].Schema, s.Doubtful); got != c.want {
			t.Errorf("%s with id %d: got %s, want %s", c.topic, c.id, got, c.want)
		}
	}
}

func TestBackupNoticesAReferenceToTheDefaultContext(t *testing.T) {
	for reference, want := range map[string]bool{"money": false, ":.hr:money": false, ":.it:money": false, ":.:money": true} {
		registry := catalog.Of([]*catalog.Version{{Subject: "money", Version: 1, ID: 1, Schema: "euros"},
			{Subject: ":.hr:money", Version: 1, ID: 1, Schema: "cents"},
			{Subject: ":.it:money", Version: 1, ID: 1, Schema: "coins"},
			{Subject: ":.hr:pay-value", Version: 1, ID: 2, Schema: "pay",
				References: []schema.Reference{{Subject: reference, Version: 1}}}})
		b, dir := backupOf(t, record.Record{Value: schemaid.Prefix(2)})
		b.Topic = "pay"
		s, err := b.findSchemasInContexts(dir, registry, hidesNothing)
		if err != nil || s.refersToDefault() != want {
			t.Errorf("with a reference to %s: got %+v, %v; want that it is noticed: %t", reference, s.Versions, err, want)
		}
	}
}

func TestBinaryValuesThatOnlyLookLikeAnIDNeedNoSchema(t *testing.T) {
	named, plain := record.Record{Value: append(schemaid.Prefix(7), 'x')}, record.Record{Value: []byte("plain")}
	for _, c := range []struct {
		records []record.Record
		want    string
	}{{[]record.Record{named, {}, {}}, "[7]"}, {[]record.Record{named, plain, plain}, "[]"}} {
		b, dir := backupOf(t, c.records...)
		s, err := b.findSchemas(dir, catalog.New())
		if got := fmt.Sprint(s.needed); err != nil || got != c.want {
			t.Errorf("%+v: got the needed ids %s, %v; want %s", c.records, got, err, c.want)
		}
	}
}
