//go:build e2e

package diskfull

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/volume"
)

// awaitDirectory waits until DescribeLogDirs reports a directory in the wanted state.
func awaitDirectory(ctx context.Context, t *testing.T, cl *kgo.Client, dir, want string, holds func(kadm.DescribedLogDir) bool) {
	t.Helper()
	poll.NoError(t, func() error {
		dirs, err := kadm.NewClient(cl).DescribeBrokerLogDirs(ctx, 1, nil)
		if err != nil {
			t.Fatalf("waiting until %s is %s: %v", dir, want, err)
		}
		return poll.Want(holds(dirs[dir]), "got the directory %+v, want it %s", dirs[dir], want)
	})
}

func TestReadOnlyDiskFailsWithoutTraffic(t *testing.T) {
	volume.Each(t, func(t *testing.T, fs volume.FileSystem) {
		first, second := fs.Mount(t), fs.Mount(t)
		other := filepath.Join(second, "data")
		n := process.Start(t, process.Dir(filepath.Join(first, "data")), process.Args("--data", other))
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
		defer cancel()
		cl := client(t, n)

		fs.Abort(t, second)
		awaitDirectory(ctx, t, cl, other, "offline", func(d kadm.DescribedLogDir) bool { return d.Err != nil })
		for _, topic := range []string{"a", "b", "c"} {
			create(ctx, t, cl, nil, topic)
			err := cl.ProduceSync(ctx, &kgo.Record{Topic: topic}).FirstErr()
			if err != nil {
				t.Errorf("producing to the new topic %s: got %v, want it on the disk that works", topic, err)
			}
		}

		fs.Abort(t, first)
		select {
		case <-n.Exited():
		case <-ctx.Done():
			t.Fatal("the node still runs with a read-only first disk, want it to exit")
		}
		if got := n.ExitCode(); got != 3 {
			t.Errorf("got exit code %d, want 3", got)
		}
	})
}

func TestAddedDiskRelievesAFullDisk(t *testing.T) {
	volume.Each(t, func(t *testing.T, fs volume.FileSystem) {
		added := filepath.Join(t.TempDir(), "data")
		n := process.Start(t, process.Dir(filepath.Join(fs.Mount(t), "data")))
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
		defer cancel()
		cl := client(t, n)
		create(ctx, t, cl, nil, "full", "other")
		taken, _ := fill(ctx, cl, "full")
		n.Kill()

		n = process.Start(t, process.Dir(n.Dir), process.Args("--data", added))
		cl = client(t, n)
		awaitDirectory(ctx, t, cl, added, "to hold the large log", func(d kadm.DescribedLogDir) bool {
			p, found := d.Topics.Lookup("full", 0)
			return found && !p.IsFuture
		})
		recovers(ctx, t, cl)
		if got := count(ctx, t, n, "full", taken); got != taken {
			t.Errorf("got %d records after the move, want %d", got, taken)
		}
	})
}
