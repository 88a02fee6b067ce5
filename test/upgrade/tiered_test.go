//go:build e2e

package upgrade

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/scratch"
)

// history is tiered, and keeps nothing on the nodes that is uploaded. Each reader has a partition of it.
const history = "history"

// objectStore returns the option for nodes that share a new store. Its garbage is collected while a test runs.
func objectStore(t *testing.T) process.Option {
	return process.Args("--object-store", scratch.Dir(t), "--set", "log.retention.check.interval.ms=250",
		"--set", "remote.log.gc.grace.ms=2000")
}

// startTiering has leaders of both releases extend each other's manifests, and read each other's objects.
func (w *workload) startTiering() {
	createTopic(w.T, w.bootstrap, history, int32(len(w.nodes)), map[string]*string{"segment.ms": new("1000")})
	c := w.connect()
	defer c.Close()
	poll.NoError(w, func() error { // this is rejected until all nodes have found the store's marker
		return c.Admin().SetTopicConfigs(w.Context(), history,
			map[string]string{"remote.storage.enable": "true", "local.retention.ms": "1"})
	})
	w.startWriters(map[string]worker{"publisher to the tiered topic": w.overNATS(w.publishHistory)})
	w.start(map[string]worker{"reader of objects": w.readObjects})
}

func (w *workload) publishHistory(ctx context.Context, s *session, c client.Client) error {
	p := c.Publisher()
	return w.publish(ctx, s, history, func(value string) error {
		_, err := p.Publish(ctx, client.Message{Topic: history, Key: []byte(value), Value: []byte(value)})
		return err
	})
}

// readObjects reads records once their leader has dropped its files, so it makes progress only while uploads and downloads do. The
// session's successes are its offset.
func (w *workload) readObjects(ctx context.Context, s *session) error {
	cl, err := franz.NewClient(kgo.SeedBrokers(w.bootstrap...), kgo.MetadataMinAge(50*time.Millisecond))
	if err != nil {
		return err
	}
	defer cl.Close()
	starts, err := kadm.NewClient(cl).ListLocalLogStartOffsets(ctx, history)
	local, _ := starts.Lookup(history, int32(s.node))
	if err != nil || local.Offset <= s.successes.Load() {
		return errors.Join(err, local.Err)
	}
	cl.AddConsumePartitions(map[string]map[int32]kgo.Offset{history: {local.Partition: kgo.NewOffset().At(s.successes.Load())}})
	for s.successes.Load() < local.Offset {
		fetches := cl.PollRecords(ctx, int(local.Offset-s.successes.Load()))
		if err := fetches.Err(); err != nil {
			return err
		}
		for _, r := range fetches.Records() {
			want := s.successes.Swap(r.Offset + 1)
			if r.Offset != want {
				w.Errorf("partition %d of %s: got offset %d, want %d", r.Partition, history, r.Offset, want)
			}
		}
	}
	return nil
}
