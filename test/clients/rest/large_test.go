//go:build e2e

package rest

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/http/rest"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// The large record compresses well, and is too large to be copied for merging the partitions.
func TestLargeRecordIsReadBetweenSmallOnes(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := start(t, 1)
	create(t, connect(t, c), "t", 2)
	h := call(t, c.Node(1))
	producer, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.ProducerBatchCompression(kgo.GzipCompression()),
		kgo.ProducerBatchMaxBytes(32<<20), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	want := []int{1, 2, 17 << 20, 3, 4}
	for i, size := range want {
		r := &kgo.Record{Topic: "t", Partition: int32(i % 2), Value: []byte(strings.Repeat("x", size))}
		if err := producer.ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	slices.Sort(want)
	var events, consumed []int
	for after := ""; len(events) < len(want); {
		got := decode[rest.Events](t, h.want(http.StatusOK, `"offset"`, "GET", "/events/t?after="+after, ""))
		for _, e := range got.Events {
			events = append(events, len(e.Value.(string)))
		}
		after = got.After
	}
	for _, value := range h.consumer("g", "t").read(len(want)) {
		consumed = append(consumed, len(value))
	}
	if slices.Sort(events); !slices.Equal(events, want) || !slices.Equal(consumed, want) {
		t.Errorf("got events of %v bytes and consumed %v, want %v", events, consumed, want)
	}
	file := h.want(http.StatusOK, "", "GET", "/console/api/topics/t/download", "").body
	if lines := strings.Count(file, "\n") + 1; lines != len(want) || len(file) < 17<<20 {
		t.Errorf("got a download of %d lines and %d bytes, want %d whole records", lines, len(file), len(want))
	}
}

// The record travels in pieces, since it exceeds the window of a link.
func TestLargeRecordIsReadAtAnotherNodeAlsoWithoutALinkToItsLeader(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := start(t, 3, cluster.Set("message.max.bytes", "8388608"))
	k := connect(t, c)
	create(t, k, "t", 1)
	awaitTopic(t, c, "t", 1)
	producer, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerBatchMaxBytes(8<<20))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	want := strings.Repeat("abcde", 1<<20)
	if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte(want)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	info, err := k.Admin().Topic(t.Context(), "t")
	if err != nil {
		t.Fatal(err)
	}
	leader := max(info.Partitions[0].Leader, 1) // on a slow machine there may be an election
	other := leader%3 + 1
	h := call(t, c.Node(other))
	for _, link := range []string{"direct", "relayed"} {
		poll.NoError(t, func() error {
			got := h.send("GET", "/events/t", "")
			return poll.Want(strings.Contains(got.body, want), "%s: got %d %.200s, want the record", link, got.status, got.body)
		})
		c.Cut(leader, other)
	}
}
