//go:build e2e

package console

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
)

// rejectJobs lets the share group <mailer> reject one job in each of three partitions.
func rejectJobs(t *testing.T, c *cluster.Cluster) {
	const group, partitions = "<mailer>", 3
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	connect := func(opts ...kgo.Opt) *kgo.Client {
		cl, err := franz.NewClient(append(opts, kgo.SeedBrokers(c.Node(1).Kafka))...)
		if err != nil {
			t.Fatal(err)
		}
		return cl
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cl := connect(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer cl.Close()
	_, err := franz.CreateTopic(ctx, cl, 1, -1, map[string]*string{"errors.deadletterqueue.group.enable": new("true")}, "dlq.jobs")
	must(err)
	must(kafkaclient.AlterGroupConfigs(ctx, cl, group,
		map[string]string{"share.auto.offset.reset": "earliest", "errors.deadletterqueue.topic.name": "dlq.jobs"}, nil))
	_, err = franz.CreateTopic(ctx, cl, partitions, -1, nil, "jobs") // after it, all nodes know the configs
	must(err)
	for p := range int32(partitions) {
		must(cl.ProduceSync(ctx, &kgo.Record{Topic: "jobs", Partition: p}).FirstErr())
	}
	worker := connect(kgo.ShareGroup(group), kgo.ConsumeTopics("jobs"), kgo.FetchMaxWait(100*time.Millisecond))
	defer worker.Close()
	for letters := int64(0); letters < partitions; must(ctx.Err()) {
		poll, end := context.WithTimeout(ctx, 100*time.Millisecond)
		for _, r := range worker.PollFetches(poll).Records() {
			r.Ack(kgo.AckReject)
		}
		end()
		ends, _ := kadm.NewClient(cl).ListEndOffsets(ctx, "dlq.jobs") // it is repeated
		letters = ends["dlq.jobs"][0].Offset
	}
}
