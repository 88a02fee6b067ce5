package group

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/anygroup"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// addLags sets the lag of each group to what group describe shows, with a number of requests that does not depend on that of the groups.
// A lag that is not known stays -1, and the error then says why, if a request failed.
func addLags(ctx context.Context, cl *kgo.Client, admin *kadm.Client, groups []listedGroup) error {
	var names []string
	for _, g := range groups {
		if g.Protocol != overview.ShareType {
			names = append(names, g.Group)
		}
	}
	committed := admin.FetchManyOffsets(ctx, names...)
	var errOffsets error
	for _, g := range committed {
		if g.Err != nil && !cli.LacksRight(g.Err) {
			errOffsets = g.Err
		}
	}
	// One group that the user may not describe would fail the description of all.
	readable := slices.DeleteFunc(slices.Clone(groups), func(g listedGroup) bool {
		offsets, ok := committed[g.Group]
		return !ok || offsets.Err != nil
	})
	views, errMembers := memberships(ctx, cl, readable)
	for name, v := range views {
		v.addPartitions(committed[name].Fetched)
	}
	logs, errRanges := listTopicLogs(ctx, admin, views)
	for i, g := range groups {
		if v := views[g.Group]; v != nil && len(v.Partitions) > 0 {
			groups[i].Lag = v.lagIn(logs, committed[g.Group].Fetched)
		}
	}
	return cmp.Or(errOffsets, errMembers, errRanges, addShareLags(ctx, admin, groups))
}

// lagIn returns the lag in all partitions of the group's topics, or -1. Unlike measure, it does not visit those without an offset.
func (v *View) lagIn(logs map[string]overview.TopicLogs, committed kadm.OffsetResponses) (total int64) {
	for _, topic := range v.Topics() {
		t, found := logs[topic]
		lag := t.Lag(committed[topic])
		if !found || lag < 0 {
			return -1
		}
		total += lag
	}
	return total
}

// memberships is membership for many groups. It leaves out those that could not be described.
func memberships(ctx context.Context, cl *kgo.Client, groups []listedGroup) (map[string]*View, error) {
	views := map[string]*View{}
	active := map[string][]string{} // by type
	for _, g := range groups {
		if g.State == "Empty" {
			views[g.Group] = &View{}
		} else {
			active[g.Type] = append(active[g.Type], g.Group)
		}
	}
	var err error
	for _, kind := range []string{anygroup.Classic, anygroup.Consumer, anygroup.Streams} {
		for name, g := range anygroup.Describe(ctx, cl, active[kind], kind) {
			if g.Err == nil {
				views[name] = newGroupView(g)
			} else if g.RequestFailed || cli.IsFailover(g.Err) {
				err = cmp.Or(err, g.Err)
			}
		}
	}
	return views, err
}

// listTopicLogs returns the logs of the topics of all views, as far as they exist and the user may describe them.
func listTopicLogs(ctx context.Context, admin *kadm.Client, views map[string]*View) (map[string]overview.TopicLogs, error) {
	if len(views) == 0 {
		return nil, nil
	}
	// One topic that the user may not describe would fail the requests for all.
	visible, err := admin.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, err
	}
	topics := map[string]bool{}
	for _, v := range views {
		for _, p := range v.Partitions {
			if visible.Has(p.Topic) {
				topics[p.Topic] = true
			}
		}
	}
	ranges, err := listLogRanges(ctx, admin, slices.Collect(maps.Keys(topics)))
	logs := map[string]overview.TopicLogs{}
	for topic := range topics {
		if n := len(ranges.topics[topic].Partitions); n > 0 {
			logs[topic] = overview.NewTopicLogs(topic, n, ranges.starts, ranges.ends)
		}
	}
	return logs, err
}

// logRanges has the start and end offsets of topics. These lack the partitions whose leaders have not responded, and topics has all.
type logRanges struct {
	topics       kadm.TopicDetails
	starts, ends kadm.ListedOffsets
}

// listLogRanges returns the ranges of topics. They may be incomplete if there is an error.
func listLogRanges(ctx context.Context, admin *kadm.Client, topics []string) (r logRanges, err error) {
	if len(topics) == 0 { // kadm would list all
		return r, nil
	}
	if r.topics, err = admin.ListTopicsWithInternal(ctx, topics...); err != nil {
		return r, err
	}
	var errStarts error
	var request sync.WaitGroup
	request.Go(func() { r.starts, errStarts = admin.ListStartOffsets(ctx, topics...) })
	r.ends, err = admin.ListEndOffsets(ctx, topics...)
	request.Wait()
	return r, cmp.Or(err, errStarts)
}
