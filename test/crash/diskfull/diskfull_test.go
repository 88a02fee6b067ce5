//go:build e2e

package diskfull

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/volume"
)

// client never retries, so that the test sees each refusal, and doesn't compress, so that each record takes its room.
func client(t *testing.T, n *process.Node) *kgo.Client {
	t.Helper()
	cl, err := franz.NewClient(kgo.SeedBrokers(n.Bootstrap), kgo.DisableIdempotentWrite(), kgo.RecordRetries(0),
		kgo.AllowAutoTopicCreation(), kgo.ProduceRequestTimeout(time.Minute), kgo.RequestTimeoutOverhead(time.Minute),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return cl
}

// create creates topics and waits for their leaders, as that client doesn't.
func create(ctx context.Context, t *testing.T, cl *kgo.Client, configs map[string]*string, topics ...string) {
	t.Helper()
	for _, topic := range topics {
		if _, err := franz.CreateTopic(ctx, cl, 1, 1, configs, topic); err != nil {
			t.Fatal(err)
		}
	}
}

// fill produces until the broker refuses, and returns how many records it took and what it refused with.
func fill(ctx context.Context, cl *kgo.Client, topic string) (int, error) {
	value := make([]byte, 512<<10)
	for n := 0; ; n++ {
		if err := cl.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: value}).FirstErr(); err != nil {
			return n, err
		}
	}
}

func TestFullDisk(t *testing.T) {
	volume.Each(t, func(t *testing.T, fs volume.FileSystem) {
		n := process.Start(t, process.Dir(filepath.Join(fs.Mount(t), "data")))
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
		defer cancel()
		cl := client(t, n)
		adm := kadm.NewClient(cl)
		create(ctx, t, cl, nil, "full", "other")
		taken, err := fill(ctx, cl, "full")
		if !errors.Is(err, kerr.KafkaStorageError) {
			t.Fatalf("after %d records the broker refused with %v, want KAFKA_STORAGE_ERROR", taken, err)
		}
		if int64(taken)*512<<10 < fs.Bytes*5/16 {
			t.Fatalf("the broker took only %d records of 512 KiB on a disk of %d MiB", taken, fs.Bytes>>20)
		}
		if got := count(ctx, t, n, "full", taken); got != taken {
			t.Errorf("read %d of %d records from the full disk", got, taken)
		}
		if _, err := adm.CreateTopic(ctx, 1, 1, nil, "made-when-full"); err != nil {
			t.Errorf("create a topic on the full disk: %v", err)
		}
		if _, err := adm.DeleteTopic(ctx, "full"); err != nil {
			t.Fatalf("delete a topic on the full disk: %v", err)
		}
		recovers(ctx, t, cl)
		n.Kill()
		n.Restart()
		recovers(ctx, t, client(t, n))
	})
}

// Another process uses up the disk, including the broker's reserve.
func TestReserveUsedUpByOthersRefusesProducers(t *testing.T) {
	volume.Each(t, func(t *testing.T, fs volume.FileSystem) {
		disk := fs.Mount(t)
		n := process.Start(t, process.Dir(filepath.Join(disk, "data")))
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
		defer cancel()
		cl := client(t, n)
		create(ctx, t, cl, nil, "mine")
		if err := cl.ProduceSync(ctx, &kgo.Record{Topic: "mine", Value: []byte("before")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		theirs := filepath.Join(disk, "theirs")
		// dd ends with an error when nothing is left, as it should.
		if err := exec.Command("dd", "if=/dev/zero", "of="+theirs, "bs=64k").Run(); err == nil {
			t.Fatal("the disk did not fill up")
		}
		if _, err := fill(ctx, cl, "mine"); !errors.Is(err, kerr.KafkaStorageError) {
			t.Fatalf("the broker refused with %v, want KAFKA_STORAGE_ERROR", err)
		}
		if got := count(ctx, t, n, "mine", 1); got < 1 {
			t.Error("what was there before can't be read")
		}
		if err := os.Remove(theirs); err != nil {
			t.Fatal(err)
		}
		recovers(ctx, t, cl)
	})
}

// Small records are durable in the commit log, which can't grow on the full disk. The start after a kill replays them without space.
func TestCommitLogIsReplayedOnAFullDisk(t *testing.T) {
	volume.Each(t, func(t *testing.T, fs volume.FileSystem) {
		disk := fs.Mount(t)
		n := process.Start(t, process.Dir(filepath.Join(disk, "data")))
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
		defer cancel()
		cl := client(t, n)
		create(ctx, t, cl, nil, "mine", "other")
		produce := func() error {
			return cl.ProduceSync(ctx, &kgo.Record{Topic: "mine", Value: []byte("small")}).FirstErr()
		}
		taken := 0
		for ; taken < 20; taken++ {
			if err := produce(); err != nil {
				t.Fatal(err)
			}
		}
		if info, err := os.Stat(filepath.Join(n.Dir, "commitlog")); err != nil || info.Size() == 0 {
			t.Fatalf("the commit log after %d small records: got %v, %v, want a file that has grown", taken, info, err)
		}
		theirs := filepath.Join(disk, "theirs")
		if err := exec.Command("dd", "if=/dev/zero", "of="+theirs, "bs=4k").Run(); err == nil {
			t.Fatal("the disk did not fill up")
		}
		err := produce()
		for ; err == nil; err = produce() {
			taken++
		}
		if !errors.Is(err, kerr.KafkaStorageError) {
			t.Fatalf("after %d records the broker refused with %v, want KAFKA_STORAGE_ERROR", taken, err)
		}
		n.Kill()
		n.Restart()
		if got := count(ctx, t, n, "mine", taken); got < taken {
			t.Errorf("read %d of %d records from the full disk", got, taken)
		}
		if err := os.Remove(theirs); err != nil {
			t.Fatal(err)
		}
		recovers(ctx, t, client(t, n))
	})
}

// Retention frees space although it must first write the new log start, also if another process has used up the
// broker's reserve.
func TestRetentionFreesAFullDisk(t *testing.T) {
	volume.Each(t, func(t *testing.T, fs volume.FileSystem) {
		for name, others := range map[string]bool{"by itself": false, "by others": true} {
			t.Run(name, func(t *testing.T) {
				disk := fs.Mount(t)
				n := process.Start(t, process.Dir(filepath.Join(disk, "data")),
					process.Args("--set", "log.retention.check.interval.ms=200"))
				ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
				defer cancel()
				cl := client(t, n)
				adm := kadm.NewClient(cl)
				create(ctx, t, cl, map[string]*string{"segment.bytes": kadm.StringPtr("4194304")}, "full", "other")
				if taken, err := fill(ctx, cl, "full"); !errors.Is(err, kerr.KafkaStorageError) {
					t.Fatalf("after %d records the broker refused with %v, want KAFKA_STORAGE_ERROR", taken, err)
				}
				if others {
					if err := exec.Command("dd", "if=/dev/zero", "of="+filepath.Join(disk, "theirs"), "bs=4k").Run(); err == nil {
						t.Fatal("the disk did not fill up")
					}
				}
				few := []kadm.AlterConfig{{Name: "retention.bytes", Value: kadm.StringPtr("8388608")}}
				if answers, err := adm.AlterTopicConfigs(ctx, few, "full"); err != nil || answers[0].Err != nil {
					t.Fatal(err, answers)
				}
				recovers(ctx, t, cl)
			})
		}
	})
}

// recovers waits until a producer gets in again.
func recovers(ctx context.Context, t *testing.T, cl *kgo.Client) {
	t.Helper()
	var err error
	for ctx.Err() == nil {
		if err = cl.ProduceSync(ctx, &kgo.Record{Topic: "other", Value: []byte("again")}).FirstErr(); err == nil {
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
	t.Fatalf("producers do not get in again: %v", err)
}

// count reads a topic until it has seen as many records as expected.
func count(ctx context.Context, t *testing.T, n *process.Node, topic string, expected int) (got int) {
	t.Helper()
	cl, err := franz.NewClient(kgo.SeedBrokers(n.Bootstrap), kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for got < expected && ctx.Err() == nil {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		got += fetches.NumRecords()
	}
	return got
}
