package node

import (
	"context"
	"crypto/rand"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/wal"
)

// fillingDisk has as much free space as the test says.
type fillingDisk struct {
	wal.Disk
	free atomic.Int64
}

func (d *fillingDisk) Space(string) (free, total int64, err error) {
	return d.free.Load(), 1 << 30, nil
}

func TestFullDiskIsCompactedWithoutWaitingForCleanerOrRetention(t *testing.T) {
	long.Test(t)
	disk := &fillingDisk{Disk: wal.RealDisk()}
	disk.free.Store(1 << 30)
	o := options(t, t.TempDir())
	o.Disk, o.Reserve, o.Static = disk, 8<<20, map[string]string{"log.cleaner.backoff.ms": "3600000"}
	n := start(t, o)
	c, ctx := client(t, n), context.Background()
	if _, err := kadm.NewClient(c).CreateTopic(ctx, 1, 1, map[string]*string{"cleanup.policy": new("compact")}, "table"); err != nil {
		t.Fatal(err)
	}
	value := make([]byte, 500<<10)
	rand.Read(value)
	for range 3 {
		if err := c.ProduceSync(ctx, &kgo.Record{Topic: "table", Key: []byte("a"), Value: value}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	disk.free.Store(o.Reserve)
	poll.Until(t, "a pass of compaction", func() bool { return n.actors.host.Stats().Cleanings > 0 })
}
