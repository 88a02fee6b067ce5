//go:build e2e

package diskfull

import (
	"context"
	"errors"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/volume"
)

// No regular round of retention comes during the test, and another process has used up the reserve.
func TestShorterRetentionFreesAFullDiskAtOnce(t *testing.T) {
	volume.Each(t, func(t *testing.T, fs volume.FileSystem) {
		disk := fs.Mount(t)
		n := process.Start(t, process.Dir(filepath.Join(disk, "data")), process.Args("--set", "log.retention.check.interval.ms=3600000"))
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
		defer cancel()
		cl := client(t, n)
		create(ctx, t, cl, nil, "full", "other")
		taken, err := fill(ctx, cl, "full")
		if !errors.Is(err, kerr.KafkaStorageError) {
			t.Fatalf("after %d records: got %v, want KAFKA_STORAGE_ERROR", taken, err)
		}
		if err := exec.Command("dd", "if=/dev/zero", "of="+filepath.Join(disk, "theirs"), "bs=4k").Run(); err == nil {
			t.Fatal("the disk did not fill up")
		}
		short := []kadm.AlterConfig{{Name: "retention.ms", Value: kadm.StringPtr("1")}}
		if responses, err := kadm.NewClient(cl).AlterTopicConfigs(ctx, short, "full"); err != nil || responses[0].Err != nil {
			t.Fatal(err, responses)
		}
		recovers(ctx, t, cl)

		n.Kill()
		n.Restart()
		cl = client(t, n)
		recovers(ctx, t, cl)
		starts, err := kadm.NewClient(cl).ListStartOffsets(ctx, "full")
		if got, _ := starts.Lookup("full", 0); err != nil || got.Offset != int64(taken) {
			t.Errorf("got the log start %+v and error %v after a kill, want offset %d", got, err, taken)
		}
	})
}
