//go:build e2e

package stored

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
)

const (
	history     = "history"
	historyFork = "history-fork" // shares the objects up to offset 3
	// localStart is the offset of the last record in both topics. It is not uploaded, and only the store has those before it.
	localStart = 5
)

var tieredTopics = []string{history, historyFork}

// storeOf returns the object store that belongs to a stored data directory.
func storeOf(dir string) string {
	return filepath.Join(filepath.Dir(dir), "stores", filepath.Base(dir))
}

// copyStore returns the option for a node that uses a copy of a stored data directory's object store.
func copyStore(t *testing.T, stored string) process.Option {
	t.Helper()
	store := t.TempDir()
	must(t, os.CopyFS(store, os.DirFS(storeOf(stored))))
	return process.Args("--object-store", store)
}

func keepStore(t *testing.T, store, name string) {
	t.Helper()
	must(t, os.CopyFS(storeOf(filepath.Join(*target, name)), os.DirFS(store)))
}

func writeTiered(t *testing.T, n *process.Node) {
	createTopic(t, n, history, "remote.storage.enable=true", "local.retention.ms=1", "segment.ms=1")
	cl, aborting := client(t, n), client(t, n, kgo.TransactionalID(history))
	localStarts := kadm.NewClient(cl).ListLocalLogStartOffsets
	put(t, cl, history, "k", "first")
	must(t, aborting.BeginTransaction())
	put(t, aborting, history, "k", "aborted")
	must(t, aborting.EndTransaction(patience(t), kgo.TryAbort))
	awaitOffset(t, localStarts, history, 3) // the marker is written after the response
	put(t, cl, history, "k", "shared")
	awaitOffset(t, localStarts, history, 4)
	run(t, *writer, n, "topic", "fork", history, historyFork)
	for _, topic := range tieredTopics {
		put(t, cl, topic, "k", topic)
		awaitOffset(t, localStarts, topic, localStart)
		run(t, *writer, n, "topic", "alter", topic, "--set", "segment.ms=604800000")
		put(t, cl, topic, "k", "local")
	}
}

func checkTiered(t *testing.T, n *process.Node) {
	t.Helper()
	adm := kadm.NewClient(client(t, n))
	for _, topic := range tieredTopics {
		awaitOffset(t, adm.ListLocalLogStartOffsets, topic, localStart)
		committed := []string{"0 k=first", "3 k=shared", "4 k=" + topic, "5 k=local"}
		checkTopic(t, n, topic, kgo.ReadCommitted(), committed)
		checkTopic(t, n, topic, kgo.ReadUncommitted(), slices.Insert(committed, 1, "1 k=aborted"))
	}
}

// continueTiered has both topics add an object to their stored manifests.
func continueTiered(t *testing.T, n *process.Node) {
	cl := client(t, n)
	for _, topic := range tieredTopics {
		run(t, program.Troupe(t), n, "topic", "alter", topic, "--set", "segment.ms=1")
		awaitOffset(t, func(ctx context.Context, topics ...string) (kadm.ListedOffsets, error) {
			put(t, cl, topic, endKey, "") // seals the segment before it
			return kadm.NewClient(cl).ListLatestRemoteOffsets(ctx, topics...)
		}, topic, localStart)
	}
}

// awaitOffset waits until the listed offset of a topic's first partition is at least want.
func awaitOffset(t *testing.T, list func(context.Context, ...string) (kadm.ListedOffsets, error), topic string, want int64) {
	t.Helper()
	poll.NoError(t, func() error {
		offsets, err := list(patience(t), topic)
		got, _ := offsets.Lookup(topic, 0)
		return poll.Want(got.Offset >= want, "offset of %s: got %+v, %v, want at least %d", topic, got, err, want)
	})
}
