package main

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
)

func TestDumpShowsLinksWithoutTheirCredentials(t *testing.T) {
	data := t.TempDir()
	store, err := wal.OpenStore(wal.Options{Dir: data, Reserve: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	l, err := store.Open(msg.TopicPartition{Topic: msg.MetadataTopicID}.String())
	if err != nil {
		t.Fatal(err)
	}
	link := msg.ClusterLink{Name: "dr", Settings: msg.LinkSettings{Bootstrap: "east:9092"},
		Credentials: msg.LinkCredentials{Key: "secret key", User: "ann", Password: "secret password"}}
	b := record.Build([]record.Record{metadata.Encode(metadata.LinkSet{ClusterLink: link})}, time.UnixMilli(1))
	b.Stamp(0, 1)
	if err := errors.Join(l.Append(1, []wal.Frame{sealed(wal.KindRecords, 0, 1, 1, b)}), l.Close(), store.Close()); err != nil {
		t.Fatal(err)
	}
	for _, flags := range [][]string{nil, {"--json"}, {"--records"}} {
		got := runShell(t, nil, "", append([]string{"log", "dump", data}, flags...)...)
		if !strings.Contains(got, "east:9092") || strings.Contains(got, "secret") {
			t.Errorf("with %v: got\n%s\nwant the link's source, and no secret", flags, got)
		}
	}
}
