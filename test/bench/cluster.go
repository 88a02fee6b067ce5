package main

import (
	"context"

	"github.com/troupe/troupe/test/bench/trio"
)

// prepareClusters is like prepare, for contenders of three nodes.
func prepareClusters(ctx context.Context, beside bool, dir string) (all []*contender, err error) {
	for _, start := range []func(context.Context, string, ...string) (*trio.Cluster, error){trio.StartTroupe, trio.StartKafka} {
		c, err := start(ctx, dir)
		all = append(all, contenderOf(c))
		if err == nil {
			err = c.AwaitNodes(ctx)
		}
		if err != nil {
			return all, err
		}
		if !beside {
			break
		}
	}
	return all, nil
}

// contenderOf also accepts a cluster that failed to start, so that its processes can be killed.
func contenderOf(cluster *trio.Cluster) *contender {
	c := &contender{name: cluster.Name, nodes: cluster.Processes, metrics: cluster.HTTP}
	if len(cluster.Kafka) > 0 {
		c.bootstrap = cluster.Kafka[0]
	}
	return c
}
