package anygroup

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// These are the types of groups, as Kafka's ListGroups names them. Streams and Share are also the protocol types of their groups.
const (
	Classic  = "classic"
	Consumer = "consumer" // KIP-848
	Streams  = "streams"  // KIP-1071
	Share    = "share"    // KIP-932
)

// Group is a group of any type.
type Group struct {
	Name, Type, State, Assignor string
	// Coordinator has only the id for a streams group.
	Coordinator kadm.BrokerDetail
	Members     []Member
	// Missing are the topics of a streams group's topology that don't exist, sorted.
	Missing []string
	// Err is GROUP_ID_NOT_FOUND if there is no group of the requested types, also in a cluster that lacks these. It is
	// TOPIC_AUTHORIZATION_FAILED if there is one of Type whose members the client may not see.
	Err error
	// RequestFailed is set if Err is that of a whole request, which other groups may share. kadm fails a request if one group is denied.
	RequestFailed bool
}

// Member is a member of a group.
type Member struct {
	ID, Instance, Client, Host string
	// Topics are those that it subscribes to.
	Topics []string
	// Assigned has each topic's partitions in order. In a streams group, they are the input partitions of the active tasks.
	Assigned kadm.TopicsList
	// Thread is set in a streams group.
	Thread *Thread
}

// Partitions returns Assigned by topic.
func (m Member) Partitions() map[string][]int32 {
	all := map[string][]int32{}
	for _, t := range m.Assigned {
		all[t.Topic] = t.Partitions
	}
	return all
}

// Describe returns an entry for each name. It tries the given types in their order, or all four, with one request for each type and
// coordinator. Any error but GROUP_ID_NOT_FOUND ends the search for a group, as the next request would deny that it exists.
func Describe(ctx context.Context, cl *kgo.Client, names []string, types ...string) map[string]*Group {
	if len(types) == 0 {
		types = []string{Classic, Consumer, Streams, Share}
	}
	all := map[string]*Group{}
	for _, kind := range types {
		if len(names) == 0 { // kadm would describe all groups
			break
		}
		described, err := describeAs(ctx, cl, kind, names)
		var unknown []string
		for _, name := range names {
			all[name] = entryFor(name, kind, described, err)
			if errors.Is(all[name].Err, kerr.GroupIDNotFound) {
				unknown = append(unknown, name)
			}
		}
		names = unknown
	}
	return all
}

// Find is Describe for one group.
func Find(ctx context.Context, cl *kgo.Client, name string, types ...string) *Group {
	return Describe(ctx, cl, []string{name}, types...)[name]
}

// FindShare is Find for a share group, for which an admin client is enough.
func FindShare(ctx context.Context, admin *kadm.Client, name string) *Group {
	described, err := describeShare(ctx, admin, []string{name})
	return entryFor(name, Share, described, err)
}

// describeAs leaves out the groups whose request has failed.
func describeAs(ctx context.Context, cl *kgo.Client, kind string, names []string) (map[string]*Group, error) {
	switch kind {
	case Classic:
		return describeClassic(ctx, kadm.NewClient(cl), names)
	case Consumer:
		return describeConsumer(ctx, kadm.NewClient(cl), names)
	case Streams:
		return describeStreams(ctx, cl, names), nil
	case Share:
		return describeShare(ctx, kadm.NewClient(cl), names)
	}
	return nil, nil // a later release of Kafka may list other types
}

func entryFor(name, kind string, described map[string]*Group, err error) *Group {
	g := described[name]
	if g == nil {
		g = &Group{Coordinator: kadm.BrokerDetail{NodeID: -1}, Err: cmp.Or(err, error(kerr.GroupIDNotFound)), RequestFailed: err != nil}
	}
	g.Name, g.Type = name, kind
	return g
}

func describeClassic(ctx context.Context, admin *kadm.Client, names []string) (map[string]*Group, error) {
	described, err := admin.DescribeGroups(ctx, names...)
	all := map[string]*Group{}
	for name, d := range described {
		g := &Group{State: d.State, Assignor: d.Protocol, Coordinator: d.Coordinator, Err: d.Err}
		if d.Err == nil && d.State == "Dead" { // before version 6 of the request
			g.Err = kerr.GroupIDNotFound
		}
		for _, m := range d.Members {
			g.Members = append(g.Members, classicMember(m))
		}
		all[name] = g
	}
	return all, err
}

func classicMember(m kadm.DescribedGroupMember) Member {
	member := Member{ID: m.MemberID, Instance: orEmpty(m.InstanceID), Client: m.ClientID, Host: m.ClientHost}
	if subscription, ok := m.Join.AsConsumer(); ok {
		member.Topics = subscription.Topics
	}
	if assignment, ok := m.Assigned.AsConsumer(); ok {
		for _, t := range assignment.Topics {
			slices.Sort(t.Partitions)
			member.Assigned = append(member.Assigned, kadm.TopicPartitions{Topic: t.Topic, Partitions: t.Partitions})
		}
	}
	return member
}

func describeConsumer(ctx context.Context, admin *kadm.Client, names []string) (map[string]*Group, error) {
	described, err := admin.DescribeConsumerGroups(ctx, names...)
	if _, lacks := NodeWithout(ctx, admin, kmsg.ConsumerGroupDescribe, err); lacks {
		err = nil
	}
	all := map[string]*Group{}
	for name, d := range described {
		g := &Group{State: d.State, Assignor: d.AssignorName, Coordinator: d.Coordinator, Err: d.Err}
		if errors.Is(d.Err, kerr.UnsupportedVersion) { // the protocol is turned off
			g.Err = kerr.GroupIDNotFound
		}
		for _, m := range d.Members {
			g.Members = append(g.Members, Member{ID: m.MemberID, Instance: orEmpty(m.InstanceID), Client: m.ClientID, Host: m.ClientHost,
				Topics: m.SubscribedTopics, Assigned: m.Assignment.Sorted()})
		}
		all[name] = g
	}
	return all, err
}

func describeShare(ctx context.Context, admin *kadm.Client, names []string) (map[string]*Group, error) {
	described, err := admin.DescribeShareGroups(ctx, names...)
	if _, lacks := NodeWithout(ctx, admin, kmsg.ShareGroupDescribe, err); lacks {
		err = nil
	}
	all := map[string]*Group{}
	for name, d := range described {
		g := &Group{State: d.GroupState, Assignor: d.Assignor, Coordinator: d.Coordinator, Err: unsupportedAsNotFound(d.Err)}
		for _, m := range d.Members {
			g.Members = append(g.Members, Member{ID: m.MemberID, Client: m.ClientID, Host: m.ClientHost, Topics: m.SubscribedTopicNames,
				Assigned: m.Assignment.Sorted()})
		}
		all[name] = g
	}
	return all, unsupportedAsNotFound(err)
}

// unsupportedAsNotFound replaces the errors for a type of groups that is turned off, and for a name that no group of the type can have.
func unsupportedAsNotFound(err error) error {
	if errors.Is(err, kerr.UnsupportedVersion) || errors.Is(err, kerr.InvalidGroupID) {
		return kerr.GroupIDNotFound
	}
	return err
}

// NodeWithout returns a node that lacks an API, if that can explain the error of a request.
func NodeWithout(ctx context.Context, admin *kadm.Client, key kmsg.Key, err error) (node int32, found bool) {
	if _, responded := errors.AsType[*kerr.Error](err); err == nil || responded {
		return 0, false
	}
	if _, unreachable := errors.AsType[*net.OpError](err); unreachable {
		return 0, false
	}
	nodes, _ := admin.ApiVersions(ctx) // without them, the first error stands
	for _, n := range nodes.Sorted() {
		if _, known := n.KeyMaxVersion(int16(key)); n.Err == nil && !known {
			return n.NodeID, true
		}
	}
	return 0, false
}

func orEmpty(s *string) string { return *cmp.Or(s, new("")) }
