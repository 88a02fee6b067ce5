package group

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/anygroup"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// concurrentGroups bounds the requests in flight where each group needs its own.
const concurrentGroups = 16

// Views has a view or an error for each of some groups.
type Views struct {
	Views  map[string]*View
	Failed map[string]error
	// unmeasured is set if the views lack the end offsets of some leaders.
	unmeasured error
}

// Describe is DescribeAll for one group. If only some leaders fail to respond, it returns both the group and an error.
func Describe(ctx context.Context, cl *kgo.Client, name string) (*View, error) {
	all := DescribeAll(ctx, cl, []string{name})
	if v := all.Views[name]; v != nil {
		return v, all.unmeasured
	}
	return nil, all.Failed[name]
}

// DescribeAll collects the members, committed offsets and lags of groups. Each step sends one request to each node, all at once.
func DescribeAll(ctx context.Context, cl *kgo.Client, names []string) Views {
	all := Views{Views: map[string]*View{}, Failed: map[string]error{}}
	var consumers, shares []string
	for name, g := range describeAllowed(ctx, cl, slices.Compact(slices.Sorted(slices.Values(names)))) {
		v, err := viewMembers(g)
		switch {
		case err != nil:
			all.Failed[name] = err
		case v.Type == overview.ShareType:
			all.Views[name], shares = v, append(shares, name)
		default:
			all.Views[name], consumers = v, append(consumers, name)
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
		all.Views[name].addPartitions(committed[name].Fetched)
		all.failIf(noLosses[name], name, "the losses")
		all.failIf(committed[name].Err, name, "the committed offsets")
	}
	for _, name := range shares {
		all.Views[name].addShares(starts[name].Offsets)
		all.failIf(starts[name].Err, name, "the start offsets")
	}
	all.measure(ctx, admin, losses)
	return all
}

// describeAllowed is anygroup.Describe in which a group that is denied does not fail the others.
func describeAllowed(ctx context.Context, cl *kgo.Client, names []string) map[string]*anygroup.Group {
	all := anygroup.Describe(ctx, cl, names)
	denied := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return !all[name].RequestFailed || !cli.LacksRight(all[name].Err)
	})
	if len(denied) > 1 {
		for half := range slices.Chunk(denied, (len(denied)+1)/2) {
			maps.Copy(all, describeAllowed(ctx, cl, half))
		}
	}
	return all
}

func (all *Views) failIf(err error, group, requested string) {
	if err != nil {
		delete(all.Views, group)
		all.Failed[group] = fmt.Errorf("requesting %s of group %s: %w", requested, group, err)
	}
}

// measure adds the end offsets, lags and losses.
func (all *Views) measure(ctx context.Context, admin *kadm.Client, losses map[string]map[string]map[int32]msg.Loss) {
	var topics []string
	for _, v := range all.Views {
		topics = append(topics, v.Topics()...)
	}
	topics = slices.Compact(slices.Sorted(slices.Values(topics)))
	ranges, err := listLogRanges(ctx, admin, topics)
	if cli.LacksRight(err) { // a member may read topics that the user may not describe
		var visible kadm.TopicDetails
		if visible, err = admin.ListTopicsWithInternal(ctx); err == nil {
			ranges, err = listLogRanges(ctx, admin, slices.DeleteFunc(topics, func(topic string) bool { return !visible.Has(topic) }))
		}
	}
	all.unmeasured = err
	for name, v := range all.Views {
		switch {
		case v.Type == overview.ShareType:
			for i, p := range v.Partitions {
				v.Partitions[i].End = overview.OffsetIn(ranges.ends, p.Topic, p.Partition)
			}
		case err != nil && !cli.OfParts(err):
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
func (all *Views) failover() error {
	for _, err := range all.Failed {
		if cli.IsFailover(err) {
			return err
		}
	}
	return all.unmeasured
}
