//go:build e2e

package conditional

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

// Lookups and pages get only a part of a large batch once it was read twice. Each node is asked, so two of them pass the read on.
func TestPartsOfLargeBatchesAreWhatTheLogHas(t *testing.T) {
	t.Parallel()
	w := start(t, 3)
	const topic, records, deleted = "large", 6000, 1234
	for round, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.ZstdCompression()} {
		w.create(topic, "conditional.writes=key")
		cl, err := franz.NewClient(kgo.SeedBrokers(w.Node(1).Kafka), kgo.ProducerBatchCompression(codec), kgo.ManualFlushing(),
			kgo.DefaultProduceTopic(topic))
		w.must(err)
		t.Cleanup(cl.Close)
		value := func(i int) string { return fmt.Sprintf("v%x", sha256.Sum256(fmt.Append(nil, round, i))) }
		var produced kgo.FirstErrPromise
		for i := range records {
			cl.Produce(w.ctx, kgo.KeyStringRecord(strconv.Itoa(i), value(i)), produced.Promise())
		}
		w.must(cl.Flush(w.ctx))
		w.must(produced.Err())
		for i := 0; i < records; i += 333 {
			w.wantLatest(topic, fmt.Sprintf("%d=%s@%[1]d", i, value(i)))
		}
		for _, n := range w.All() {
			w.wantPages(n, topic, 0, records, value)
		}
		admin := kadm.NewClient(cl)
		poll.Until(w, "the deletion of records", func() bool {
			done, err := admin.DeleteRecords(w.ctx, kadm.OffsetsList{{Topic: topic, At: deleted}}.Offsets())
			return err == nil && done.Error() == nil
		})
		w.wantPages(w.Node(1), topic, deleted, records, value)
		w.must(w.client.Admin().DeleteTopic(w.ctx, topic))
		for _, n := range w.All() {
			poll.Until(w, "the deletion of the topic", func() bool {
				status, _ := w.request(n, "GET /topics/"+topic, "")
				return status == http.StatusNotFound
			})
		}
	}
}

// wantPages reads a topic in pages from offset 0 on, and wants the records from first to before end.
func (w *world) wantPages(n *cluster.Node, topic string, first, end int, value func(offset int) string) {
	w.Helper()
	for next, after := first, "0"; next < end; {
		status, text := 0, ""
		poll.Until(w, "a page", func() bool {
			status, text = w.request(n, "GET /events/"+topic+"?limit=250&wait=10&after="+after, "")
			return status != http.StatusServiceUnavailable
		})
		var page struct {
			Events []struct {
				Offset int
				Value  string
			}
			After string
		}
		if err := json.Unmarshal([]byte(text), &page); err != nil || status != http.StatusOK {
			w.Fatalf("after %s: got %d %.200s, want a page", after, status, text)
		}
		for _, e := range page.Events {
			if e.Offset != next || e.Value != value(next) {
				w.Fatalf("got %s@%d, want %s@%d", e.Value, e.Offset, value(next), next)
			}
			next++
		}
		after = page.After
	}
}
