package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/scratch"
	"github.com/troupe/troupe/wal/objects"
)

// spoil changes the objects that contain a text, or removes them if the replacement is empty.
func (c *pointCluster) spoil(text, replacement string) {
	files, _ := filepath.Glob(filepath.Join(c.store, "*", "*", "0", "*"))
	for _, file := range files {
		switch data, _ := os.ReadFile(file); {
		case !strings.Contains(string(data), text):
		case replacement == "":
			c.must(os.Remove(file))
		default:
			c.must(os.WriteFile(file, []byte(strings.Replace(string(data), text, replacement, 1)), 0o600))
		}
	}
}

func TestRestoreWithGapsNamesThemAndRevealsNothingAborted(t *testing.T) {
	long.Test(t)
	c := newOrders(t)
	shop := c.connect(kgo.TransactionalID("shop"), kgo.TransactionTimeout(10*time.Minute))
	c.expect("produce orders < missing-head")
	c.expect("cluster backup")
	c.must(errors.Join(shop.BeginTransaction(), c.send(shop, "aborted")))
	c.expect("cluster backup")
	c.must(errors.Join(shop.EndTransaction(t.Context(), kgo.TryAbort), shop.BeginTransaction(), c.send(shop, "flipped")))
	c.expect("cluster backup")
	c.must(errors.Join(c.send(shop, "committed"), shop.EndTransaction(t.Context(), kgo.TryCommit)))
	c.expect("cluster backup")
	c.expect("produce orders < missing-tail")
	c.expect("cluster backup")

	c.spoil("flipped", "flopped")
	c.expect("storage restore orders --as rest", "--allow-gaps", "exit 1")
	c.spoil("missing-", "")
	c.expect("storage restore orders --as rest", "--allow-gaps", "exit 1")
	c.expect("storage restore orders --as rest --allow-gaps", "the offsets 0 to 0", "the offsets 2 to 3", "the offsets 6 to 6",
		"hides intact records among the offsets 1 to 1")
	c.expect("consume rest --read-committed --until-end", "^committed\n$")

	restored := restoredFrom(t, c.store)
	restored.expectFailedStart("--restore-allow-gaps")
	restored.options.RestoreAllowGaps = true
	logged := restored.recordLog()
	c.must(restored.start())
	if got, want := logged(), "hides intact records among the offsets 1 to 1"; !strings.Contains(got, want) {
		t.Errorf("got the log %s, want %q", got, want)
	}
	restored.expect("produce orders < new")
	restored.expect("consume orders --read-committed --until-end", "^committed\nnew\n$")
	restored.expect("log verify")
}

func TestPartitionsWithoutManifestsAreRestoredEmptyOnRequest(t *testing.T) {
	c := fromStoredPoint(t)
	c.spoil("TRM1", "")
	c.options.RestoreAllowGaps = true
	c.must(c.start())
	for _, topic := range []string{"orders", "history"} {
		c.expect("produce " + topic + " < new")
		c.expect("consume "+topic+" --group billing --read-committed --count 1", "^new\n")
	}
}

func TestReadOnlyRestoreChangesNothingInTheStoreUntilItIsStartedWithoutTheFlag(t *testing.T) {
	c := fromStoredPoint(t)
	before := c.listObjects()
	c.options.RestoreReadOnly = true
	c.must(c.start())
	c.expectRestored("orders")
	c.expectRestored("history")
	c.await("cluster doctor", "has no claim")
	c.await("cluster status", "can't use the object store")
	c.expect("storage adopt --yes", "restart all nodes without that flag", "exit 1")
	c.node.Stop(t.Context())
	if after := c.listObjects(); !slices.Equal(after, before) {
		t.Errorf("got the objects %v, want %v", after, before)
	}
	c.options.RestoreReadOnly = false
	c.must(c.start())
	c.expect("storage adopt --yes", "deletion resumes")
	c.node.Stop(t.Context())
	c.options.RestoreReadOnly = true
	if err := c.start(); err == nil || !strings.Contains(err.Error(), "remove the flag") {
		t.Fatalf("with the flag after the adoption: got %v, want a failed start with the remedy", err)
	}
	c.options.RestoreReadOnly = false
	c.must(c.start())
	c.expect("cluster backup")
}

func TestReadOnlyRestoreRejectsTheDirectoryOfTheOriginal(t *testing.T) {
	t.Parallel()
	c := newPointCluster(t, scratch.Dir(t))
	c.must(c.start())
	c.expect("topic create orders -p 1")
	c.expect("cluster backup")
	c.node.Stop(t.Context())
	before := c.listObjects()
	c.options.RestoreFrom.Storage, c.options.RestoreReadOnly = c.node.Image().StorageID(), true
	if err := c.start(); err == nil || !strings.Contains(err.Error(), "start with empty data directories") {
		t.Fatalf("got %v, want a failed start with the remedy", err)
	}
	c.options.Dir = scratch.Dir(t)
	c.must(c.start())
	c.expect("topic describe orders")
	c.node.Stop(t.Context())
	if after := c.listObjects(); !slices.Equal(after, before) {
		t.Errorf("got the objects %v, want %v", after, before)
	}
}

func (c *pointCluster) listObjects() (all []objects.Info) {
	c.must(c.options.ObjectStore.List(c.Context(), "", func(o objects.Info) error { all = append(all, o); return nil }))
	return all
}

func TestAdoptNamesTheTopicsThatRetentionWillShorten(t *testing.T) {
	t.Parallel()
	c := newPointCluster(t, scratch.Dir(t))
	c.options.Static["log.retention.check.interval.ms"] = "3600000"
	c.must(c.start())
	for name, config := range map[string]string{"old": "retention.ms=1d", "kept": "retention.ms=12d", "large": "retention.ms=-1",
		"soon": "retention.ms=250h"} {
		c.expect("topic create " + name + " -p 1 --set " + config)
		for range 3 {
			old := &kgo.Record{Topic: name, Value: []byte("old"), Timestamp: time.Now().AddDate(0, 0, -10)}
			c.must(c.connect().ProduceSync(t.Context(), old).FirstErr())
		}
	}
	c.expect("topic create empty -p 1 --set retention.ms=1s")
	c.expect("topic alter large --set retention.bytes=1 --accept-loss")
	c.expect("cluster backup")
	restored := restoredFrom(t, c.store)
	restored.must(restored.start())
	restored.await("storage adopt < no", "will shorten these topics: large, old, soon.\n! To keep")
	restored.expect("topic alter old --set retention.ms=-1")
	restored.expect("storage adopt --yes", "deletion resumes", "will shorten these topics: large, soon.\n")
	restored.expect("consume old --until-end", "^old\nold\nold\n$")
}

func TestAdoptFindsAClaimBeforeTheCollectorDoes(t *testing.T) {
	long.Test(t)
	c := newOrders(t)
	c.expect("cluster backup")
	c.expect("cluster config --set remote.log.gc.grace.ms=86400000")
	c.expect("cluster backup") // from now on the collector looks once an hour
	c.expect("storage adopt < no", "not suspended")
	c.must(c.options.ObjectStore.Put(t.Context(), c.node.Image().StorageID()+"/claims/drill", []byte("drill")))
	c.expect("storage adopt < no", "claims/drill", "exit 1")
	c.expect("storage adopt < adopt", "deletion resumes")
	c.expect("cluster backup") // the collector checks the claims first
	c.expect("storage adopt < no", "not suspended")
}

func TestOtherClustersOfAStoreHideNoPoints(t *testing.T) {
	c, other := fromStoredPoint(t), strings.Repeat("0", 24)
	c.must(c.options.ObjectStore.Put(t.Context(), other+"/points/p", []byte("p")))
	c.expect("storage points", c.options.RestoreFrom.Storage+"@", "no marker", "exit 1")
	c.must(c.options.ObjectStore.Put(t.Context(), other+"/marker", []byte(other)))
	c.expect("storage move --from " + c.store + " --to " + scratch.Dir(t) + " --storage-id " + other)
	c.expect("storage points")
	c.expect("storage points", c.options.RestoreFrom.Storage+"@", "was moved")
}

func TestRestoresDoNotLetRetentionDeleteRecordsUnnoticed(t *testing.T) {
	t.Parallel()
	c, dir := newPointCluster(t, scratch.Dir(t)), filepath.Join(scratch.Dir(t), "backup")
	c.options.Static["log.retention.check.interval.ms"] = "3600000"
	c.must(c.start())
	c.expect("topic create orders -p 1 --set retention.ms=-1")
	c.must(c.connect().ProduceSync(t.Context(), &kgo.Record{Value: []byte("old"), Timestamp: time.Now().AddDate(0, 0, -10)}).FirstErr())
	for _, line := range []string{"cluster backup", "topic backup orders --to " + dir, "bounds set wide. retention.ms=..30d",
		"bounds set tight. retention.ms=..1d"} {
		c.expect(line)
	}
	c.expect("storage restore orders --as wide.a", "gets retention.ms=2592000000", "restored wide.a")
	c.expect("storage restore orders --as tight.a", "--set retention.ms=86400000", "exit 1")
	c.expect("storage restore orders --as tight.a --set retention.ms=86400000")

	c.expect("topic restore "+dir+" --as wide.b", "gets retention.ms=2592000000", "restored wide.b")
	c.expect("topic restore "+dir+" --as tight.b", "--set retention.ms=86400000", "exit 1")
	c.expect("topic restore " + dir + " --as tight.b --set retention.ms=86400000")
	c.expect("topic restore "+dir+" --dry-run --as tight.c", "^the backup is intact", "the cluster was not checked")
	c.expect("topic restore "+dir+" --dry-run --set retention.ms=1000", "--set retention.ms=-1")
}
