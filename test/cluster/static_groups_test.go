package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// Twenty static members restart one after the other, in both group protocols. The group keeps its generation, and each
// member its partitions.
func TestRollingRestartOfStaticMembersCausesNoRebalance(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Nodes(3), Set("offsets.topic.num.partitions", "4"), Set("group.initial.rebalance.delay.ms", "1000"))
	for name, protocol := range map[string][]kgo.Opt{
		"classic":  {kgo.Balancers(kgo.CooperativeStickyBalancer()), kgo.SessionTimeout(20 * time.Second)},
		"consumer": {kgo.ServerSideBalancer()},
	} {
		t.Run(name, func(t *testing.T) { rollStatics(t, c, name, protocol) })
	}
}

func rollStatics(t *testing.T, c *Cluster, name string, protocol []kgo.Opt) {
	const members, partitions = 20, 40
	ctx := t.Context()
	cl, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	adm := kadm.NewClient(cl)
	topic, group := "work-"+name, "crew-"+name
	if _, err := franz.CreateTopic(ctx, cl, partitions, 3, nil, topic); err != nil {
		t.Fatal(err)
	}
	start := func(i int) *kgo.Client {
		m, err := franz.NewClient(append([]kgo.Opt{kgo.SeedBrokers(c.Bootstrap()...), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic),
			kgo.InstanceID(fmt.Sprint("crew-", i)), kgo.DisableAutoCommit(), kgo.FetchMaxWait(time.Second)}, protocol...)...)
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			for m.PollFetches(ctx).Err0() == nil {
			}
		}()
		t.Cleanup(m.Close)
		return m
	}
	crew := make([]*kgo.Client, members)
	for i := range crew {
		crew[i] = start(i)
	}
	var before map[string][]int32
	var epoch int32
	poll.Until(t, "the group to settle", func() bool {
		before, epoch = shared(ctx, adm, name, group)
		// Between the two rounds of a cooperative rebalance, the group is stable and some partitions have no owner.
		return len(before) == members && len(slices.Concat(slices.Collect(maps.Values(before))...)) == partitions
	})
	generation := int32(0)
	for _, m := range crew { // only the group's leader is sure to know the last one
		generation = max(generation, generationOf(t, name, m))
	}
	for i := range crew {
		crew[i].Close()
		crew[i] = start(i)
		poll.Until(t, fmt.Sprintf("member %d to be back with what it had", i), func() bool {
			shares, _ := shared(ctx, adm, name, group)
			return slices.Equal(shares[fmt.Sprint("crew-", i)], before[fmt.Sprint("crew-", i)])
		})
	}
	var after map[string][]int32
	var now int32
	poll.Until(t, "the group to be described", func() bool {
		after, now = shared(ctx, adm, name, group)
		return now >= 0
	})
	if now := generationOf(t, name, crew[members-1]); now != generation {
		t.Errorf("the group was in generation %d, and is in %d", generation, now)
	}
	if now != epoch || fmt.Sprint(after) != fmt.Sprint(before) {
		t.Errorf("the group was in epoch %d, and after a rolling restart is in %d; it had %v, and has %v", epoch, now, before, after)
	}
}

// generationOf returns the generation of a classic group, as a member learns it when it joins. In the consumer protocol
// it returns 0, because the group's description has its epoch.
func generationOf(t *testing.T, protocol string, m *kgo.Client) (generation int32) {
	t.Helper()
	if protocol == "consumer" {
		return 0
	}
	poll.Until(t, "a member to know its generation", func() bool {
		_, generation = m.GroupMetadata()
		return generation > 0
	})
	return generation
}

// shared returns the assignment of each static member of a stable group, and the group's epoch in the consumer
// protocol.
func shared(ctx context.Context, adm *kadm.Client, protocol, group string) (map[string][]int32, int32) {
	shares := map[string][]int32{}
	if protocol == "consumer" {
		described, err := adm.DescribeConsumerGroups(ctx, group)
		if g := described[group]; err == nil && g.Err == nil && g.State == "Stable" {
			for _, m := range g.Members {
				if m.InstanceID != nil {
					shares[*m.InstanceID] = nil
					for _, topic := range m.Assignment.Sorted() {
						shares[*m.InstanceID] = append(shares[*m.InstanceID], topic.Partitions...)
					}
				}
			}
			return shares, g.Epoch
		}
		return shares, -1
	}
	described, err := adm.DescribeGroups(ctx, group)
	if g := described[group]; err == nil && g.Err == nil && g.State == "Stable" {
		for _, m := range g.Members {
			if a, ok := m.Assigned.AsConsumer(); ok && m.InstanceID != nil {
				shares[*m.InstanceID] = nil
				for _, topic := range a.Topics {
					shares[*m.InstanceID] = append(shares[*m.InstanceID], topic.Partitions...)
				}
			}
		}
		return shares, 0
	}
	return shares, -1
}
