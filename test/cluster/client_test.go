package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

// operator is an administrative client.
type operator struct {
	*kadm.Client
	raw     *kgo.Client
	cluster *Cluster
}

func admin(t testing.TB, c *Cluster, opts ...kgo.Opt) operator {
	t.Helper()
	cl, err := franz.NewClient(append(opts, kgo.SeedBrokers(c.Bootstrap()...))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return operator{kadm.NewClient(cl), cl, c}
}

// CreateTopic replaces kadm's, which returns before all nodes know the topic.
func (o operator) CreateTopic(ctx context.Context, partitions int32, replicas int16, configs map[string]*string,
	topic string) (kadm.CreateTopicResponse, error) {
	return franz.CreateTopic(ctx, o.raw, partitions, replicas, configs, topic)
}

// metadata requests metadata from any node, or returns nil without an answer. kadm is not used because it caches.
func (o operator) metadata(t testing.TB, topics ...string) *kmsg.MetadataResponse {
	t.Helper()
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{}
	for _, name := range topics {
		topic := kmsg.NewMetadataRequestTopic()
		topic.Topic = kmsg.StringPtr(name)
		q.Topics = append(q.Topics, topic)
	}
	answer, err := q.RequestWith(t.Context(), o.raw)
	if err != nil {
		t.Logf("asking for metadata: %v", err)
		return nil
	}
	return answer
}

// brokers returns the ids of the nodes in the metadata.
func (o operator) brokers(t testing.TB) []msg.NodeID {
	t.Helper()
	var ids []msg.NodeID
	if meta := o.metadata(t); meta != nil {
		for _, b := range meta.Brokers {
			ids = append(ids, b.NodeID)
		}
	}
	return ids
}

// partitions returns the metadata of a topic's partitions, by number.
func (o operator) partitions(t testing.TB, topic string) map[int32]kmsg.MetadataResponseTopicPartition {
	t.Helper()
	all := map[int32]kmsg.MetadataResponseTopicPartition{}
	if meta := o.metadata(t, topic); meta != nil {
		for _, p := range meta.Topics[0].Partitions {
			all[p.Partition] = p
		}
	}
	return all
}

// isReplicated reports whether every partition of a topic has a leader and n replicas, all in sync, and no move is in
// progress. During a move, a majority of the former replicas is needed, too.
func (o operator) isReplicated(t testing.TB, topic string, n int) bool {
	t.Helper()
	all := o.partitions(t, topic)
	for number, p := range all {
		if len(p.Replicas) != n || len(p.ISR) != n || p.Leader < 1 || p.ErrorCode != 0 || o.voters(topic, number) != n {
			return false
		}
	}
	moves, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(t.Context(), o.raw)
	return err == nil && len(moves.Topics) == 0 && len(all) > 0
}

// describe returns a partition as its leader sees it. It has no replicas if the first running node gets no response from a leader.
func (o operator) describe(topic string, partition int32) (p adminapi.Partition) {
	for _, n := range o.cluster.All() {
		status, body := n.get(fmt.Sprintf("/admin/partitions/%s/%d", topic, partition))
		if status == 0 {
			continue
		}
		if status != http.StatusOK || json.Unmarshal([]byte(body), &p) != nil {
			return adminapi.Partition{}
		}
		break
	}
	return p
}

// voters returns the number of voters of a partition's raft group, as its leader sees it. It returns 0 if there are
// learners, or without an answer.
func (o operator) voters(topic string, partition int32) int {
	replicas := o.describe(topic, partition).Replicas
	if slices.ContainsFunc(replicas, func(r adminapi.Replica) bool { return !r.Voter }) {
		return 0
	}
	return len(replicas)
}

// awaitCopies waits until each of the n replicas of a topic's only partition has all records. A replica in the ISR may lack the last.
func (o operator) awaitCopies(t testing.TB, topic string, n int) {
	t.Helper()
	poll.Until(t, fmt.Sprintf("%d replicas of %s have all records", n, topic), func() bool {
		replicas := o.describe(topic, 0).Replicas
		return len(replicas) == n && !slices.ContainsFunc(replicas, func(r adminapi.Replica) bool { return r.Lag != 0 }) &&
			o.isReplicated(t, topic, n)
	})
}

// replicasOn returns how many partitions of a topic have a replica on a node.
func (o operator) replicasOn(t testing.TB, node msg.NodeID, topic string) int {
	t.Helper()
	dirs, err := o.DescribeBrokerLogDirs(t.Context(), node, nil)
	if err != nil {
		return 0
	}
	n := 0
	dirs.EachPartition(func(p kadm.DescribedLogDirPartition) {
		if p.Topic == topic {
			n++
		}
	})
	return n
}

// leaderOf waits until a partition has a leader.
func (o operator) leaderOf(t testing.TB, topic string, partition int32) msg.NodeID {
	t.Helper()
	var leader msg.NodeID
	poll.Until(t, "the partition has a leader", func() bool {
		p, there := o.partitions(t, topic)[partition]
		leader = p.Leader
		return there && leader > 0
	})
	return leader
}

// awaitTransfers waits for leadership transfers, which the controller requests only once and which time out on a stalled
// machine. It calls request again from time to time.
func awaitTransfers(t testing.TB, what string, request func(), holds func() bool) {
	t.Helper()
	const interval = 10 * time.Second
	next := time.Now().Add(interval)
	poll.Until(t, what, func() bool {
		if holds() {
			return true
		}
		if time.Now().After(next) {
			request()
			next = time.Now().Add(interval)
		}
		return false
	})
}

// fetchedFrom counts the records that a client fetched, by node.
type fetchedFrom struct {
	mu    sync.Mutex
	nodes map[int32]int
}

var _ kgo.HookFetchBatchRead = (*fetchedFrom)(nil)

// OnFetchBatchRead implements kgo.HookFetchBatchRead.
func (f *fetchedFrom) OnFetchBatchRead(meta kgo.BrokerMetadata, _ string, _ int32, m kgo.FetchBatchMetrics) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.nodes[meta.NodeID] += m.NumRecords
}

// most returns the node that most records came from.
func (f *fetchedFrom) most() (node int32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for id, n := range f.nodes {
		if n > f.nodes[node] {
			node = id
		}
	}
	return node
}
