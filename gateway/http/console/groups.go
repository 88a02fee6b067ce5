package console

import (
	"errors"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/ops/anygroup"
	"github.com/troupe/troupe/gateway/ops/explain"
	"github.com/troupe/troupe/gateway/ops/redrive"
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

// Attention is the response to GET attention.
type Attention struct {
	*explain.Attention
	// DeadLetters has the queues whose dead letters were counted. UncountedQueues is the number of those for which that has failed, or
	// that are beyond the limit.
	DeadLetters     []*redrive.Backlog `json:"dead_letters,omitempty"`
	UncountedQueues int                `json:"uncounted_queues,omitempty"`
}

// showAttention responds with the groups and transactions that the landing page warns of.
func showAttention(q *request) (any, error) {
	if err := q.reserveForGroups(0); err != nil {
		return nil, err
	}
	found, err := explain.FindAttention(q.console.o.Admin(), q.console.o.Authority, q.client, func(groups, bytes int) error {
		if err := q.reserveForGroups(groups); err != nil {
			return err
		}
		return guard.Reserve(q.Context(), bytes)
	})
	if err != nil {
		return nil, err
	}
	answer := Attention{Attention: found}
	answer.DeadLetters, answer.UncountedQueues = q.countDeadLetters(found.Queues...)
	return answer, nil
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
	Thread *anygroup.Thread `json:"thread,omitempty"`
}

// Share are partitions of a topic.
type Share struct {
	Topic      string  `json:"topic"`
	Partitions []int32 `json:"partitions"`
}

func showGroup(q *request) (any, error) {
	g, err := describeGroup(q, q.PathValue("group"))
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
func describeGroup(q *request, name string) (*Group, error) {
	cl, err := q.kafka()
	if err != nil {
		return nil, err
	}
	g := anygroup.Find(q.Context(), cl, name)
	switch {
	case g.Err == nil, errors.Is(g.Err, kerr.TopicAuthorizationFailed):
	case errors.Is(g.Err, kerr.GroupIDNotFound):
		return nil, fail(http.StatusNotFound, "There is no group %s. Without members, a group is forgotten when its offsets expire.", name)
	case g.RequestFailed:
		return nil, g.Err
	default:
		return nil, adminErr("describing group "+name, g.Err, "")
	}
	v := &Group{Name: name, Type: g.Type, State: g.State, Assignor: g.Assignor, Coordinator: g.Coordinator.NodeID, Members: []Member{},
		MissingTopics: g.Missing, MembersHidden: g.Err != nil}
	for _, m := range g.Members {
		one := Member{ID: m.ID, Instance: m.Instance, Client: m.Client, Host: m.Host, Assigned: []Share{}, Thread: m.Thread}
		for _, t := range m.Assigned {
			one.Assigned = append(one.Assigned, Share(t))
		}
		v.Members = append(v.Members, one)
	}
	return v, nil
}

// GroupStory is the response to GET groups/{group}/why.
type GroupStory struct {
	*explain.GroupStory
	Events []GroupEvent `json:"events"`
	// DeadLetters is set for a queue whose dead letters could be counted.
	DeadLetters *redrive.Backlog `json:"dead_letters,omitempty"`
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
	if story.Queue != nil {
		if counted, _ := q.countDeadLetters(name); len(counted) > 0 {
			answer.DeadLetters = counted[0]
		}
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
