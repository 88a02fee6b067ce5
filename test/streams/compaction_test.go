//go:build e2e

package streams

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/streams"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
)

func TestStateIsRestoredFromACompactedChangelog(t *testing.T) {
	long.Test(t)
	t.Parallel()
	for name, urlOf := range protocols {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			node := cluster.Start(t, cluster.Nodes(1), cluster.Room(0), cluster.LogLevel("warn"),
				cluster.Set("log.cleaner.backoff.ms", "50"), cluster.Set("group.initial.rebalance.delay.ms", "0"))
			c, err := client.Connect(t.Context(), urlOf(node), client.WithTimeout(2*time.Minute))
			must(t, err)
			defer c.Close()
			for topic, configs := range map[string]map[string]string{"words": nil, "counts": nil, changelog: {"cleanup.policy": "compact",
				"segment.ms": "100", "min.cleanable.dirty.ratio": "0.01", "delete.retention.ms": "1"}} {
				must(t, c.Admin().CreateTopic(t.Context(), topic, client.TopicConfig{Partitions: 1, Configs: configs}))
			}
			want, publisher := results{}, c.Publisher()
			for deadline, compacted := time.Now().Add(3*time.Minute), false; ; compacted = isCompacted(t, c) {
				want.add("counts", "x", fmt.Sprint(len(want)+1))
				_, err := publisher.Publish(t.Context(), client.Message{Topic: "words", Key: []byte("x"), Value: []byte{}})
				must(t, err)
				if runUntil(t, c, want); compacted {
					return
				} else if time.Now().After(deadline) {
					t.Fatal("got no compaction in three minutes, want the changelog's first count to be removed")
				}
			}
		})
	}
}

// runUntil runs a new instance of the counter until it has these results.
func runUntil(t *testing.T, c client.Client, want results, opts ...streams.Option) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { defer cancel(); ended <- streams.New(c, counter(), opts...).Run(ctx) }()
	err := want.await(ctx, c, "counts")
	cancel()
	must(t, errors.Join(err, <-ended))
}

func isCompacted(t *testing.T, c client.Client) bool {
	for m, err := range c.Consumer(changelog, client.UntilEnd()).Messages(t.Context()) {
		if must(t, err); string(m.Key) == "kx" {
			return m.Offset > 1
		}
	}
	return false
}
