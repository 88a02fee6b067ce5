package console

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/ops/anygroup"
	"github.com/troupe/troupe/gateway/ops/explain"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// TopicGroups is the response to GET topics/{topic}/groups.
type TopicGroups struct {
	Groups []TopicGroup `json:"groups"`
	// Silent is the number of coordinators that did not respond, whose groups are missing.
	Silent int `json:"silent,omitempty"`
}

// TopicGroup is a consumer group that reads a topic.
type TopicGroup struct {
	Group string `json:"group"`
	State string `json:"state"`
	// Share is set for a share group, whose start offsets take the place of committed ones.
	Share bool `json:"share,omitempty"`
	// Members counts the members that have partitions of the topic. It is -1 if that is not known.
	Members int `json:"members"`
	// Lag is the sum over the partitions, -1 if one of them is not known.
	Lag int64 `json:"lag"`
	// Partitions are those with a committed offset. Uncommitted counts the others, and is -1 if the offsets are not known.
	Partitions  []GroupPosition `json:"partitions"`
	Uncommitted int             `json:"uncommitted_partitions"`
}

// GroupPosition is how far a group has read a partition. End and Lag are -1 if they are not known.
type GroupPosition struct {
	Partition int32 `json:"partition"`
	Committed int64 `json:"committed"`
	End       int64 `json:"end"`
	Lag       int64 `json:"lag"`
}

// listTopicGroups responds with the groups that have committed offsets in a topic, or have members that read it.
func listTopicGroups(q *request) (any, error) {
	topic := q.PathValue("topic")
	if err := q.require(rights.SeeOffsets, topic); err != nil {
		return nil, err
	}
	if err := q.reserveForTopics(topic); err != nil {
		return nil, err
	}
	if err := q.reserveForGroups(0); err != nil {
		return nil, err
	}
	listed, silent := explain.Groups(q.console.o.Admin(), q.console.o.Authority, q.client)
	if err := q.reserveForGroups(len(listed)); err != nil {
		return nil, err
	}
	listed = slices.DeleteFunc(listed, func(g msg.ListedGroup) bool { return !slices.Contains(g.Topics, topic) })
	response := TopicGroups{Groups: []TopicGroup{}, Silent: silent}
	t, exists := q.console.o.Admin().Image().Topic(topic)
	if len(listed) == 0 || !exists {
		return response, nil
	}
	cl, err := q.kafka()
	if err != nil {
		return nil, err
	}
	admin := kadm.NewClient(cl)
	ctx, cancel := context.WithTimeout(q.Context(), changeTimeout)
	defer cancel()
	var names []string
	for _, g := range listed {
		names = append(names, g.ID)
	}
	committed, members := admin.FetchManyOffsets(ctx, names...), readersOf(ctx, cl, topic, listed)
	starts, _ := admin.ListStartOffsets(ctx, topic) // the lag of partitions that are missing is not known
	ends, _ := admin.ListEndOffsets(ctx, topic)
	logs := overview.NewTopicLogs(topic, len(t.Partitions), starts, ends)
	shares := shareOffsetsOf(ctx, admin, listed)
	for _, g := range listed {
		one := TopicGroup{Group: g.ID, State: g.State, Members: members[g.ID], Lag: -1, Partitions: []GroupPosition{}, Uncommitted: -1}
		if starts, isShare := shares[g.ID]; isShare {
			if one.Share = true; starts.Err == nil {
				one.measureShares(logs, starts.Offsets[topic])
			}
		} else if offsets, found := committed[g.ID]; found && offsets.Err == nil && offsets.Fetched.Error() == nil {
			one.measure(logs, offsets.Fetched[topic])
		}
		response.Groups = append(response.Groups, one)
	}
	return response, nil
}

// measure sets the lag. It lists only partitions with an offset, since thousands of groups may each have one in a large topic.
func (g *TopicGroup) measure(logs overview.TopicLogs, committed map[int32]kadm.OffsetResponse) {
	for _, n := range slices.Sorted(maps.Keys(committed)) {
		if at := committed[n].At; at >= 0 && int(n) < len(logs.Ends) {
			g.Partitions = append(g.Partitions, GroupPosition{n, at, logs.Ends[n], logs.PartitionLag(n, at)})
		}
	}
	g.Lag, g.Uncommitted = logs.Lag(committed), len(logs.Ends)-len(g.Partitions)
}

// readersOf returns how many members of each group have partitions of a topic, or -1 if the group can't be described.
func readersOf(ctx context.Context, cl *kgo.Client, topic string, listed []msg.ListedGroup) map[string]int {
	all, names := map[string]int{}, map[string][]string{}
	for _, g := range listed {
		if g.Members != 0 {
			all[g.ID], names[g.Type] = -1, append(names[g.Type], g.ID)
		}
	}
	for kind, names := range names {
		for name, g := range anygroup.Describe(ctx, cl, names, kind) {
			if g.Err != nil {
				continue
			}
			all[name] = 0
			for _, m := range g.Members {
				if len(m.Partitions()[topic]) > 0 {
					all[name]++
				}
			}
		}
	}
	return all
}
