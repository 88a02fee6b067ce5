package http

import (
	"context"
	"fmt"
	"net/http"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/ops/adminapi"
)

func describeBalance(dryRun bool) func(*admin.Client, *http.Request) (any, error) {
	return func(c *admin.Client, _ *http.Request) (any, error) {
		timeout := adminTimeout
		if dryRun {
			timeout *= 6 // the whole plan of a huge cluster, on a busy machine
		}
		q, err := admin.Await(c, timeout, func() *msg.DescribeBalance { return &msg.DescribeBalance{DryRun: dryRun} })
		if err != nil {
			return nil, fmt.Errorf("reading the balancer's plan: %w", err)
		}
		return q.Balance, nil
	}
}

func releaseTopic(c *admin.Client, q *http.Request) (any, error) {
	return release(q.Context(), c, q.PathValue("topic"), -1)
}

func releasePartition(c *admin.Client, q *http.Request) (any, error) {
	topic, id, err := named(c, q)
	if err != nil {
		return nil, err
	}
	return release(q.Context(), c, topic.Name, id.Partition)
}

func release(ctx context.Context, c *admin.Client, topic string, partition int32) (any, error) {
	build := func() *msg.ReleasePartitions { return &msg.ReleasePartitions{Topic: topic, Partition: partition} }
	q, err := admin.AwaitDuring(ctx, c, adminTimeout, build)
	if err != nil {
		return nil, err
	}
	return adminapi.Released{Released: q.Released}, nil
}

func setReplicationFactor(c *admin.Client, q *http.Request) (any, error) {
	text := q.URL.Query().Get("to")
	factor, err := strconv.ParseInt(text, 10, 16)
	if err != nil {
		return nil, msg.Errorf(kerr.InvalidReplicationFactor, "invalid parameter to: got %.40q, want a replication factor", text)
	}
	topic := q.PathValue("topic")
	build := func() *msg.SetReplicationFactor {
		return &msg.SetReplicationFactor{Topic: topic, Factor: int16(factor)}
	}
	set, err := admin.AwaitFor(c, clientOf(q), adminTimeout, build)
	if err != nil {
		return nil, err
	}
	return adminapi.FactorSet{Warning: set.Warning}, nil
}
