//go:build e2e

package conformance

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/poll"
)

type (
	heartbeat   = kmsg.StreamsGroupHeartbeatRequest
	subtopology = kmsg.StreamsGroupHeartbeatRequestTopologySubtopology
	copartition = kmsg.StreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup
)

// streamsMember is what a member has been told.
type streamsMember struct {
	id               string
	instance         *string
	epoch, endpoints int32
	active, standby  []kmsg.TaskIDs
}

// request is a heartbeat that confirms the member's tasks.
func (s *streamsScript) request(m *streamsMember) *heartbeat {
	none := []kmsg.TaskIDs{}
	return &heartbeat{Version: 1, Group: s.group, MemberID: m.id, InstanceID: m.instance, MemberEpoch: m.epoch, RebalanceTimeoutMillis: -1,
		EndpointInformationEpoch: m.endpoints, ActiveTasks: append(none, m.active...), StandbyTasks: append(none, m.standby...),
		WarmupTasks: none}
}

func (s *streamsScript) beat(step string, m *streamsMember, changes ...func(*heartbeat)) *kmsg.StreamsGroupHeartbeatResponse {
	req := s.request(m)
	for _, change := range changes {
		change(req)
	}
	return s.send(step, m, req)
}

// join adds a member with a process of its own. Without changes, its topology reads the topic two.
func (s *streamsScript) join(step, id string, changes ...func(*heartbeat)) *streamsMember {
	m := &streamsMember{id: id}
	first := func(r *heartbeat) {
		r.RebalanceTimeoutMillis, r.ProcessID = 300_000, &id
		r.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Epoch: 1, Subtopologies: []subtopology{reading("0", "two")}}
	}
	s.beat(step, m, append(slices.Insert(changes, 0, first), func(r *heartbeat) { m.instance = r.InstanceID })...)
	return m
}

func reading(id string, topics ...string) subtopology {
	return subtopology{SubtopologyID: id, SourceTopics: topics}
}
func topology(all ...subtopology) func(*heartbeat) {
	return func(r *heartbeat) { r.Topology.Subtopologies = all }
}
func inEpoch(epoch int32) func(*heartbeat) { return func(r *heartbeat) { r.MemberEpoch = epoch } }

// part changes the only subtopology.
func part(change func(*subtopology)) func(*heartbeat) {
	return func(r *heartbeat) { change(&r.Topology.Subtopologies[0]) }
}

func changelog(t kmsg.TopicInfo) func(*heartbeat) {
	return part(func(s *subtopology) { s.StateChangelogTopics = []kmsg.TopicInfo{t} })
}

// repartitioned is a topology that sends the topic two through another one, which it joins with some sources.
func repartitioned(through string, partitions int32, joined ...string) func(*heartbeat) {
	first, second := reading("0", "two"), reading("1", joined...)
	first.RepartitionSinkTopics = []string{through}
	second.RepartitionSourceTopics = []kmsg.TopicInfo{{Topic: through, NumPartitions: partitions}}
	second.CopartitionGroups = []copartition{{SourceTopics: []int16{0}[:len(joined)], RepartitionSourceTopics: []int16{0}}}
	return topology(first, second)
}

func (s *streamsScript) run() {
	for topic, partitions := range map[string]int32{"two": 2, "three": 3, "log": 2, "grows": 1} {
		createTopic(s.t, s.w, topic, partitions, nil)
	}
	s.invalidFields()
	s.invalidTopologies()
	s.layouts()
	s.rebalance()
	s.staticMembers()
	s.statuses()
	s.otherProtocols()
}

// each calls a function for the cases of a table, sorted by name.
func each(cases map[string]func(*heartbeat), f func(name string, change func(*heartbeat))) {
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		f(name, cases[name])
	}
}

func (s *streamsScript) invalidFields() {
	s.begin("fields")
	task := []kmsg.TaskIDs{{SubtopologyID: "0", Partitions: []int32{0}}}
	each(map[string]func(*heartbeat){
		"no member id":                  func(r *heartbeat) { r.MemberID = "" },
		"empty instance id":             func(r *heartbeat) { r.InstanceID = new("") },
		"empty rack":                    func(r *heartbeat) { r.RackID = new("") },
		"no rebalance timeout":          func(r *heartbeat) { r.RebalanceTimeoutMillis = -1 },
		"null active tasks":             func(r *heartbeat) { r.ActiveTasks = nil },
		"active tasks":                  func(r *heartbeat) { r.ActiveTasks = task },
		"standby tasks":                 func(r *heartbeat) { r.StandbyTasks = task },
		"warm-up tasks":                 func(r *heartbeat) { r.WarmupTasks = task },
		"no topology":                   func(r *heartbeat) { r.Topology = nil },
		"topology after joining":        inEpoch(1),
		"static leave without instance": inEpoch(-2),
		"epoch -3":                      inEpoch(-3),
	}, func(name string, change func(*heartbeat)) { s.join(name, "a", change) })
	s.beat("heartbeat without group", &streamsMember{id: "a", epoch: 1})
	s.beat("leave without group", &streamsMember{id: "a", epoch: -1})
	s.describe("describe without group")
	a := s.join("join", "a")
	each(map[string]func(*heartbeat){
		"some tasks null":       func(r *heartbeat) { r.WarmupTasks = nil },
		"unknown member":        func(r *heartbeat) { r.MemberID = "x" },
		"unknown instance":      func(r *heartbeat) { r.InstanceID = new("x") },
		"unknown member leaves": func(r *heartbeat) { r.MemberID, r.MemberEpoch = "x", -1 },
		"unknown subtopology":   func(r *heartbeat) { r.ActiveTasks[0].SubtopologyID = "9" },
		"unknown task":          func(r *heartbeat) { r.ActiveTasks[0].Partitions = []int32{2} },
		"later epoch":           inEpoch(9),
		"earlier epoch":         inEpoch(1),
	}, func(name string, change func(*heartbeat)) { s.beat(name, a, change) })
	for v := range int16(2) {
		r := s.beat("", a, func(r *heartbeat) { r.Version = v })
		s.note(fmt.Sprint("settings in v", v), "%v", []any{r.HeartbeatIntervalMillis, r.TaskOffsetIntervalMillis, r.AcceptableRecoveryLag,
			r.AcceptableRecoveryLagLegacy, r.TopologyDescriptionRequired})
	}
	s.note("tasks repeated after a report", "%t", s.beat("", a).ActiveTasks != nil)
	silent := func(r *heartbeat) { r.ActiveTasks, r.StandbyTasks, r.WarmupTasks = nil, nil, nil }
	s.note("tasks repeated without a report", "%t", s.beat("", a, silent).ActiveTasks != nil)
	s.join("other topology", "b", topology(reading("0", "three")))
	s.join("later topology epoch", "b", func(r *heartbeat) { r.Topology.Epoch = 2 })
	s.join("earlier topology epoch", "b", topology(reading("0", "three")), func(r *heartbeat) { r.Topology.Epoch = 0 })
}

func (s *streamsScript) invalidTopologies() {
	loop := []kmsg.TopicInfo{{Topic: "loop"}}
	var many []string
	for i := range 20_000 {
		many = append(many, fmt.Sprint("t", i))
	}
	huge := kmsg.TopicInfo{Topic: "huge"}
	for i := range 220 {
		huge.Configs = append(huge.Configs, kmsg.TopicInfoConfig{Key: fmt.Sprint(i), Value: strings.Repeat("x", 32_000)})
	}
	each(map[string]func(*heartbeat){
		"pattern":           part(func(s *subtopology) { s.SourceTopicRegex = []string{"t.*"} }),
		"sized changelog":   changelog(kmsg.TopicInfo{Topic: "log", NumPartitions: 2}),
		"internal source":   topology(reading("0", "__consumer_offsets")),
		"invalid name":      topology(reading("0", "a b")),
		"no source":         topology(reading("0")),
		"no subtopology":    topology(),
		"same id twice":     topology(reading("0", "two"), reading("0", "three")),
		"same source twice": topology(reading("0", "two"), reading("1", "two")),
		"never written":     part(func(s *subtopology) { s.RepartitionSourceTopics = loop }),
		"loop": topology(subtopology{SubtopologyID: "0", RepartitionSourceTopics: loop,
			RepartitionSinkTopics: []string{"loop"}}),
		"index out of range":  part(func(s *subtopology) { s.CopartitionGroups = []copartition{{SourceTopics: []int16{1}}} }),
		"negative partitions": repartitioned("negative", -5),
		"20,000 topics":       topology(reading("0", many...)),
		"7 MB":                changelog(huge),
	}, func(name string, change func(*heartbeat)) {
		s.begin(name)
		s.join("join", "a", change)
	})
}

func (s *streamsScript) layouts() {
	unequal := reading("0", "three", "two")
	unequal.CopartitionGroups = []copartition{{SourceTopics: []int16{0, 1}}}
	each(map[string]func(*heartbeat){
		"missing sources":     topology(reading("0", "a", "b", "c", "d", "e", "two")),
		"unequal join":        topology(unequal),
		"unequal merge":       topology(reading("0", "three", "two")),
		"wrong changelog":     changelog(kmsg.TopicInfo{Topic: "three"}),
		"source as changelog": changelog(kmsg.TopicInfo{Topic: "two"}),
		"new changelog": changelog(kmsg.TopicInfo{Topic: "c1",
			Configs: []kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}}}),
		"new repartition":         repartitioned("r1", 0),
		"new fixed repartition":   repartitioned("r2", 5),
		"new joined repartition":  repartitioned("r3", 0, "three"),
		"wrong fixed repartition": repartitioned("r4", 5, "three"),
	}, func(name string, change func(*heartbeat)) {
		s.begin(name)
		a := s.join("join", "a", change)
		poll.Until(s.t, "a heartbeat without a status", func() bool {
			return !strings.HasPrefix(name, "new") || len(s.beat("", a).Status) == 0
		})
		s.describe("describe")
	})
	req := &kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "c1", ConfigNames: []string{"cleanup.policy"}}}}
	s.begin("new changelog")
	s.note("cleanup.policy", "%s", *ask[*kmsg.DescribeConfigsResponse](s.w, req).Resources[0].Configs[0].Value)

	s.begin("invalid config")
	a := s.join("", "a", changelog(kmsg.TopicInfo{Topic: "c2", Configs: []kmsg.TopicInfoConfig{{Key: "nonsense", Value: "1"}}}))
	poll.Until(s.t, "the failed creation in the status", func() bool {
		return strings.Contains(fields(s.beat("", a).Status), "Creation failed: c2 (Unknown topic config name: nonsense")
	})
	s.list("list")

	s.begin("more partitions")
	a = s.join("join", "a", topology(reading("0", "grows")))
	ask[kmsg.Response](s.w, &kmsg.CreatePartitionsRequest{Version: 3, TimeoutMillis: 60_000,
		Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "grows", Count: 2}}})
	poll.Until(s.t, "a new epoch", func() bool { return s.beat("", a).MemberEpoch != 2 })
	s.beat("heartbeat", a)
}

func (s *streamsScript) rebalance() {
	s.begin("rebalance", "streams.num.standby.replicas", "1")
	stateful := changelog(kmsg.TopicInfo{Topic: "log"})
	serves := func(r *heartbeat) {
		r.UserEndpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: r.MemberID, Port: 50_000}
	}
	a := s.join("a joins", "a", stateful, serves)
	b := s.join("b joins", "b", stateful, serves)
	s.beat("a is to revoke", a)
	s.describe("describe meanwhile")
	s.commit("a commits what it revokes", "a", 2, 1)
	s.beat("b waits", b)
	s.beat("a has revoked", a)
	s.beat("a missed the response", a, inEpoch(2))
	s.beat("b gets the task", b)
	s.beat("a reports offsets", a, func(r *heartbeat) { r.TaskOffsets = []kmsg.TaskOffset{{SubtopologyID: "0", Partition: 1, Offset: 5}} })
	s.describe("describe")
	s.list("list")
	for i, commit := range []func(string, string, int32, int32){s.commit, s.commitInTransaction} {
		how := []string{"commit", "transaction"}[i]
		commit(how, "a", 3, 0)
		commit(how+" of a kept task in the old epoch", "a", 2, 0)
		commit(how+" of a revoked task in the old epoch", "a", 2, 1)
		commit(how+" in a later epoch", "a", 4, 0)
		commit(how+" of an unknown member", "x", 3, 0)
		commit(how+" without a member", "", -1, 0)
	}
	s.delete("delete with members")
	s.beat("a leaves", a, inEpoch(-1))
	s.beat("b promotes its standby", b)
	s.beat("b leaves", b, inEpoch(-1))
	s.describe("describe without members")
	s.join("other topology without members", "c")
	s.delete("delete")
	s.join("other topology after that", "c")
}

func (s *streamsScript) staticMembers() {
	s.begin("static")
	static := func(r *heartbeat) { r.InstanceID, r.ProcessID = new("i"), new("p") }
	a := s.join("join", "a", static)
	s.join("instance in use", "b", static)
	s.beat("leave for a while", a, inEpoch(-2))
	s.describe("describe")
	b := s.join("return", "b", static)
	s.beat("predecessor", a, inEpoch(2))
	s.beat("leave again", b, inEpoch(-2))
	c := s.join("return as another process", "c", static, func(r *heartbeat) { r.ProcessID = new("q") })
	s.beat("leave for good", c, inEpoch(-1))
	s.list("list")
}

func (s *streamsScript) statuses() {
	s.begin("shutdown")
	a, b := s.join("", "a"), s.join("", "b")
	s.beat("request", a, inEpoch(-1), func(r *heartbeat) { r.ShutdownApplication = true })
	s.beat("other member", b)
	s.beat("", b, inEpoch(-1))
	s.join("after all have left", "c")

	s.begin("initial delay", "streams.initial.rebalance.delay.ms", "600000")
	s.join("join", "a")
	s.describe("describe")

	s.begin("interval", "streams.assignment.interval.ms", "15000")
	s.join("a joins", "a")
	s.join("b joins", "b")

	s.begin("tags", "streams.rack.aware.assignment.tags", "zone,cluster")
	a = s.join("join", "a", func(r *heartbeat) {
		r.ClientTags = []kmsg.StreamsGroupHeartbeatRequestClientTag{{Key: "zone", Value: "z"}}
	})
	s.beat("v0", a, func(r *heartbeat) { r.Version = 0 })
	s.describe("describe")
}

func (s *streamsScript) otherProtocols() {
	s.begin("g")
	s.commit("commit without a group", "", -1, 0)
	s.describe("describe a classic group")
	a := s.join("join an empty classic group", "a")
	s.fetch("offset as a streams group")
	s.joinClassic("classic member")
	r := ask[*kmsg.ConsumerGroupHeartbeatResponse](s.w, consumerHeartbeat("c", 0))
	s.note("consumer", "%s", failure(r.ErrorCode, r.ErrorMessage))
	forget := &kmsg.OffsetDeleteRequest{Group: s.group, Topics: []kmsg.OffsetDeleteRequestTopic{
		{Topic: "two", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}}}}
	s.note("delete an offset in use", "%s", name(ask[*kmsg.OffsetDeleteResponse](s.w, forget).Topics[0].Partitions[0].ErrorCode))
	s.beat("", a, inEpoch(-1))
	s.joinClassic("classic member of an empty group")
	s.fetch("offset as a classic group")
	s.join("join a classic group with members", "a")
}
