package console

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/gateway/broker/rights"
)

// TopicGroup is a consumer group that reads a topic.
type TopicGroup struct {
	Group string `json:"group"`
	State string `json:"state"`
	// Members counts the members that have partitions of the topic.
	Members int `json:"members"`
	// Lag is the sum over the partitions, -1 if one of them is not known.
	Lag int64 `json:"lag"`
	// Partitions are those with a committed offset.
	Partitions []GroupPosition `json:"partitions"`
}

// GroupPosition is how far a group has read a partition.
type GroupPosition struct {
	Partition int32 `json:"partition"`
	Committed int64 `json:"committed"`
	End       int64 `json:"end"`
	Lag       int64 `json:"lag"`
}

// listTopicGroups answers with the groups that have committed offsets in a topic, or have members that read it.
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
	admin, err := q.admin()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(q.Context(), changeTimeout)
	defer cancel()
	listed, err := admin.ListGroups(ctx)
	if err != nil && len(listed) == 0 {
		return nil, adminErr("listing the groups", err, "")
	}
	if err := q.reserveForGroups(len(listed)); err != nil {
		return nil, err
	}
	list := []TopicGroup{}
	if len(listed) == 0 {
		return list, nil
	}
	starts, err := admin.ListStartOffsets(ctx, topic)
	if partial := new(kadm.ShardErrors); err != nil && !errors.As(err, &partial) {
		return nil, adminErr("reading the offsets of "+topic, err, "")
	}
	ends, _ := admin.ListEndOffsets(ctx, topic) // the lag of partitions that are missing is not known
	committed := admin.FetchManyOffsets(ctx, listed.Groups()...)
	members := readersOf(ctx, admin, topic, listed)
	for _, g := range listed.Sorted() {
		one := TopicGroup{Group: g.Group, State: g.State, Members: members[g.Group], Partitions: []GroupPosition{}}
		offsets := kadm.OffsetResponses{topic: committed[g.Group].Fetched[topic]}
		for _, o := range offsets.Sorted() {
			if o.Err != nil || o.At < 0 {
				continue
			}
			at := GroupPosition{Partition: o.Partition, Committed: o.At, End: -1, Lag: -1}
			start, _ := starts.Lookup(topic, o.Partition)
			if end, ok := ends.Lookup(topic, o.Partition); ok && end.Err == nil {
				at.End, at.Lag = end.Offset, max(0, end.Offset-max(o.At, start.Offset))
			}
			if one.Partitions = append(one.Partitions, at); at.Lag < 0 || one.Lag < 0 {
				one.Lag = -1
			} else {
				one.Lag += at.Lag
			}
		}
		if len(one.Partitions) > 0 || one.Members > 0 {
			list = append(list, one)
		}
	}
	return list, nil
}

// readersOf returns how many members of each group have partitions of a topic. Groups that can't be described are left out.
func readersOf(ctx context.Context, admin *kadm.Client, topic string, listed kadm.ListedGroups) map[string]int {
	all := map[string]int{}
	classic, _ := admin.DescribeGroups(ctx, listed.Groups()...)
	var others []string
	for name := range listed {
		g := classic[name]
		for _, m := range g.Members {
			if a, ok := m.Assigned.AsConsumer(); ok {
				for _, t := range a.Topics {
					if t.Topic == topic && len(t.Partitions) > 0 {
						all[name]++
					}
				}
			}
		}
		if g.Err != nil || len(g.Members) == 0 && listed[name].State != g.State {
			others = append(others, name) // it uses the newer protocol of consumer groups
		}
	}
	if len(others) == 0 {
		return all
	}
	newer, _ := admin.DescribeConsumerGroups(ctx, others...)
	for name, g := range newer {
		for _, m := range g.Members {
			if len(m.Assignment[topic]) > 0 {
				all[name]++
			}
		}
	}
	return all
}
