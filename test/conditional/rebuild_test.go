//go:build e2e

package conditional

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

func (w *world) publishIf(condition client.Condition, topic, pair string) error {
	_, err := client.PublishIf(w.ctx, w.client, condition, message(topic, pair))
	return err
}

func (w *world) wantConflict(condition client.Condition, topic, pair string, want int64) {
	w.Helper()
	err := w.publishIf(condition, topic, pair)
	if conflict, ok := errors.AsType[*client.ConflictError](err); !ok || conflict.Current != want {
		w.Errorf("publishing %s: got %v, want a conflict with the current offset %d", pair, err, want)
	}
}

// offsets returns the offsets of a topic's records.
func (w *world) offsets(topic string) (all []int64) {
	for m, err := range w.client.Consumer(topic, client.UntilEnd()).Messages(w.ctx) {
		w.must(err)
		all = append(all, m.Offset)
	}
	return all
}

func TestNewLeaderRebuildsTheIndexOfACompactedLog(t *testing.T) {
	long.Test(t)
	t.Parallel()
	w := start(t, 3, cluster.Set("log.cleaner.backoff.ms", "100"), cluster.Set("log.retention.check.interval.ms", "100"))
	w.create("t", "conditional.writes=key", "cleanup.policy=compact", "segment.ms=100", "delete.retention.ms=0",
		"min.cleanable.dirty.ratio=0.01")
	w.publish("t", "a=1", "b=1", "a=2", "b", "c=1")
	poll.Until(w, "the tombstone's removal", func() bool {
		w.publish("t", "filler=1")
		return fmt.Sprint(w.offsets("t")[:2]) == "[2 4]"
	})
	info, err := w.client.Admin().Topic(w.ctx, "t")
	w.must(err)
	w.Node(max(1, msg.NodeID(info.Partitions[0].Leader))).Kill()
	w.wantLatest("t", "a=2@2", "b", "c=1@4")
	w.wantConflict(client.KeyAbsent(), "t", "a=3", 2)
	w.must(w.publishIf(client.KeyAbsent(), "t", "b=2"))
}

func TestIndexIsRebuiltFromTheLog(t *testing.T) {
	t.Parallel()
	w := start(t, 1, cluster.IdleAfter(300*time.Millisecond))

	// The topic opts in when it has records, and an open transaction.
	w.create("t")
	w.publish("t", "a=1", "b=1", "b")
	tx, err := client.NewTransactionalPublisher(w.client, "id", client.TransactionTimeout(patience)).Begin(w.ctx)
	w.must(err)
	_, err = tx.PublishAsync(w.ctx, message("t", "a=aborted")).Wait(w.ctx)
	w.must(err)
	w.must(w.client.Admin().SetTopicConfigs(w.ctx, "t", map[string]string{"conditional.writes": "key", "conditional.writes.max.keys": "2"}))
	w.must(tx.Abort(w.ctx))
	w.wantLatest("t", "a=1@0", "b")
	w.must(w.publishIf(client.KeyAbsent(), "t", "c=1"))
	if err := w.publishIf(client.KeyAbsent(), "t", "d=1"); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("a third key: got %v, want POLICY_VIOLATION", err)
	}

	poll.Until(w, "the idle partition to drop its index", func() bool { return w.metric("troupe_key_index_keys") == 0 })
	w.wantConflict(client.KeyAbsent(), "t", "c=2", 5)
	rebuilds, conflicts := w.metric("troupe_key_index_rebuilds_total"), w.metric("troupe_conditions_conflicts_total")
	if rebuilds < 2 || conflicts < 1 {
		t.Errorf("got %v rebuilds and %v conflicts, want at least 2 and 1", rebuilds, conflicts)
	}

	if status, text := w.request(w.Node(1), "POST /admin/topics/t/fork", `{"topic":"fork"}`); status != http.StatusOK {
		t.Fatalf("forking: got %d %s, want 200", status, text)
	}
	w.must(w.publishIf(client.KeyOffsetIs(0), "fork", "a=2"))
	w.Node(1).Kill()
	w.Node(1).Start()
	w.wantLatest("fork", "a=2@6", "b", "c=1@5")
	w.wantLatest("t", "a=1@0", "b", "c=1@5")
}

func TestLongLogIsLoadedInSteps(t *testing.T) {
	t.Parallel()
	w := start(t, 1)
	w.create("t")
	filler := "filler=" + strings.Repeat("v", 900_000)
	for i := range 10 {
		w.publish("t", fmt.Sprint(i%7, "=", i), filler, filler)
	}
	w.must(w.client.Admin().SetTopicConfigs(w.ctx, "t", map[string]string{"conditional.writes": "key"}))
	w.wantLatest("t", "2=9@27", "3=3@9", "6=6@18", "7")
}

func TestLinkedCopyTakesConditionsAfterFailover(t *testing.T) {
	long.Test(t)
	t.Parallel()
	p := cluster.StartPair(t, cluster.Nodes(1))
	east, west := visit(t, p.East), visit(t, p.West)
	east.create("t", "conditional.writes=key")
	east.must(east.publishIf(client.KeyAbsent(), "t", "a=1"))
	east.must(east.publishIf(client.KeyOffsetIs(0), "t", "a=2"))
	p.Link()
	p.AwaitCopied("t")
	if _, err := client.Lookup(west.ctx, west.client, "t", []byte("a")); !errors.Is(err, kerr.InvalidRequest) {
		t.Errorf("a lookup in the copy: got %v, want INVALID_REQUEST", err)
	}
	if err := west.publishIf(client.KeyOffsetIs(1), "t", "a=3"); !errors.Is(err, kerr.InvalidRecord) {
		t.Errorf("a write to the copy: got %v, want INVALID_RECORD", err)
	}
	p.Failover()
	west.wantLatest("t", "a=2@1")
	west.wantConflict(client.KeyAbsent(), "t", "a=3", 1)
}
