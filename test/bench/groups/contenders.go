package main

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/bench/trio"
	"github.com/troupe/troupe/test/internal/franz"
)

// session is the session timeout and heartbeat the heartbeat interval of members, in both protocols.
const session, heartbeat = 6 * time.Second, 2 * time.Second

// settings are broker configs for the nodes of both contenders. In the new protocol the broker sets the timeouts.
var settings = []string{
	fmt.Sprint("group.consumer.min.session.timeout.ms=", session.Milliseconds()),
	fmt.Sprint("group.consumer.session.timeout.ms=", session.Milliseconds()),
	fmt.Sprint("group.consumer.min.heartbeat.interval.ms=", heartbeat.Milliseconds()),
	fmt.Sprint("group.consumer.heartbeat.interval.ms=", heartbeat.Milliseconds()),
}

type option = kgo.Opt

// These are the options of a franz-go member for the two protocols.
var (
	cooperative = []option{kgo.Balancers(kgo.CooperativeStickyBalancer())}
	serverSide  = []option{kgo.Balancers(kgo.StickyBalancer()), kgo.ServerSideBalancer()} // the uniform assignor
)

// start starts the contenders. It returns those that run also with an error.
func start(ctx context.Context, beside bool, dir string) (all []*trio.Cluster, err error) {
	c, err := trio.StartTroupe(ctx, dir, settings...)
	all = append(all, c)
	if err != nil {
		return all, err
	}
	if beside {
		c, err := trio.StartKafka(ctx, dir, settings...)
		all = append(all, c)
		if err != nil {
			return all, err
		}
	}
	for _, c := range all {
		if err := c.AwaitNodes(ctx); err != nil {
			return all, err
		}
	}
	return all, nil
}

func client(c *trio.Cluster, opts ...option) (*kgo.Client, error) {
	return kgo.NewClient(append([]option{kgo.SeedBrokers(c.Kafka...), kgo.MetadataMinAge(100 * time.Millisecond)}, opts...)...)
}

// create creates a topic with three replicas.
func create(ctx context.Context, c *trio.Cluster, topic string, partitions int) error {
	cl, err := client(c)
	if err != nil {
		return err
	}
	defer cl.Close()
	_, err = franz.CreateTopic(ctx, cl, int32(partitions), trio.Nodes, nil, topic)
	return err
}

// remove deletes a topic, so that its partitions cost nothing in later rounds.
func remove(ctx context.Context, c *trio.Cluster, topic string) error {
	cl, err := client(c)
	if err != nil {
		return err
	}
	defer cl.Close()
	_, err = kadm.NewClient(cl).DeleteTopic(ctx, topic)
	return err
}
