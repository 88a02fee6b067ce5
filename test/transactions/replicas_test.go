//go:build e2e

package transactions

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

// awaitReplicas waits until a node has a voting replica of every partition and of the metadata log, and all replicas are in sync.
func awaitReplicas(t *testing.T, c *cluster.Cluster, n *cluster.Node) {
	t.Helper()
	cl, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.MetadataMinAge(50*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	begun := time.Now()
	poll.Within(t, maxEnd, func() error {
		missing := missingReplicas(t.Context(), kadm.NewClient(cl), c, n)
		if missing == "" && !hasMetadataVoters(t.Context(), cl) {
			missing = msg.MetadataTopic
		}
		return poll.Want(missing == "", "node %d has no replicas of %s", n.ID, missing)
	})
	t.Logf("node %d has all its replicas after %s", n.ID, time.Since(begun).Round(time.Millisecond))
}

func missingReplicas(ctx context.Context, adm *kadm.Client, c *cluster.Cluster, n *cluster.Node) (missing string) {
	topics, err := adm.ListTopicsWithInternal(ctx)
	if err != nil {
		return err.Error()
	}
	topics.EachPartition(func(p kadm.PartitionDetail) {
		if missing == "" && (len(p.ISR) != 3 || !slices.Contains(p.ISR, n.ID) || !hasVoters(c, p.Topic, p.Partition)) {
			missing = fmt.Sprintf("%s/%d", p.Topic, p.Partition)
		}
	})
	return missing
}

// hasMetadataVoters is hasVoters for the metadata log.
func hasMetadataVoters(ctx context.Context, cl *kgo.Client) bool {
	q := kmsg.NewPtrDescribeQuorumRequest()
	q.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: msg.MetadataTopic, Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
	r, err := q.RequestWith(ctx, cl)
	return err == nil && len(r.Topics) == 1 && len(r.Topics[0].Partitions[0].CurrentVoters) == 3 &&
		len(r.Topics[0].Partitions[0].Observers) == 0
}

// hasVoters reports whether the leader of a partition counts three voters and no other members.
func hasVoters(c *cluster.Cluster, topic string, partition int32) bool {
	resp, err := http.Get(fmt.Sprintf("http://%s/admin/partitions/%s/%d", c.Node(1).HTTP, topic, partition))
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	var p adminapi.Partition
	return json.NewDecoder(resp.Body).Decode(&p) == nil && len(p.Replicas) == 3 &&
		!slices.ContainsFunc(p.Replicas, func(r adminapi.Replica) bool { return !r.Voter })
}
