package console

import (
	"errors"
	"maps"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/ops/explain"
	"github.com/troupe/troupe/gateway/ops/streamsgroup"
)

var groupRoutes = []route{
	{"GET attention", showAttention},
	{"GET groups", listGroups},
	{"GET groups/{group}", showGroup},
	{"GET groups/{group}/why", explainGroup},
	{"DELETE groups/{group}", deleteGroup},
	{"GET groups/{group}/offsets", previewOffsets},
	{"POST groups/{group}/offsets", commitOffsets},
	{"POST groups/{group}/redrive", sendDeadLettersBack},
}

// Groups is the response to GET groups.
type Groups struct {
	Groups []ListedGroup `json:"groups"`
	// Silent is the number of coordinators that did not respond, whose groups are missing.
	Silent int `json:"silent,omitempty"`
}

// ListedGroup is a group in a list. Members and Lag are -1 if they are not known, or not shown to the client.
type ListedGroup struct {
	Name    string   `json:"name"`
	Type    string   `json:"type"`
	Kind    string   `json:"kind"`
	State   string   `json:"state"`
	Members int      `json:"members"`
	Topics  []string `json:"topics"`
	Lag     int64    `json:"lag"`
}

func listGroups(q *request) (any, error) {
	if err := q.reserveForGroups(0); err != nil {
		return nil, err
	}
	all, silent := explain.Groups(q.console.o.Admin(), q.console.o.Authority, q.client)
	if err := q.reserveForGroups(len(all)); err != nil {
		return nil, err
	}
	answer := Groups{Groups: []ListedGroup{}, Silent: silent}
	for _, g := range all {
		answer.Groups = append(answer.Groups,
			ListedGroup{g.ID, g.Type, g.ProtocolType, g.State, g.Members, append([]string{}, g.Topics...), g.Lag})
	}
	return answer, nil
}

// showAttention responds with the groups and transactions that the landing page warns of.
func showAttention(q *request) (any, error) {
	if err := q.reserveForGroups(0); err != nil {
		return nil, err
	}
	return explain.FindAttention(q.console.o.Admin(), q.console.o.Authority, q.client, func(groups, bytes int) error {
		if err := q.reserveForGroups(groups); err != nil {
			return err
		}
		return guard.Reserve(q.Context(), bytes)
	})
}

// Group is the response to GET groups/{group}.
type Group struct {
	Name string `json:"name"`
	// Type is the protocol: classic, consumer, streams or share. Assignor is the strategy by which partitions are assigned.
	Type        string   `json:"type"`
	State       string   `json:"state"`
	Assignor    string   `json:"assignor"`
	Coordinator int32    `json:"coordinator"`
	Members     []Member `json:"members"`
	// MembersHidden means that the client may not describe all topics of a group with the consumer protocol, so it sees no members.
	MembersHidden bool `json:"members_hidden,omitempty"`
	// MissingTopics are those of a streams group's topology that don't exist.
	MissingTopics []string `json:"missing_topics,omitempty"`
}

// Member is a member of a group.
type Member struct {
	ID       string  `json:"id"`
	Instance string  `json:"instance,omitempty"`
	Client   string  `json:"client"`
	Host     string  `json:"host"`
	Assigned []Share `json:"assigned"`
	// Thread is set in a streams group.
	Thread *streamsgroup.Thread `json:"thread,omitempty"`
}

// Share are partitions of a topic.
type Share struct {
	Topic      string  `json:"topic"`
	Partitions []int32 `json:"partitions"`
}

func showGroup(q *request) (any, error) {
	admin, err := q.admin()
	if err != nil {
		return nil, err
	}
	g, err := describeGroup(q, admin, q.PathValue("group"))
	if err != nil {
		return nil, err
	}
	for i := range g.Members { // in the classic protocol, assignments are opaque to the node that has responded
		g.Members[i].Assigned = slices.DeleteFunc(g.Members[i].Assigned, func(s Share) bool {
			return !q.call.Shows(rights.ListedTopic, s.Topic)
		})
	}
	return g, nil
}

// describeGroup finds a group of any type.
func describeGroup(q *request, admin *kadm.Client, name string) (*Group, error) {
	classic, err := admin.DescribeGroups(q.Context(), name)
	if err != nil {
		return nil, err
	}
	g := classic[name]
	if g.Err == nil && g.State != "Dead" {
		return classicGroup(&g), nil
	}
	if g.Err != nil && !errors.Is(g.Err, kerr.GroupIDNotFound) {
		return nil, adminErr("describing group "+name, g.Err, "")
	}
	consumers, err := admin.DescribeConsumerGroups(q.Context(), name)
	if err != nil {
		return nil, err
	}
	c := consumers[name]
	if errors.Is(c.Err, kerr.GroupIDNotFound) {
		return describeStreamsGroup(q, admin, name)
	}
	if errors.Is(c.Err, kerr.TopicAuthorizationFailed) {
		rest := consumerGroup(&c)
		rest.MembersHidden = true
		return rest, nil
	}
	if c.Err != nil {
		return nil, adminErr("describing group "+name, c.Err, "")
	}
	return consumerGroup(&c), nil
}

// describeStreamsGroup continues describeGroup for a group that is neither a classic nor a consumer group.
func describeStreamsGroup(q *request, admin *kadm.Client, name string) (*Group, error) {
	cl, err := q.kafka()
	if err != nil {
		return nil, err
	}
	g := streamsgroup.Describe(q.Context(), cl, name)[name]
	v := consumerGroup(&g.DescribedConsumerGroup)
	v.Type, v.MissingTopics, v.MembersHidden = streamsgroup.Type, g.Missing, errors.Is(g.Err, kerr.TopicAuthorizationFailed)
	if errors.Is(g.Err, kerr.GroupIDNotFound) {
		return describeShareGroup(q, admin, name)
	} else if g.Err != nil && !v.MembersHidden {
		return nil, adminErr("describing group "+name, g.Err, "")
	}
	for i := range v.Members {
		v.Members[i].Thread = &g.Threads[i]
	}
	return v, nil
}

func classicGroup(g *kadm.DescribedGroup) *Group {
	v := &Group{Name: g.Group, Type: "classic", State: g.State, Assignor: g.Protocol, Coordinator: g.Coordinator.NodeID,
		Members: []Member{}}
	for _, m := range g.Members {
		one := Member{ID: m.MemberID, Instance: text(m.InstanceID), Client: m.ClientID, Host: m.ClientHost, Assigned: []Share{}}
		if a, ok := m.Assigned.AsConsumer(); ok {
			for _, t := range a.Topics {
				one.Assigned = append(one.Assigned, Share{t.Topic, slices.Sorted(slices.Values(t.Partitions))})
			}
		}
		v.Members = append(v.Members, one)
	}
	return v
}

func consumerGroup(g *kadm.DescribedConsumerGroup) *Group {
	v := &Group{Name: g.Group, Type: "consumer", State: g.State, Assignor: g.AssignorName, Coordinator: g.Coordinator.NodeID,
		Members: []Member{}}
	for _, m := range g.Members {
		one := Member{ID: m.MemberID, Instance: text(m.InstanceID), Client: m.ClientID, Host: m.ClientHost, Assigned: []Share{}}
		for _, topic := range slices.Sorted(maps.Keys(m.Assignment)) {
			one.Assigned = append(one.Assigned, Share{topic, slices.Sorted(maps.Keys(m.Assignment[topic]))})
		}
		v.Members = append(v.Members, one)
	}
	return v
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// GroupStory is the response to GET groups/{group}/why.
type GroupStory struct {
	*explain.GroupStory
	Events []GroupEvent `json:"events"`
}

// GroupEvent is an event with the sentence that describes it.
type GroupEvent struct {
	msg.GroupEvent
	Text string `json:"text"`
}

func explainGroup(q *request) (any, error) {
	o, name := q.console.o, q.PathValue("group")
	if !rights.DescribeGroup.Allows(o.Authority, q.client, name) {
		return nil, msg.Errorf(rights.DescribeGroup.Code(), "permission denied: this request needs DESCRIBE on the group %s", name)
	}
	story, err := explain.VisibleGroup(o.Admin(), o.Authority, q.client, name)
	if err != nil {
		return nil, err
	}
	answer := GroupStory{GroupStory: story, Events: []GroupEvent{}}
	for _, e := range story.Events {
		answer.Events = append(answer.Events, GroupEvent{e, explain.Event(e)})
	}
	return answer, nil
}

func deleteGroup(q *request) (any, error) {
	admin, err := q.admin()
	if err != nil {
		return nil, err
	}
	name := q.PathValue("group")
	answer, err := admin.DeleteGroup(q.Context(), name)
	if err == nil {
		err = answer.Err
	}
	if errors.Is(err, kerr.NonEmptyGroup) {
		return nil, fail(http.StatusConflict, "The group %s has members. Stop them first.", name)
	}
	return nil, adminErr("deleting group "+name, err, answer.ErrMessage)
}
