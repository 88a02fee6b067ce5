package group

import (
	"strings"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/troupe/troupe/actors/msg"
)

// parseRequest makes the request that a command stands for, nil for other commands.
func (s *coreTest) parseRequest(d *datadriven.TestData) request {
	a := argumentsOf(s.t, d)
	asked := msg.Completion{Done: func(error) {}}
	group := a.text("group", "g")
	switch d.Cmd {
	case "join":
		return s.joinRequest(d, a, group)
	case "sync":
		q := &msg.SyncGroup{Completion: asked, Group: group, Generation: int32(a.number("generation", 1)), MemberID: a.id("id"),
			InstanceID:   a.optional("instance"),
			ProtocolType: a.optional("type"), Protocol: a.optional("protocol")}
		for _, line := range strings.Fields(d.Input) {
			id, assigned, _ := strings.Cut(line, "=")
			q.Assignments = append(q.Assignments, msg.MemberAssignment{ID: fullID(id), Assignment: s.assignmentOf(assigned)})
		}
		return q
	case "heartbeat":
		return &msg.HeartbeatGroup{Completion: asked, Group: group, Generation: int32(a.number("generation", 1)), MemberID: a.id("id"),
			InstanceID: a.optional("instance")}
	case "leave":
		return &msg.LeaveGroup{Completion: asked, Group: group,
			Members: []msg.LeavingMember{{ID: a.id("id"), InstanceID: a.optional("instance"), Reason: a.text("reason", "")}}}
	case "consume":
		return s.consumeRequest(d, a, group)
	case "commit":
		q := &msg.CommitOffsets{Completion: asked, Group: group, Epoch: int32(a.number("generation", -1)), MemberID: a.id("id"),
			InstanceID:  a.optional("instance"),
			KnowsEpochs: a.has("v9"), Retention: a.duration("retention", -1), Offsets: a.offsets(), Transaction: a.transaction()}
		if a.has("failover") {
			q.SetBackBefore = s.now.Add(-a.duration("failover", 0)).UnixMilli()
		}
		return q
	case "marker":
		return a.markers(asked)
	case "fetch":
		q := &msg.FetchOffsets{Completion: asked, Group: group, MemberEpoch: int32(a.number("epoch", -1)), All: a.has("all"),
			Offsets: a.offsets(), RequireStable: a.has("stable")}
		if a.has("id") {
			id := a.id("id")
			q.MemberID = &id
		}
		return q
	case "forget":
		return &msg.DeleteOffsets{Completion: asked, Group: group, Offsets: a.offsets()}
	case "list":
		return &msg.ListGroups{Completion: asked}
	case "describe":
		return &msg.DescribeGroup{Completion: asked, Group: group, Consumer: a.has("consumer")}
	case "delete":
		return &msg.DeleteGroup{Completion: asked, Group: group}
	case "why":
		return &msg.ExplainGroup{Completion: asked, Group: group}
	}
	return nil
}

// assignmentOf encodes has:t/0,t/1 for the protocol type consumer, and leaves other text as it is.
func (s *coreTest) assignmentOf(text string) []byte {
	list, encodes := strings.CutPrefix(text, "has:")
	if !encodes {
		return []byte(text)
	}
	var owned []ownedTopic
	for item := range strings.SplitSeq(list, ",") {
		topic, partition, _ := strings.Cut(item, "/")
		owned = append(owned, ownedTopic{topic, []int32{int32(number(s.t, partition))}})
	}
	return encodeAssignment(1, owned)
}

func (s *coreTest) joinRequest(d *datadriven.TestData, a arguments, group string) request {
	q := &msg.JoinGroup{
		Completion: msg.Completion{Done: func(error) {}}, Group: group, MemberID: a.id("id"), InstanceID: a.optional("instance"),
		ClientID: d.CmdArgs[0].Key, ClientHost: "/host",
		ProtocolType: a.text("type", consumerType), SessionTimeout: a.duration("session", 10*time.Second),
		RebalanceTimeout: a.duration("rebalance", time.Minute),
		HandsShake:       a.has("shake"), SkipsAssignment: a.has("skips"), Reason: a.text("reason", ""),
	}
	metadata := []byte(a.text("meta", ""))
	if a.has("topics") {
		metadata = subscriptionTo(a.m["topics"], a.offsets())
	}
	for _, p := range strings.Split(a.text("protocols", "range"), ",") {
		if p != "" {
			q.Protocols = append(q.Protocols, msg.GroupProtocol{Name: p, Metadata: metadata})
		}
	}
	return q
}

// subscriptionTo is a subscription of version 1, to topics, with owned partitions.
func subscriptionTo(topics []string, owned []msg.CommittedOffset) []byte {
	var w writer
	w.int16(1)
	w.int32(int32(len(topics)))
	for _, t := range topics {
		w.string(t)
	}
	w.int32(-1)
	w.int32(int32(len(owned)))
	for _, o := range owned {
		w.string(o.Topic)
		w.int32(1)
		w.int32(o.Partition)
	}
	return w
}

// consumeRequest is a heartbeat. With topics or regex it says everything; owned partitions are t/0 t/1.
func (s *coreTest) consumeRequest(d *datadriven.TestData, a arguments, group string) request {
	q := &msg.HeartbeatConsumer{
		Completion: msg.Completion{Done: func(error) {}}, Group: group, MemberID: a.text("id", d.CmdArgs[0].Key),
		Epoch:      int32(a.number("epoch", 0)),
		InstanceID: a.optional("instance"),
		ClientID:   d.CmdArgs[0].Key, ClientHost: "/host", RebalanceTimeout: -1, Regex: a.optional("regex"),
		Assignor: a.optional("assignor"),
	}
	if a.has("topics") {
		q.Topics = a.m["topics"]
	}
	if a.has("topics") || a.has("regex") || a.has("rebalance") {
		q.RebalanceTimeout = a.duration("rebalance", time.Minute)
	}
	owned := a.offsets()
	if a.has("none") || len(owned) > 0 || q.Epoch == 0 {
		q.Owned = []msg.AssignedTopic{}
	}
	for _, o := range owned {
		q.Owned = append(q.Owned, msg.AssignedTopic{Topic: topicNamed(o.Topic), Partitions: []int32{o.Partition}})
	}
	return q
}
