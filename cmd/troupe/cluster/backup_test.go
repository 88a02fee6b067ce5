package cluster

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/ops/adminapi"
)

func TestClusterBackupCountsOnlyItsOwnFailedAttempts(t *testing.T) {
	next := adminapi.BackupProgress{Since: 1, Failures: 100, Failure: "it has no leader"}
	b := &awaitedPoint{timeout: time.Hour, api: func(_ context.Context, _, _ string, _, response any) error {
		next.Failures++
		*response.(*adminapi.BackupProgress) = next
		return nil
	}}
	for range backupAttempts {
		if _, err := b.look(t.Context()); err != nil {
			t.Fatalf("got %v, want another attempt", err)
		}
	}
	if _, err := b.look(t.Context()); err == nil || !strings.Contains(err.Error(), next.Failure) {
		t.Errorf("got %v, want %q", err, next.Failure)
	}
}
