//go:build e2e

package tiered

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

const (
	diskBytes   = 32 << 20
	recordBytes = 64 << 10
	diskRecords = diskBytes / recordBytes
)

var fills = flag.Int("tiered.disks", 4, "how many disks of records are written while servers are killed")

func valueAt(offset int) []byte {
	var seed [32]byte
	binary.BigEndian.PutUint64(seed[:], uint64(offset))
	value := make([]byte, recordBytes)
	rand.NewChaCha8(seed).Read(value)
	return value
}

func (c *cluster) client(t *testing.T, opts ...kgo.Opt) *kgo.Client {
	cl, err := franz.NewClient(append(opts, kgo.SeedBrokers(c.kafka...), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MetadataMinAge(50*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }),
		kgo.UnknownTopicRetries(-1), kgo.MaxBufferedRecords(32))...)
	must(t, err)
	t.Cleanup(cl.Close)
	return cl
}

// fill creates a tiered topic with some records. It calls meanwhile before each, while earlier ones are in flight.
func (c *cluster) fill(t *testing.T, topic string, records int, meanwhile func(offset int)) {
	cl := c.client(t)
	poll.NoError(t, func() error {
		_, err := kadm.NewClient(cl).CreateTopic(t.Context(), 1, int16(len(c.nodes)), map[string]*string{
			"remote.storage.enable": new("true"), "local.retention.bytes": new("1"), "segment.bytes": new("2097152")}, topic)
		if errors.Is(err, kerr.TopicAlreadyExists) {
			return nil
		}
		return err
	})
	ctx, cancel := context.WithTimeout(t.Context(), 2*hangAfter)
	defer cancel()
	produced := kgo.AbortingFirstErrPromise(cl)
	for offset := range records {
		meanwhile(offset)
		cl.Produce(ctx, &kgo.Record{Topic: topic, Value: valueAt(offset)}, produced.Promise())
		must(t, ctx.Err())
	}
	must(t, cl.Flush(ctx))
	must(t, produced.Err())
}

// expectRecords reads what fill has written.
func (c *cluster) expectRecords(t *testing.T, topic string, records int, meanwhile func(offset int)) {
	cl := c.client(t, kgo.ConsumeTopics(topic), kgo.FetchMaxPartitionBytes(4<<20))
	for next := 0; next < records; {
		for _, r := range franz.Poll(t, cl, 0).Records() {
			if want := valueAt(next); r.Offset != int64(next) || !bytes.Equal(r.Value, want) {
				t.Fatalf("got %.8x at offset %d, want %.8x at %d", r.Value, r.Offset, want, next)
			}
			meanwhile(next)
			next++
		}
	}
}

func TestAgainstAnS3Server(t *testing.T) {
	store, server := startStore(t)
	t.Run("check names the mistake", func(t *testing.T) {
		check := "storage check --object-store " + store
		must(t, command(t, keys, check, "put: ok\nget: ok\nlist: ok\ndelete: ok\n"))
		must(t, command(t, []string{keys[0] + "x", keys[1]}, check, "check AWS_ACCESS_KEY_ID"))
		must(t, command(t, []string{keys[0], keys[1] + "x"}, check, "check AWS_SECRET_ACCESS_KEY"))
		if server != nil { // others may create it
			must(t, command(t, keys, strings.Replace(check, bucket, "missing", 1), "create the bucket"))
		}
	})
	t.Run("a backup larger than the disk is restored", func(t *testing.T) { restoreLargeBackup(t, store) })
	t.Run("several disks of records survive kills", func(t *testing.T) { surviveKills(t, store, server) })
}

func surviveKills(t *testing.T, store string, server []*daemon) {
	records := max(*fills, 4) * diskRecords // at least a disk for each victim
	disks := []string{smallDisk(t), smallDisk(t), smallDisk(t)}
	c := startCluster(t, store, disks...)
	victims := slices.Concat(c.nodes, server)
	turn := records / len(victims)
	kill, start := turn/2, turn/2+diskRecords/6
	c.fill(t, "events", records, func(offset int) {
		switch victim, at := victims[offset/turn%len(victims)], offset%turn; {
		case at == kill:
			victim.Kill()
		case at == start:
			victim.start(t)
		case at < kill || at > start:
			poll.NoError(t, func() error { return checkRoom(disks) })
		}
	})
	c.expectRecords(t, "events", records, func(offset int) {
		if offset != records/2 {
			return
		}
		for _, victim := range victims {
			victim.Kill()
			victim.start(t)
		}
	})
	poll.NoError(t, func() error { return c.command(t, "topic describe events", "REMOTE-BYTES") })
}

// checkRoom keeps a producer to the pace of the uploads. A node whose disk was full counts as sick for many seconds.
func checkRoom(disks []string) error {
	for _, dir := range disks {
		var s syscall.Statfs_t
		if err := syscall.Statfs(dir, &s); err != nil || s.Bfree <= s.Blocks*9/16 {
			return fmt.Errorf("%s: got %d of %d blocks free (%v), want uploads to make room", dir, s.Bfree, s.Blocks, err)
		}
	}
	return nil
}

func restoreLargeBackup(t *testing.T, store string) {
	const records = 3 * diskRecords / 2
	c, plain, backup := startCluster(t, store, smallDisk(t)), startCluster(t, "", t.TempDir()), t.TempDir()+"/backup"
	c.fill(t, "events", records, func(int) {})
	must(t, c.command(t, "topic backup events --to "+backup, "backed up"))
	must(t, c.command(t, "topic restore "+backup+" --as restored", "restored "))
	c.expectRecords(t, "restored", records, func(int) {})
	must(t, plain.command(t, "topic restore "+backup, "restored without tiered storage"))
	plain.expectRecords(t, "events", records, func(int) {})
}
