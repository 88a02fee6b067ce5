package console

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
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
}

// TopicDetails is the answer to GET topics/{topic}.
type TopicDetails struct {
	Topic
	Parts []Partition `json:"parts"`
	// ReadOnly is set for the copy of a cluster link. Link is the name of that link, "" if the client may not see the topic's configs.
	ReadOnly bool   `json:"read_only"`
	Link     string `json:"link"`
}

// listTopics answers with all topics that the client may describe.
func listTopics(q *request) (any, error) {
	if err := q.reserveForAllPartitions(); err != nil {
		return nil, err
	}
	all, err := q.describeTopics()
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
	all, err := q.describeTopics(q.PathValue("topic"))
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

// describeTopics returns topics, sorted by name: those with the given names, of which each must exist, or all. What is not answered in
// time is left out of them.
func (q *request) describeTopics(names ...string) ([]TopicDetails, error) {
	admin, err := q.admin()
	if err != nil {
		return nil, err
	}
	found, err := admin.Metadata(q.Context(), names...)
	if err != nil {
		return nil, err
	}
	topics := found.Topics.Sorted()
	for _, t := range topics {
		if len(names) > 0 && errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
			return nil, noTopic(t.Topic)
		} else if len(names) > 0 && t.Err != nil {
			return nil, adminErr("topic "+t.Topic, t.Err, "")
		}
	}
	ctx, cancel := context.WithTimeout(q.Context(), collectTimeout)
	defer cancel()
	var starts, ends kadm.ListedOffsets
	var sizes kadm.DescribedAllLogDirs
	var retention map[string]map[string]string
	var set kadm.TopicsSet
	if len(names) > 0 {
		set = found.Topics.TopicsSet()
	}
	var asked errgroup.Group
	// With an error, there is what the others have answered.
	asked.Go(func() error { starts, _ = admin.ListStartOffsets(ctx, names...); return nil })
	asked.Go(func() error { ends, _ = admin.ListEndOffsets(ctx, names...); return nil })
	asked.Go(func() error { sizes, _ = admin.DescribeAllLogDirs(ctx, set); return nil })
	asked.Go(func() error { retention = retentionConfigs(ctx, q.connected, topics); return nil })
	_ = asked.Wait() // none of them fails

	bytes := largestReplicas(sizes)
	list := make([]TopicDetails, 0, len(topics))
	for _, t := range topics {
		configs := retention[t.Topic]
		one := TopicDetails{Topic: Topic{Name: t.Topic, Internal: t.IsInternal, Partitions: len(t.Partitions),
			Policy: configs["cleanup.policy"], RetentionMs: configs["retention.ms"], RetentionBytes: configs["retention.bytes"]}}
		for _, p := range t.Partitions.Sorted() {
			part := Partition{Partition: p.Partition, Leader: p.Leader, Replicas: p.Replicas, InSync: p.ISR, Start: -1, End: -1, Bytes: -1}
			if from, ok := starts.Lookup(t.Topic, p.Partition); ok && from.Err == nil {
				part.Start = from.Offset
			}
			if to, ok := ends.Lookup(t.Topic, p.Partition); ok && to.Err == nil {
				part.End = to.Offset
			}
			if size, known := bytes[place{t.Topic, p.Partition}]; known {
				part.Bytes = size
			}
			one.add(part)
		}
		list = append(list, one)
	}
	return list, nil
}

// add adds a partition, and what is known of it to the sums.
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
	t.Parts = append(t.Parts, p)
}

// place identifies a partition.
type place struct {
	topic     string
	partition int32
}

// largestReplicas returns the size of the largest replica of each partition: the others may be catching up.
func largestReplicas(nodes kadm.DescribedAllLogDirs) map[place]int64 {
	all := map[place]int64{}
	nodes.Each(func(dir kadm.DescribedLogDir) {
		dir.Topics.Each(func(p kadm.DescribedLogDirPartition) {
			if at := (place{p.Topic, p.Partition}); !p.IsFuture {
				all[at] = max(all[at], p.Size)
			}
		})
	})
	return all
}

// retentionConfigs returns the configs that decide how long records are kept, by topic and name. It leaves out the topics whose configs
// the client may not see.
func retentionConfigs(ctx context.Context, cl *kgo.Client, topics []kadm.TopicDetail) map[string]map[string]string {
	names := []string{"cleanup.policy", "retention.ms", "retention.bytes"}
	ask := kmsg.NewPtrDescribeConfigsRequest()
	for _, t := range topics {
		one := kmsg.NewDescribeConfigsRequestResource()
		one.ResourceType, one.ResourceName, one.ConfigNames = kmsg.ConfigResourceTypeTopic, t.Topic, names
		ask.Resources = append(ask.Resources, one)
	}
	all := map[string]map[string]string{}
	if len(topics) == 0 {
		return all
	}
	answer, err := ask.RequestWith(ctx, cl)
	if err != nil {
		return all
	}
	for _, r := range answer.Resources {
		all[r.ResourceName] = map[string]string{}
		for _, c := range r.Configs {
			if c.Value != nil {
				all[r.ResourceName][c.Name] = *c.Value
			}
		}
	}
	return all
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
	admin, err := q.admin()
	if err != nil {
		return nil, err
	}
	deleted, err := admin.DeleteTopics(q.Context(), name)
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
