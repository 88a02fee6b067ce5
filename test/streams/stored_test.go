//go:build e2e

package streams

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
	"github.com/troupe/troupe/test/program"
)

// testdata/stored has what a release's SDK has left of the application pages, when it was stopped with open windows, and with unprocessed
// records in its repartition topic. Each file is named after the release's commit, and is never changed. This adds the last release's:
//
//	TROUPE_LONG=1 go test -tags e2e ./test/streams -run StoredState -streams.store
var writesStored = flag.Bool("streams.store", false, "write the stored examples of the last release")

// The lines of an example. The offsets between two records are transaction markers.
const (
	startLine  = "start %s %d %d\n"              // topic, partition, the log's start
	recordLine = "record %s %d %d %d %q %q %q\n" // topic, partition, offset, time, key, value, the header of watermarks
	offsetLine = "offset %s %d %d %q\n"          // topic, partition, the group's offset, its metadata
	null       = "<null>"
)

const (
	stampHeader    = "__streams.watermark"
	pagesByPage    = "pages-by-page-repartition"
	pagesChangelog = "pages-count-changelog"
)

func TestStoredStateOfEarlierReleasesContinues(t *testing.T) {
	t.Parallel()
	if *writesStored {
		binary := buildReleasedPages(t)
		for name, idleTimeout := range map[string]time.Duration{"plain": 0, "watermarks": time.Hour} {
			example := startWebsite(t, protocols["nats"]).writeExample(binary, idleTimeout)
			must(t, os.WriteFile(fmt.Sprintf("testdata/stored/%s-%s.txt", program.LastRelease, name), []byte(example), 0o644))
		}
	}
	files, err := filepath.Glob("testdata/stored/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("got no examples and %v, want some", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			example, err := os.ReadFile(file)
			must(t, err)
			w := startWebsite(t, protocols["nats"])
			w.load(string(example))
			w.click(0, 118, "ann")
			w.click(1, 119, "bob")
			want := w.closeWindows()
			_, stop := w.start()
			must(t, want.await(t.Context(), w.client, "views"))
			stop()
			must(t, want.check(t.Context(), w.client, "views"))
		})
	}
}

// writeExample has the first minute closed, and the second open. With watermarks, Bob's last clicks wait in the repartition topic, before
// some of Ann's that are processed.
func (w website) writeExample(binary string, idleTimeout time.Duration) string {
	w.click(0, 30, "ann")
	w.click(1, 35, "bob")
	released := w.startReleased(binary, idleTimeout)
	for _, c := range []struct {
		partition int32
		second    int
	}{{0, 75}, {1, 80}, {1, 110}, {0, 85}} {
		w.awaitClicks()
		w.click(c.partition, c.second, []string{"ann", "bob"}[c.partition])
	}
	w.awaitClicks()
	time.Sleep(time.Second) // the windows take what they can
	w.click(0, 90, "stop")
	must(w.T, released.Wait())
	w.click(1, 115, "bob")
	return w.dump()
}

func (w website) dump() string {
	var out strings.Builder
	for _, topic := range []string{"clicks", pagesByPage, pagesChangelog, "views"} {
		starts, err := w.client.Admin().Offsets(w.Context(), topic, client.Earliest())
		must(w.T, err)
		for partition := range int32(clickPartitions) {
			fmt.Fprintf(&out, startLine, topic, partition, starts[partition])
		}
		records := w.read(topic)
		slices.SortStableFunc(records, func(a, b client.Message) int { return cmp.Compare(a.Partition, b.Partition) })
		for _, m := range records {
			stamp, _ := m.Header(stampHeader)
			fmt.Fprintf(&out, recordLine, topic, m.Partition, m.Offset, m.Time.UnixMilli(), textOf(m.Key), textOf(m.Value), textOf(stamp))
		}
	}
	w.asMember(func(m clientinternal.Member, inputs []client.TopicPartition) {
		offsets, err := m.Committed(w.Context(), inputs...)
		must(w.T, err)
		for _, tp := range inputs {
			fmt.Fprintf(&out, offsetLine, tp.Topic, tp.Partition, offsets[tp].Offset, offsets[tp].Metadata)
		}
	})
	return out.String()
}

func textOf(data []byte) string {
	if data == nil {
		return null
	}
	return string(data)
}

func bytesOf(text string) []byte {
	if text == null {
		return nil
	}
	return []byte(text)
}

// asMember calls f as the only member of the application's group, since only members read and write the metadata of offsets.
func (w website) asMember(f func(m clientinternal.Member, inputs []client.TopicPartition)) {
	assigned, note := context.WithTimeout(w.Context(), patience)
	defer note()
	topics := []string{"clicks", pagesByPage}
	m, err := clientinternal.Join(w.Context(), w.client, "pages", topics,
		client.OnAssigned(func(context.Context, []client.TopicPartition) { note() }))
	must(w.T, err)
	<-assigned.Done()
	var inputs []client.TopicPartition
	for _, topic := range topics {
		for partition := range int32(clickPartitions) {
			inputs = append(inputs, client.TopicPartition{Topic: topic, Partition: partition})
		}
	}
	f(m, inputs)
	must(w.T, m.Leave())
}

// load puts each record of an example at its offset. Only the ids of the topics are new, as in a cluster that was copied.
func (w website) load(example string) {
	for topic, configs := range map[string]map[string]string{
		pagesByPage: {"retention.ms": "-1"}, pagesChangelog: {"cleanup.policy": "compact"},
	} {
		must(w.T, w.client.Admin().CreateTopic(w.Context(), topic, client.TopicConfig{Partitions: clickPartitions, Configs: configs}))
	}
	var runs [][]client.Message // of consecutive records
	starts, offsets := map[client.TopicPartition]int64{}, map[client.TopicPartition]clientinternal.Offset{}
	for line := range strings.Lines(example) {
		var tp client.TopicPartition
		var offset, millis int64
		var key, value, stamp string
		scan := func(format string, more ...any) bool {
			_, err := fmt.Sscanf(line, format, append([]any{&tp.Topic, &tp.Partition, &offset}, more...)...)
			return err == nil
		}
		switch {
		case scan(startLine):
			starts[tp] = offset
		case scan(offsetLine, &value):
			offsets[tp] = clientinternal.Offset{Offset: offset, Metadata: value}
		case scan(recordLine, &millis, &key, &value, &stamp):
			m := client.Message{Topic: tp.Topic, Partition: tp.Partition, Offset: offset, Time: time.UnixMilli(millis), Key: bytesOf(key),
				Value: bytesOf(value)}
			if stamp != null {
				m.Headers = []client.Header{{Key: stampHeader, Value: []byte(stamp)}}
			}
			runs = appendToRun(runs, m)
		default:
			w.Fatalf("got the line %q, want a start, a record or an offset", line)
		}
	}
	w.moveStarts(starts)
	w.publishRuns(runs)
	w.asMember(func(m clientinternal.Member, _ []client.TopicPartition) { must(w.T, m.Commit(w.Context(), offsets)) })
}

func placeOf(m client.Message) client.TopicPartition {
	return client.TopicPartition{Topic: m.Topic, Partition: m.Partition}
}

func appendToRun(runs [][]client.Message, m client.Message) [][]client.Message {
	if n := len(runs) - 1; n >= 0 && placeOf(runs[n][0]) == placeOf(m) && runs[n][0].Offset+int64(len(runs[n])) == m.Offset {
		runs[n] = append(runs[n], m)
		return runs
	}
	return append(runs, []client.Message{m})
}

func (w website) moveStarts(starts map[client.TopicPartition]int64) {
	publisher := w.client.Publisher(client.PartitionBy(client.ByPartition))
	for tp, start := range starts {
		if start == 0 {
			delete(starts, tp)
		}
		for range start {
			publisher.PublishAsync(w.Context(), client.Message{Topic: tp.Topic, Partition: tp.Partition})
		}
	}
	must(w.T, publisher.Close(w.Context()))
	must(w.T, client.DeleteMessages(w.Context(), w.client, starts))
}

// publishRuns writes each run in a transaction, whose marker takes the next offset.
func (w website) publishRuns(runs [][]client.Message) {
	publisher := client.NewTransactionalPublisher(w.client, "loader", client.PublishWith(client.PartitionBy(client.ByPartition)),
		client.TransactionTimeout(patience))
	for _, run := range runs {
		tx, err := publisher.Begin(w.Context())
		must(w.T, err)
		for _, m := range run {
			ack, err := tx.Publish(w.Context(), m)
			must(w.T, err)
			if ack.Offset != m.Offset {
				w.Fatalf("got offset %d for a record of %v, want %d", ack.Offset, placeOf(m), m.Offset)
			}
		}
		must(w.T, tx.Commit(w.Context()))
	}
	must(w.T, publisher.Close(w.Context()))
}
