package configs

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

func TestLocalRetentionAppliesOnlyToTieredTopicsAndAlsoToCopies(t *testing.T) {
	l := Layers{
		Own: map[string]string{"retention.ms": "1000", msg.StoredBatchesConfig: "true"},
		Static: map[string]string{"remote.log.storage.system.enable": "true", "log.local.retention.bytes": "5",
			"log.cleanup.policy": "compact"},
	}
	if got := Topic(l).Tiering; got != (msg.TieringConfig{}) {
		t.Errorf("without %s: got %+v, want zero", RemoteStorage, got)
	}
	l.Own[RemoteStorage] = "true"
	want := msg.TieringConfig{Enabled: true, LocalRetention: time.Second, LocalRetentionBytes: 5}
	if got := Topic(l); got.Tiering != want || got.Compact {
		t.Errorf("got %+v and compaction %t, want %+v and none", got.Tiering, got.Compact, want)
	}
}
