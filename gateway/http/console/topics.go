package console

import (
	"errors"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/http/guard"
)

var topicRoutes = []route{
	{"GET topics", listTopics},
	{"POST topics", createTopic},
	{"GET topics/{topic}", showTopic},
	{"DELETE topics/{topic}", deleteTopic},
	{"POST topics/{topic}/partitions", addPartitions},
	{"GET topics/{topic}/settings", listSettings},
	{"POST topics/{topic}/settings", changeSettings},
	{"GET topics/{topic}/groups", listTopicGroups},
	{"GET topics/{topic}/throughput", showTopicThroughput},
	{"GET topics/{topic}/offsets", findOffsets},
	{"GET topics/{topic}/cuts", previewCuts},
	{"POST topics/{topic}/cuts", deleteRecords},
}

// Topic is a topic in a list. Numbers that are not known are -1.
type Topic struct {
	Name       string `json:"name"`
	Internal   bool   `json:"internal"`
	Partitions int    `json:"partitions"`
	Replicas   int    `json:"replicas"`
	// Records is the distance from the first offset to the next one, summed up. Compacted topics have fewer.
	Records int64 `json:"records"`
	// Bytes is the size of one replica of each partition.
	Bytes int64 `json:"bytes"`
	// Policy is the value of cleanup.policy, "" if the client may not see it.
	Policy string `json:"policy"`
	// RetentionMs and RetentionBytes are the values of retention.ms and retention.bytes, "" if the client may not see them.
	RetentionMs    string `json:"retention_ms"`
	RetentionBytes string `json:"retention_bytes"`
	// Troubled counts the partitions that lack a leader or in-sync replicas, Leaderless those that lack a leader.
	Troubled   int `json:"troubled"`
	Leaderless int `json:"leaderless"`
}

// Partition is a partition of a topic. Numbers that are not known are -1.
type Partition struct {
	Partition int32   `json:"partition"`
	Leader    int32   `json:"leader"`
	Replicas  []int32 `json:"replicas"`
	InSync    []int32 `json:"in_sync"`
	Start     int64   `json:"start"`
	End       int64   `json:"end"`
	Bytes     int64   `json:"bytes"`
	// Tier is set for a tiered partition, whose Bytes are the local ones.
	Tier *model.TierSizes `json:"tier,omitempty"`
}

// TopicDetails is the answer to GET topics/{topic}.
type TopicDetails struct {
	Topic
	Parts []Partition `json:"parts"`
	// ReadOnly is set for the copy of a cluster link. Link is the name of that link, "" if the client may not see the topic's configs.
	ReadOnly bool   `json:"read_only"`
	Link     string `json:"link"`
}

// listTopics responds with the topics that the client may describe, by name: the first limit of those whose names contain find, in any
// case. Both parameters are optional.
func listTopics(q *request) (any, error) {
	given, err := q.query("find", "limit")
	if err != nil {
		return nil, err
	}
	find, limit := strings.ToLower(given.Get("find")), math.MaxInt
	if given.Has("limit") {
		if limit, err = strconv.Atoi(given.Get("limit")); err != nil || limit < 1 {
			return nil, fail(http.StatusUnprocessableEntity, "invalid limit: got %.20q, want a positive integer", given.Get("limit"))
		}
	}
	var listed []*metadata.Topic
	size := 0
	for _, t := range q.console.o.Admin().Image().Topics() {
		if len(listed) < limit && strings.Contains(strings.ToLower(t.Name), find) && q.call.Shows(rights.ListedTopic, t.Name) {
			listed, size = append(listed, t), size+topicBytes+partitionBytes*len(t.Partitions)
		}
	}
	if err := guard.Reserve(q.Context(), size); err != nil {
		return nil, err
	}
	all, err := q.describeTopics(listed)
	if err != nil {
		return nil, err
	}
	list := make([]Topic, len(all))
	for i := range all {
		list[i] = all[i].Topic
	}
	return list, nil
}

func showTopic(q *request) (any, error) {
	if err := q.reserveForTopics(q.PathValue("topic")); err != nil {
		return nil, err
	}
	all, err := q.describeTopics(nil, q.PathValue("topic"))
	if err != nil {
		return nil, err
	}
	t := &all[0]
	link := msg.LinkOf(q.console.o.Admin().Image().Overrides(msg.TopicResource, t.Name))
	if t.ReadOnly = link != ""; t.ReadOnly && q.call.Shows(rights.ListedConfigs, t.Name) {
		t.Link = link
	}
	return t, nil
}

func noTopic(name string) error {
	return fail(http.StatusNotFound, "There is no topic %s, or you lack the permission to describe it.", name)
}

// describeTopics returns the topics with these names, of which each must exist, or else the listed ones. What the nodes don't report in
// time is left out of them.
func (q *request) describeTopics(listed []*metadata.Topic, names ...string) ([]TopicDetails, error) {
	cl, err := q.kafka()
	if err != nil {
		return nil, err
	}
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = make([]kmsg.MetadataRequestTopic, len(names))
	for i := range names {
		req.Topics[i].Topic = &names[i]
	}
	found, err := req.RequestWith(q.Context(), cl)
	if err != nil {
		return nil, err
	}
	server, topics := q.console.o.Kafka().Server, found.Topics
	if len(names) == 0 {
		topics = server.ListTopics(q.client, listed)
	}
	policy := server.TopicConfig(q.client, "cleanup.policy")
	ms, bytes := server.TopicConfig(q.client, "retention.ms"), server.TopicConfig(q.client, "retention.bytes")
	list := make([]TopicDetails, len(topics))
	for i, t := range topics {
		name := *t.Topic
		if err := kerr.ErrorForCode(t.ErrorCode); errors.Is(err, kerr.UnknownTopicOrPartition) {
			return nil, noTopic(name)
		} else if errors.Is(err, kerr.TopicAuthorizationFailed) {
			return nil, adminErr("topic "+name, err, "not authorized: this needs Describe on the topic")
		} else if err != nil {
			return nil, adminErr("topic "+name, err, "")
		}
		list[i].Topic = Topic{Name: name, Internal: t.IsInternal, Partitions: len(t.Partitions),
			Policy: policy(name), RetentionMs: ms(name), RetentionBytes: bytes(name)}
		list[i].Parts = make([]Partition, len(t.Partitions))
		for n, p := range t.Partitions {
			list[i].Parts[n] = Partition{Partition: p.Partition, Leader: p.Leader, Replicas: p.Replicas,
				InSync: append([]int32{}, p.ISR...), Start: -1, End: -1, Bytes: -1}
		}
	}
	measureLogs(q.Context(), cl, found.Brokers, list)
	for i := range list {
		for _, p := range list[i].Parts {
			list[i].add(p)
		}
	}
	return list, nil
}

// add adds what is known of a partition to the sums.
func (t *TopicDetails) add(p Partition) {
	sum := func(to *int64, n int64) {
		if *to >= 0 && n >= 0 {
			*to += n
		} else {
			*to = -1
		}
	}
	records := int64(-1)
	if p.Start >= 0 && p.End >= 0 {
		records = p.End - p.Start
	}
	sum(&t.Records, records)
	sum(&t.Bytes, p.Bytes)
	t.Replicas = max(t.Replicas, len(p.Replicas))
	if p.Leader < 0 || slices.ContainsFunc(p.Replicas, func(r int32) bool { return !slices.Contains(p.InSync, r) }) {
		t.Troubled++
	}
	if p.Leader < 0 {
		t.Leaderless++
	}
}

// newTopic is the body of POST topics. Partitions and Replicas are the cluster's default if they are 0.
type newTopic struct {
	Name       string             `json:"name"`
	Partitions int32              `json:"partitions"`
	Replicas   int16              `json:"replicas"`
	Settings   map[string]*string `json:"settings"`
}

func createTopic(q *request) (any, error) {
	var t newTopic
	if err := q.decode(&t); err != nil {
		return nil, err
	}
	if err := convertUnits(t.Settings); err != nil {
		return nil, err
	}
	if t.Partitions == 0 {
		t.Partitions = -1
	}
	if t.Replicas == 0 {
		t.Replicas = -1
	}
	admin, err := q.admin()
	if err != nil {
		return nil, err
	}
	made, err := admin.CreateTopics(q.Context(), t.Partitions, t.Replicas, t.Settings, t.Name)
	if err != nil {
		return nil, adminErr("creating topic "+t.Name, err, "")
	}
	one := made[t.Name]
	return nil, adminErr("creating topic "+t.Name, one.Err, one.ErrMessage)
}

func deleteTopic(q *request) (any, error) {
	name := q.PathValue("topic")
	cl, err := q.kafka()
	if err != nil {
		return nil, err
	}
	deleted, err := kadm.NewClient(cl).DeleteTopics(q.Context(), name)
	if err != nil {
		return nil, adminErr("deleting topic "+name, err, "")
	}
	one := deleted[name]
	return nil, adminErr("deleting topic "+name, one.Err, one.ErrMessage)
}

// addPartitions sets how many partitions a topic has. There can't be fewer than before.
func addPartitions(q *request) (any, error) {
	name := q.PathValue("topic")
	if err := q.require(rights.AddPartitions, name); err != nil {
		return nil, err
	}
	var to struct {
		Partitions int `json:"partitions"`
	}
	if err := q.decode(&to); err != nil {
		return nil, err
	}
	if to.Partitions <= 0 {
		return nil, fail(http.StatusUnprocessableEntity, "invalid partitions: got %d, want the new partition count", to.Partitions)
	}
	admin, err := q.admin()
	if err != nil {
		return nil, err
	}
	changed, err := admin.UpdatePartitions(q.Context(), to.Partitions, name)
	if err != nil {
		return nil, adminErr("adding partitions to "+name, err, "")
	}
	one := changed[name]
	return nil, adminErr("adding partitions to "+name, one.Err, one.ErrMessage)
}

// changeTimeout limits how long requests about groups and settings wait for the nodes.
const changeTimeout = 15 * time.Second
