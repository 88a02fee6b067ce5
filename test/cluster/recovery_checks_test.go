package cluster

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

// checkConvergence waits, without a write that would wake a group, until the running nodes agree: each partition has one leader, all
// its running replicas are in the ISR and serve the leader's last record, and no move, repair or transaction is open. Then it runs
// checkProgress. Partitions without a running majority are left out.
func checkConvergence(t *testing.T, c *Cluster) {
	t.Helper()
	o := observe(t, c)
	defer o.client.Close()
	o.await("convergence", o.findDivergence)
	checkProgress(t, c)
}

// checkProgress writes a record to each partition that has a majority and its minimum ISR on running nodes other than the broken ones,
// except for internal topics. It returns how long that took, which only the simulator can bound.
func checkProgress(t *testing.T, c *Cluster, broken ...*Node) time.Duration {
	t.Helper()
	o, begun := observe(t, c, broken...), time.Now()
	defer o.client.Close()
	var probes []*kgo.Record
	o.await("progress", func(ctx context.Context) (err error) {
		probes, err = o.makeProbes(ctx)
		return err
	})
	o.await("progress", func(ctx context.Context) (err error) {
		results := o.client.ProduceSync(ctx, probes...)
		probes = nil
		for _, r := range results {
			if r.Err != nil {
				probes = append(probes, newProbe(r.Record.Topic, r.Record.Partition))
				err = errors.Join(err, fmt.Errorf("writing to %s:%d: %w", r.Record.Topic, r.Record.Partition, r.Err))
			}
		}
		return err
	})
	return time.Since(begun)
}

// observer looks at the healthy nodes of a cluster, as a client does.
type observer struct {
	t       *testing.T
	client  *kgo.Client
	healthy []*Node
}

func observe(t *testing.T, c *Cluster, broken ...*Node) *observer {
	t.Helper()
	o := &observer{t: t, healthy: slices.DeleteFunc(c.All(), func(n *Node) bool { return !n.Up() || slices.Contains(broken, n) })}
	var seeds []string
	for _, n := range o.healthy {
		seeds = append(seeds, n.Kafka)
	}
	opts := []kgo.Opt{
		kgo.SeedBrokers(seeds...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite(),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(100 * time.Millisecond),
	}
	if c.o.secure {
		opts = append(opts, kgo.DialTLSConfig(c.TLSConfig()))
	}
	var err error
	if o.client, err = franz.NewClient(opts...); err != nil {
		t.Fatal(err)
	}
	return o
}

// await repeats a step until it succeeds, or fails the test with the step's last error.
func (o *observer) await(rule string, step func(context.Context) error) {
	o.t.Helper()
	poll.Within(o.t, hangAfter, func() error {
		ctx, cancel := context.WithTimeout(o.t.Context(), hangAfter/4)
		err := step(ctx)
		cancel()
		return poll.Want(err == nil, "no %s: %v", rule, err)
	})
}

// observedPartition is a partition as one node describes it. ISR and healthy are sorted.
type observedPartition struct {
	kmsg.MetadataResponseTopicPartition
	topic   string
	topicID [16]byte
	healthy []msg.NodeID
}

func (p observedPartition) internal() bool { return strings.HasPrefix(p.topic, "_") }

// describe returns the partitions with a healthy majority according to a node, by TOPIC:NUMBER.
func (o *observer) describe(ctx context.Context, n *Node) (map[string]observedPartition, error) {
	response, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, o.client.Broker(int(n.ID)))
	if err != nil {
		return nil, fmt.Errorf("requesting metadata from node %d: %w", n.ID, err)
	}
	all := map[string]observedPartition{}
	for _, topic := range response.Topics {
		for _, described := range topic.Partitions {
			p := observedPartition{MetadataResponseTopicPartition: described, topic: *topic.Topic, topicID: topic.TopicID}
			slices.Sort(p.ISR)
			for _, other := range o.healthy {
				if slices.Contains(p.Replicas, other.ID) {
					p.healthy = append(p.healthy, other.ID)
				}
			}
			if 2*len(p.healthy) > len(p.Replicas) {
				all[fmt.Sprint(p.topic, ":", p.Partition)] = p
			}
		}
	}
	return all, nil
}

// findDivergence returns the first thing that has not converged, or nil.
func (o *observer) findDivergence(ctx context.Context) error {
	var first map[string]observedPartition
	for _, n := range o.healthy {
		all, err := o.describe(ctx, n)
		if err != nil {
			return err
		}
		if first == nil {
			first = all
		}
		if err := compareLeaders(all, first); err != nil {
			return fmt.Errorf("node %d: %w", n.ID, err)
		}
		shown := n.metrics(o.t)
		for _, state := range []string{"moving", "corrupt", "failed", "held_back"} {
			if got, ok := shown["troupe_partitions_"+state]; !ok || got != 0 {
				return fmt.Errorf("node %d: got troupe_partitions_%s %v (shown: %v), want 0", n.ID, state, got, ok)
			}
		}
	}
	for name, p := range first {
		if p.internal() {
			continue
		}
		if err := o.compareReplicas(ctx, p); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

func compareLeaders(all, first map[string]observedPartition) error {
	if len(all) != len(first) {
		return fmt.Errorf("got %d partitions, want %d as on the first node", len(all), len(first))
	}
	for name, p := range all {
		switch want := first[name]; {
		case !slices.Contains(p.healthy, p.Leader):
			return fmt.Errorf("%s: got leader %d, want one of %v", name, p.Leader, p.healthy)
		case p.Leader != want.Leader || p.LeaderEpoch != want.LeaderEpoch:
			return fmt.Errorf("%s: got leader %d in epoch %d, want %d in epoch %d as on the first node", name, p.Leader, p.LeaderEpoch,
				want.Leader, want.LeaderEpoch)
		case !slices.Equal(p.ISR, p.healthy):
			return fmt.Errorf("%s: got the ISR %v, want %v", name, p.ISR, p.healthy)
		}
	}
	return nil
}

// compareReplicas checks that the logs of a partition begin and end alike.
func (o *observer) compareReplicas(ctx context.Context, p observedPartition) error {
	const earliest, latest = -2, -1
	start, startErr := o.listOffset(ctx, p, earliest)
	end, endErr := o.listOffset(ctx, p, latest)
	last := max(start, end-1)
	want, err := o.fetchTail(ctx, p, p.Leader, last)
	if err := errors.Join(startErr, endErr, err); err != nil {
		return fmt.Errorf("reading from leader %d: %w", p.Leader, err)
	}
	for _, node := range p.healthy {
		if got, err := o.fetchTail(ctx, p, node, last); err != nil || got != want {
			return fmt.Errorf("the log on node %d: got %+v, %v, want the leader's %+v", node, got, err, want)
		}
	}
	return nil
}

func (o *observer) listOffset(ctx context.Context, p observedPartition, timestamp int64) (int64, error) {
	q, part := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopicPartition()
	part.Partition, part.Timestamp = p.Partition, timestamp
	q.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: p.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{part}}}
	response, err := q.RequestWith(ctx, o.client.Broker(int(p.Leader)))
	if err != nil {
		return 0, err
	}
	got := response.Topics[0].Partitions[0]
	return got.Offset, kerr.ErrorForCode(got.ErrorCode)
}

// logTail is what a replica serves from some offset on.
type logTail struct {
	logStart, highWatermark int64
	checksum                uint32
}

func (o *observer) fetchTail(ctx context.Context, p observedPartition, node msg.NodeID, offset int64) (logTail, error) {
	q, part := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	part.Partition, part.FetchOffset, part.PartitionMaxBytes = p.Partition, offset, 1<<20
	q.Rack = "elsewhere" // so that no node redirects the request
	q.Topics = []kmsg.FetchRequestTopic{{Topic: p.topic, TopicID: p.topicID, Partitions: []kmsg.FetchRequestTopicPartition{part}}}
	response, err := q.RequestWith(ctx, o.client.Broker(int(node)))
	if err != nil {
		return logTail{}, err
	}
	if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
		return logTail{}, err
	}
	got := response.Topics[0].Partitions[0]
	return logTail{got.LogStartOffset, got.HighWatermark, crc32.ChecksumIEEE(got.RecordBatches)}, kerr.ErrorForCode(got.ErrorCode)
}

// makeProbes returns a record for each partition that has to accept one.
func (o *observer) makeProbes(ctx context.Context) (probes []*kgo.Record, err error) {
	all, err := o.describe(ctx, o.healthy[0])
	if err != nil {
		return nil, err
	}
	minISR := map[string]int{}
	for _, p := range all {
		if p.internal() {
			continue
		}
		if minISR[p.topic] == 0 {
			if minISR[p.topic], err = o.readMinISR(ctx, p.topic); err != nil {
				return nil, fmt.Errorf("reading min.insync.replicas of %s: %w", p.topic, err)
			}
		}
		if len(p.healthy) >= min(minISR[p.topic], len(p.Replicas)) {
			probes = append(probes, newProbe(p.topic, p.Partition))
		}
	}
	if len(probes) == 0 {
		return nil, errors.New("got no partition with enough healthy replicas, want one to write to")
	}
	return probes, nil
}

func (o *observer) readMinISR(ctx context.Context, topic string) (int, error) {
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: []string{"min.insync.replicas"}},
	}
	response, err := q.RequestWith(ctx, o.client.Broker(int(o.healthy[0].ID)))
	if err != nil {
		return 0, err
	}
	if err := kerr.ErrorForCode(response.Resources[0].ErrorCode); err != nil {
		return 0, err
	}
	return strconv.Atoi(*response.Resources[0].Configs[0].Value)
}

// newProbe returns a record that is larger than a packet, with a key for compacted topics.
func newProbe(topic string, partition int32) *kgo.Record {
	return &kgo.Record{Topic: topic, Partition: partition, Key: []byte("probe"), Value: make([]byte, 3000)}
}
