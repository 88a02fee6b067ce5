//go:build e2e

package copies

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/poll"
)

// This file makes the situations that the producers seldom reach by chance. The model judges them like all others.

// put writes a record without a transaction. A nil value is a tombstone.
func (r *round) put(t topic, partition int32, key string, value []byte) *kgo.Record {
	record := &kgo.Record{Topic: t.name, Partition: partition, Key: []byte(key), Value: value}
	r.must(r.plain.ProduceSync(r.Context(), record).FirstErr())
	record.ProducerID = -1
	r.add(&write{records: []*kgo.Record{record}, committed: r.now()})
	return record
}

// hold writes a key to the first two partitions in a transaction, and returns the function that ends it.
func (r *round) hold(t topic, key string) (end func(commit bool)) {
	w := &write{}
	for p := range int32(2) {
		w.records = append(w.records, &kgo.Record{Topic: t.name, Partition: p, Key: []byte(key), Value: []byte("held")})
	}
	r.must(r.holder.BeginTransaction())
	r.must(r.holder.ProduceSync(r.Context(), w.records...).FirstErr())
	return func(commit bool) {
		r.must(r.holder.EndTransaction(r.Context(), kgo.TransactionEndTry(commit)))
		if commit {
			w.committed = r.now()
		}
		r.add(w)
	}
}

// doom writes a key that no producer writes again, and returns a function that may delete it. It doesn't always, since a copy that
// misses the tombstone has to fail.
func (r *round) doom(t topic, key string) (remove func() (tombstone *kgo.Record)) {
	r.put(t, 0, key, []byte("doomed"))
	return func() *kgo.Record {
		if r.random.IntN(3) == 0 {
			return nil
		}
		return r.put(t, 0, key, nil)
	}
}

// disturbBackup leaves a committed record behind an open transaction. The result is for the time after the first partition:
// it ends that transaction, may delete a key that is copied, and replaces one that is not. In a compacted topic the transaction commits,
// so that a second round needs it. Retention would always fail the backup, so it mostly gets no time for that.
func (r *round) disturbBackup(t topic) (meanwhile func()) {
	remove, end := r.doom(t, "backed up"), r.hold(t, "open")
	r.put(t, 0, "behind", []byte("committed"))
	old := r.put(t, partitions-1, "not copied", []byte("old"))
	return func() {
		end(t.compacted)
		tombstone := remove()
		r.put(t, old.Partition, string(old.Key), []byte("new"))
		switch {
		case t.purged && tombstone != nil:
			r.awaitRemoval(t, old, tombstone)
		case t.compacted:
			r.awaitRemoval(t, old)
		case t.expires && r.random.IntN(4) == 0:
			r.letLogsChange()
		}
	}
}

// awaitRemoval gives compaction new files until it has removed the records.
func (r *round) awaitRemoval(t topic, records ...*kgo.Record) {
	r.allowWrites()
	poll.NoError(r, func() (err error) {
		time.Sleep(segmentTime / 2)
		for _, old := range records {
			r.put(t, old.Partition, "filler", []byte("x"))
			fetched, failed := fetch(r.Context(), r.source, t.name, old.Partition, old.Offset)
			if failed != nil {
				return failed
			}
			left, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: old.Offset}, fetched, kgo.DefaultDecompressor(), nil)
			if len(left.Records) == 0 || left.Records[0].Offset == old.Offset {
				err = fmt.Errorf("got %s in %s, want that compaction removes it", describe(old), t.name)
			}
		}
		return err
	})
}

// commitAcrossLastFile replaces a value in a transaction whose marker is in a later file than its records, and returns a point between
// them. Compaction then removes the value, and stays before the point.
func (r *round) commitAcrossLastFile(t topic) (ends []int64) {
	r.put(t, 0, "replaced", []byte("old"))
	end := r.hold(t, "replaced")
	time.Sleep(segmentTime)
	ends = slices.Repeat([]int64{-1}, partitions)
	for p := range int32(2) {
		ends[p] = r.put(t, p, "next file", []byte("first")).Offset + 1
	}
	_, err := r.source.admin.AlterTopicConfigs(r.Context(), []kadm.AlterConfig{{Name: "segment.ms", Value: new("86400000")}}, t.name)
	r.must(err)
	end(true)
	return ends
}

// forkWithinTransactions forks after the marker of a transaction in one partition, and near its last record in another: just before
// it for one version of transactions, and just after it for the other. The producers have stopped.
func (r *round) forkWithinTransactions(t topic) {
	first := r.random.IntN(2)
	for version := range 2 {
		for _, w := range slices.Backward(r.writes) {
			a, b := w.records[0], w.records[len(w.records)-1]
			if w.committed > 0 && w.producer > 0 && w.producer%2 == version && a.Topic == t.name && b.Topic == t.name &&
				a.Partition != b.Partition {
				ends := slices.Repeat([]int64{-1}, partitions)
				ends[b.Partition] = b.Offset + int64(version^first)
				r.forkAt(t, ends)
				break
			}
		}
	}
}

// forkAt forks at an offset for each partition, which only the HTTP API can do.
func (r *round) forkAt(t topic, ends []int64) {
	name := fmt.Sprint("fork", r.random.Uint64())
	body, err := json.Marshal(map[string]any{"topic": name, "ends": ends, "configs": frozen})
	r.must(err)
	response, err := http.Post("http://"+r.source.All()[0].HTTP+"/admin/topics/"+t.name+"/fork", "application/json", bytes.NewReader(body))
	r.must(err)
	defer response.Body.Close()
	body, err = io.ReadAll(response.Body)
	r.must(err)
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("status %d", response.StatusCode)
	}
	if what := fmt.Sprintf("fork of %s at %v", t.name, ends); r.judge(what, string(body), err, t.excuses()) {
		s := &snapshot{what: what, of: t}
		r.setEnds(s, body)
		r.readCopy(r.source, name, s)
	}
}
