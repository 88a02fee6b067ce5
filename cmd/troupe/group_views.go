package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/anygroup"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// concurrentGroups bounds the requests in flight where each group needs its own.
const concurrentGroups = 16

// groupViews has a view or an error for each of some groups.
type groupViews struct {
	views  map[string]*groupView
	failed map[string]error
	// unmeasured is set if the views lack the end offsets of some leaders.
	unmeasured error
}

// viewGroup is viewGroups for one group. If only some leaders fail to respond, it returns both the group and an error.
func viewGroup(ctx context.Context, cl *kgo.Client, name string) (*groupView, error) {
	all := viewGroups(ctx, cl, []string{name})
	if v := all.views[name]; v != nil {
		return v, all.unmeasured
	}
	return nil, all.failed[name]
}

// viewGroups collects the members, committed offsets and lags of groups. Each step sends one request to each node, all at once.
func viewGroups(ctx context.Context, cl *kgo.Client, names []string) groupViews {
	all := groupViews{views: map[string]*groupView{}, failed: map[string]error{}}
	var consumers, shares []string
	for name, g := range describeAllowed(ctx, cl, slices.Compact(slices.Sorted(slices.Values(names)))) {
		v, err := viewMembers(g)
		switch {
		case err != nil:
			all.failed[name] = err
		case v.Type == overview.ShareType:
			all.views[name], shares = v, append(shares, name)
		default:
			all.views[name], consumers = v, append(consumers, name)
		}
	}
	admin := kadm.NewClient(cl)
	var committed kadm.FetchOffsetsResponses
	var starts kadm.DescribedShareGroupsOffsets
	var requests sync.WaitGroup
	requests.Go(func() { committed = admin.FetchManyOffsets(ctx, consumers...) })
	requests.Go(func() { starts = overview.ShareOffsets(ctx, admin, shares...) })
	losses, noLosses := kafkaclient.LossesOfGroups(ctx, cl, consumers...)
	requests.Wait()
	for _, name := range consumers {
		all.views[name].addPartitions(committed[name].Fetched)
		all.failIf(noLosses[name], name, "the losses")
		all.failIf(committed[name].Err, name, "the committed offsets")
	}
	for _, name := range shares {
		all.views[name].addShares(starts[name].Offsets)
		all.failIf(starts[name].Err, name, "the start offsets")
	}
	all.measure(ctx, admin, losses)
	return all
}

// describeAllowed is anygroup.Describe in which a group that is denied does not fail the others.
func describeAllowed(ctx context.Context, cl *kgo.Client, names []string) map[string]*anygroup.Group {
	all := anygroup.Describe(ctx, cl, names)
	denied := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return !all[name].RequestFailed || !lacksRight(all[name].Err)
	})
	if len(denied) > 1 {
		for half := range slices.Chunk(denied, (len(denied)+1)/2) {
			maps.Copy(all, describeAllowed(ctx, cl, half))
		}
	}
	return all
}

func (all *groupViews) failIf(err error, group, requested string) {
	if err != nil {
		delete(all.views, group)
		all.failed[group] = fmt.Errorf("requesting %s of group %s: %w", requested, group, err)
	}
}

// measure adds the end offsets, lags and losses.
func (all *groupViews) measure(ctx context.Context, admin *kadm.Client, losses map[string]map[string]map[int32]msg.Loss) {
	var topics []string
	for _, v := range all.views {
		topics = append(topics, v.topics()...)
	}
	topics = slices.Compact(slices.Sorted(slices.Values(topics)))
	ranges, err := listLogRanges(ctx, admin, topics)
	if lacksRight(err) { // a member may read topics that the user may not describe
		var visible kadm.TopicDetails
		if visible, err = admin.ListTopicsWithInternal(ctx); err == nil {
			ranges, err = listLogRanges(ctx, admin, slices.DeleteFunc(topics, func(topic string) bool { return !visible.Has(topic) }))
		}
	}
	all.unmeasured = err
	for name, v := range all.views {
		switch {
		case v.Type == overview.ShareType:
			for i, p := range v.Partitions {
				v.Partitions[i].End = overview.OffsetIn(ranges.ends, p.Topic, p.Partition)
			}
		case err != nil && !ofParts(err):
			all.failIf(err, name, "the start and end offsets of the topics")
		default:
			v.measure(ranges)
			for i, p := range v.Partitions {
				v.Partitions[i].Lost = losses[name][p.Topic][p.Partition].Total(p.Committed,
					overview.OffsetIn(ranges.starts, p.Topic, p.Partition))
			}
		}
	}
}

// failover returns an error that a later attempt may not have, or nil.
func (all *groupViews) failover() error {
	for _, err := range all.failed {
		if isFailover(err) {
			return err
		}
	}
	return all.unmeasured
}
