//go:build e2e

package guards

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
	"github.com/troupe/troupe/wal/record"
)

// needPeaks begins a long test that reads the resident memory of nodes.
func needPeaks(t *testing.T) {
	long.Test(t)
	if _, err := peakMiB(os.Getpid()); err != nil {
		long.Missing(t, fmt.Errorf("run this test on Linux: %w", err))
	}
}

func batchOf(codec record.Compression, records ...record.Record) []byte {
	return encodeBatch(codec, len(records), record.Build(records, time.Now())[record.HeaderSize:], time.Now())
}

// hugeKey has a few KiB, and takes more than 300 MiB to decode.
var hugeKey = sync.OnceValue(func() []byte {
	value := []byte("1")
	return batchOf(record.Zstd, record.Record{Key: []byte("k"), Value: value}, record.Record{Key: make([]byte, 250<<20), Value: value})
})

// fill appends a batch to each of the first partitions of a topic.
func (n *node) fill(t *testing.T, topic string, partitions int32, batch []byte) {
	q := produceRequest(topic, batch).(*kmsg.ProduceRequest)
	for p := int32(1); p < partitions; p++ {
		q.Topics[0].Partitions = append(q.Topics[0].Partitions, kmsg.ProduceRequestTopicPartition{Partition: p, Records: batch})
	}
	if got := n.request(admin, q, requestDeadline); got.verdict != succeeded {
		t.Fatalf("storing batches in %s: got %v, want success", topic, got)
	}
}

// awaitWithinMemory repeats a step until it succeeds, or the node has exceeded its memory.
func (n *node) awaitWithinMemory(t *testing.T, what string, step func() outcome) {
	t.Helper()
	await(t, what, func() outcome {
		got := step()
		peak, alive := n.peak()
		if !alive || peak >= memoryMiB {
			t.Fatalf("%s: got a peak of %d MiB, running %v; want a running node below %d MiB", what, peak, alive, memoryMiB)
		}
		return got
	})
	t.Logf("%s: peak %d MiB", what, n.lastPeak.Load())
}

// together returns a step that makes calls at once, and repeats those that have not succeeded.
func together(count int, call func(i int) outcome) func() outcome {
	all := make([]outcome, count)
	return func() outcome {
		var calls sync.WaitGroup
		for i := range all {
			if all[i].verdict != succeeded {
				calls.Go(func() { all[i] = call(i) })
			}
		}
		calls.Wait()
		return all[max(0, slices.IndexFunc(all, func(o outcome) bool { return o.verdict != succeeded }))]
	}
}

// hasOffset returns a step that succeeds when ListOffsets returns an offset for each of the first partitions of a topic.
func (n *node) hasOffset(topic string, partitions int32, timestamp, want int64) func() outcome {
	q := listOffsetsRequest(topic, timestamp).(*kmsg.ListOffsetsRequest)
	for p := int32(1); p < partitions; p++ {
		q.Topics[0].Partitions = append(q.Topics[0].Partitions,
			kmsg.ListOffsetsRequestTopicPartition{Partition: p, CurrentLeaderEpoch: -1, Timestamp: timestamp})
	}
	return func() outcome {
		response, got := n.sendKafka(admin, q, q.AppendTo(nil), requestDeadline)
		if got.verdict != succeeded {
			return got
		}
		for _, p := range response.(*kmsg.ListOffsetsResponse).Topics[0].Partitions {
			if p.Offset != want {
				return outcome{running, fmt.Sprintf("partition %d has offset %d, not %d", p.Partition, p.Offset, want)}
			}
		}
		return got
	}
}

const logEnd, logStart = -1, -2

func (n *node) restart(t *testing.T) {
	n.Kill()
	n.watching.Wait()
	address := n.Bootstrap
	if n.tls != nil { // Restart opens a plain listener there
		n.Bootstrap = ports.Free(t, 1)[0]
	}
	n.Restart()
	n.Bootstrap = address
	n.watching.Go(n.watchMemory)
}

func TestDelayedRecordsStayWithinTheMemoryAlsoAfterARestart(t *testing.T) {
	needPeaks(t)
	const partitions = 300
	n := startNode(t)
	n.createPartitions(t, "target", partitions, due.SourceConfig+"=staging")
	n.createPartitions(t, "staging", partitions, due.TargetConfig+"=target")
	headers := append(make([]record.Header, 100_000), record.Header{Key: due.DelayHeader, Value: []byte("3000")})
	n.fill(t, "staging", partitions, batchOf(record.Gzip, record.Record{Headers: headers}))
	n.awaitWithinMemory(t, "staging", n.hasOffset("staging", partitions, logEnd, 1))
	n.restart(t)
	n.awaitWithinMemory(t, "delivering", n.hasOffset("staging", partitions, logStart, 1))
}

func TestKeyIndexesLoadWithinTheMemory(t *testing.T) {
	needPeaks(t)
	const topics = 4
	n := startNode(t)
	for i := range topics {
		n.createTopic(t, fmt.Sprint("keys", i))
		n.fill(t, fmt.Sprint("keys", i), 1, hugeKey())
		n.configure(t, kmsg.ConfigResourceTypeTopic, fmt.Sprint("keys", i), "conditional.writes=key")
	}
	defer n.serveBystander(t)()
	n.awaitWithinMemory(t, "loading", together(topics, func(i int) outcome {
		return n.sendHTTP(admin, httpRequest{method: http.MethodGet, path: fmt.Sprint("/events/keys", i, "/latest"), query: "key=k"},
			requestDeadline)
	}))
}

// configure sets configs of the form NAME=VALUE.
func (n *node) configure(t *testing.T, kind kmsg.ConfigResourceType, name string, configs ...string) {
	r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name}
	for _, config := range configs {
		key, value, _ := strings.Cut(config, "=")
		r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &value})
	}
	q := &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{r}}
	if got := n.request(admin, q, requestDeadline); got.verdict != succeeded {
		t.Fatalf("setting %v of %s: got %v, want success", configs, name, got)
	}
}

func TestLogsAreCompactedWithinTheMemory(t *testing.T) {
	needPeaks(t)
	const partitions = 4
	n := startNode(t, "--set", "log.cleaner.threads=4", "--set", "log.cleaner.backoff.ms=500",
		"--set", "log.retention.check.interval.ms=500")
	n.createPartitions(t, "keys", partitions, "segment.ms=1")
	n.fill(t, "keys", partitions, hugeKey())
	n.fill(t, "keys", partitions, smallBatch()) // which seals the first segment
	n.configure(t, kmsg.ConfigResourceTypeTopic, "keys", "cleanup.policy=compact", "message.id.window.count=0")
	defer n.serveBystander(t)()
	n.awaitWithinMemory(t, "compacting", func() outcome { return n.counts("troupe_cleaner_passes_total", partitions) })
}

// counts succeeds if a counter has reached a value.
func (n *node) counts(metric string, want float64) outcome {
	if got, err := n.metric(metric); got < want {
		return outcome{running, fmt.Sprintf("%s is %v of %v, error %v", metric, got, want, err)}
	}
	return outcome{verdict: succeeded}
}

func TestForkCutsBatchesWithinTheMemory(t *testing.T) {
	needPeaks(t)
	n := startNode(t)
	n.createPartitions(t, "keys", 4)
	n.fill(t, "keys", 4, hugeKey())
	defer n.serveBystander(t)()
	fork := httpRequest{method: http.MethodPost, path: "/admin/topics/keys/fork", body: []byte(`{"topic":"fork","ends":[1,1,1,1]}`)}
	n.awaitWithinMemory(t, "forking", func() outcome { return n.sendHTTP(admin, fork, requestDeadline) })
}

func TestShareGroupsOrderKeysWithinTheMemory(t *testing.T) {
	needPeaks(t)
	const groups = 4
	n := startNode(t)
	n.fill(t, existing, 1, hugeKey())
	for i := range groups {
		n.configure(t, kmsg.ConfigResourceTypeGroupConfig, fmt.Sprint("g", i), "share.auto.offset.reset=earliest", "share.ordering=key")
	}
	defer n.serveBystander(t)()
	n.awaitWithinMemory(t, "taking", together(groups, func(i int) outcome {
		take := httpRequest{method: http.MethodPost, path: fmt.Sprint("/queues/g", i, "/take/", existing), query: "wait=60"}
		return n.sendHTTP(admin, take, requestDeadline)
	}))
}

func TestDeadLettersAreCopiedWithinTheMemory(t *testing.T) {
	needPeaks(t)
	const partitions = 300
	n := startNode(t)
	n.createPartitions(t, "jobs", partitions)
	n.createPartitions(t, "dlq.jobs", 10, "errors.deadletterqueue.group.enable=true")
	n.configure(t, kmsg.ConfigResourceTypeGroupConfig, "g", "share.auto.offset.reset=earliest",
		"errors.deadletterqueue.topic.name=dlq.jobs", "errors.deadletterqueue.copy.record.enable=true")
	n.fill(t, "jobs", partitions, batchOf(record.Gzip, record.Record{Headers: make([]record.Header, 100_000)}))
	const emptyTakes = 3 * time.Second // for which sendNATS repeats a take that gets nothing
	var acks []string
	for p := range partitions {
		acks = append(acks, fmt.Sprintf(`{"receipt":"jobs:%d:0:w","outcome":"reject"}`, p))
	}
	reject := httpRequest{method: http.MethodPost, path: "/queues/g/ack", body: []byte(`{"acks":[` + strings.Join(acks, ",") + "]}")}
	n.awaitWithinMemory(t, "rejecting", func() outcome { // the counter tells what these requests have achieved
		n.sendNATS(admin, &nats.Msg{Subject: protocol.GroupSubject("g", protocol.VerbTake),
			Data: []byte(`{"topics":["jobs"],"worker":"w","max_records":1000,"wait_ms":200,"format":"batches"}`)}, true, emptyTakes)
		n.sendHTTP(admin, reject, requestDeadline)
		return n.counts("troupe_share_dead_lettered_total", partitions)
	})
}

func TestLinkComparesLogsWithinTheMemory(t *testing.T) {
	needPeaks(t)
	source, n := process.Start(t), &node{Node: process.Start(t, process.Args("--memory", fmt.Sprint(memoryMiB, "MiB")))}
	for _, line := range []string{"topic create t --partitions 1 --bootstrap " + source.Bootstrap,
		"link create east --from " + source.Bootstrap + " --operator " + n.HTTP} {
		if out, err := exec.Command(program.Troupe(t), strings.Fields(line)...).CombinedOutput(); err != nil {
			t.Fatalf("troupe %s: %v\n%s", line, err, out)
		}
	}
	connect := func(address string, more ...kgo.Opt) *kgo.Client {
		c, err := franz.NewClient(append(more, kgo.SeedBrokers(address))...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		return c
	}
	producer := connect(source.Bootstrap, kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerBatchMaxBytes(64<<20),
		kgo.ProducerLinger(time.Second))
	copied, end := connect(n.Bootstrap), int64(0)
	copyRecords := func(count int, headers []kgo.RecordHeader) {
		ctx, cancel := context.WithTimeout(t.Context(), bystanderDeadline)
		defer cancel()
		var records []*kgo.Record
		for range count {
			records, end = append(records, &kgo.Record{Topic: "t", Headers: headers}), end+1
		}
		if err := producer.ProduceSync(ctx, records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
		n.awaitWithinMemory(t, "copying", func() outcome {
			response, err := copied.SeedBrokers()[0].Request(ctx, listOffsetsRequest("t", logEnd))
			if err != nil || response.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset != end {
				return outcome{running, fmt.Sprintf("%+v, error %v", response, err)}
			}
			return outcome{verdict: succeeded}
		})
	}
	copyRecords(16, make([]kgo.RecordHeader, record.MaxHeaders))
	n.restart(t) // after which the link compares the last records of both logs
	copyRecords(1, nil)
}
