package anygroup

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Thread is a member of a streams group. Tasks are named as in Kafka Streams, SUBTOPOLOGY_PARTITION.
type Thread struct {
	Process  string   `json:"process"`
	Endpoint string   `json:"endpoint,omitempty"`
	Active   []string `json:"active_tasks"`
	Standby  []string `json:"standby_tasks"`
}

// describeStreams does what kadm can't. It sends two requests for each coordinator, and does not follow one that moves.
func describeStreams(ctx context.Context, cl *kgo.Client, names []string) map[string]*Group {
	all, byNode := map[string]*Group{}, map[int32][]string{}
	coordinators := kadm.NewClient(cl).FindGroupCoordinators(ctx, names...)
	for _, name := range names {
		g := &Group{}
		at, found := coordinators[name]
		g.Coordinator.NodeID, g.Err = at.NodeID, cmp.Or(at.Err, error(kerr.CoordinatorNotAvailable))
		all[name] = g
		if found && at.Err == nil {
			byNode[at.NodeID] = append(byNode[at.NodeID], name)
		}
	}
	for node, names := range byNode {
		if err := describeAt(ctx, cl.Broker(int(node)), names, all); err != nil {
			for _, name := range names {
				all[name].Err = err
			}
		}
	}
	return all
}

// describeAt fills in the groups of one coordinator.
func describeAt(ctx context.Context, node *kgo.Broker, names []string, all map[string]*Group) error {
	described, err := (&kmsg.StreamsGroupDescribeRequest{Groups: names}).RequestWith(ctx, node)
	if err != nil {
		if lacksAPI(ctx, node) {
			return kerr.GroupIDNotFound
		}
		return err
	}
	var topics []string
	for _, d := range described.Groups {
		topics = append(topics, topicsOf(d.Topology)...)
	}
	sizes, err := partitionCounts(ctx, node, topics)
	if err != nil {
		return err
	}
	for _, d := range described.Groups {
		if g := all[d.Group]; g != nil {
			g.fill(&d, sizes)
		}
	}
	return nil
}

func lacksAPI(ctx context.Context, node *kgo.Broker) bool {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "troupe", "1"
	resp, err := req.RequestWith(ctx, node)
	return err == nil && !slices.ContainsFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
		return k.ApiKey == int16(kmsg.StreamsGroupDescribe)
	})
}

func inputsOf(s *kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology) []string {
	all := slices.Clone(s.SourceTopics)
	for _, t := range s.RepartitionSourceTopics {
		all = append(all, t.Topic)
	}
	return all
}

func topicsOf(t *kmsg.StreamsGroupDescribeResponseGroupTopology) (all []string) {
	if t == nil {
		return nil
	}
	for _, s := range t.Subtopologies {
		all = append(all, inputsOf(&s)...)
		for _, changelog := range s.StateChangelogTopics {
			all = append(all, changelog.Topic)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func partitionCounts(ctx context.Context, node *kgo.Broker, topics []string) (map[string]int, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	req := kmsg.NewPtrMetadataRequest()
	for _, name := range slices.Compact(slices.Sorted(slices.Values(topics))) {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := req.RequestWith(ctx, node)
	if err != nil {
		return nil, err
	}
	sizes := map[string]int{}
	for _, t := range resp.Topics {
		if t.Topic != nil {
			sizes[*t.Topic] = len(t.Partitions)
		}
	}
	return sizes, nil
}

func (g *Group) fill(d *kmsg.StreamsGroupDescribeResponseGroup, sizes map[string]int) {
	g.Err, g.State, g.Assignor = unsupportedAsNotFound(kerr.ErrorForCode(d.ErrorCode)), d.State, orEmpty(d.AssignorName)
	if g.Err != nil || d.Topology == nil {
		return
	}
	g.Missing = slices.DeleteFunc(topicsOf(d.Topology), func(name string) bool { return sizes[name] > 0 })
	inputs := map[string][]string{}
	for _, s := range d.Topology.Subtopologies {
		inputs[s.SubtopologyID] = inputsOf(&s)
	}
	for _, m := range d.Members {
		var assigned kadm.TopicsSet
		for _, tasks := range m.Assignment.ActiveTasks {
			for _, topic := range inputs[tasks.SubtopologyID] {
				for _, p := range tasks.Partitions {
					if int(p) < sizes[topic] {
						assigned.Add(topic, p)
					}
				}
			}
		}
		thread := &Thread{Process: m.ProcessID, Active: taskNames(m.Assignment.ActiveTasks), Standby: taskNames(m.Assignment.StandbyTasks)}
		if e := m.UserEndpoint; e != nil {
			thread.Endpoint = fmt.Sprint(e.Host, ":", e.Port)
		}
		g.Members = append(g.Members, Member{ID: m.MemberID, Instance: orEmpty(m.InstanceID), Client: m.ClientID, Host: m.ClientHost,
			Assigned: assigned.Sorted(), Thread: thread})
	}
}

func taskNames(all []kmsg.TaskIDs) []string {
	names := []string{}
	for _, tasks := range all {
		for _, p := range tasks.Partitions {
			names = append(names, fmt.Sprint(tasks.SubtopologyID, "_", p))
		}
	}
	return names
}
