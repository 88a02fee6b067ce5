package console

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/ops/deletion"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// Cut is the deletion of a partition's records before an offset. Records is their number in a preview.
type Cut struct {
	Partition int32 `json:"partition" input:"required"`
	Before    int64 `json:"before" input:"required"`
	Records   int64 `json:"records"`
	// TopicID is the topic of the preview. If it is given, no later topic with the same name loses records.
	TopicID string `json:"topic_id"`
}

// cutter deletes records of one topic.
type cutter struct {
	cluster  kafkaclient.Cluster
	metadata *kafkaclient.Metadata
	topic    string
}

func newCutter(q *request) (*cutter, error) {
	name := q.PathValue("topic")
	if err := q.reserveForTopics(name); err != nil {
		return nil, err
	}
	cl, err := q.kafka()
	if err != nil {
		return nil, err
	}
	c := &cutter{cluster: kafkaclient.Cluster{Client: cl, Timeout: changeTimeout}, topic: name}
	if c.metadata, err = c.cluster.Metadata(q.Context(), name); err != nil {
		return nil, err
	}
	if errors.Is(c.metadata.Topics[name].Err, kerr.UnknownTopicOrPartition) {
		return nil, noTopic(name)
	}
	_, err = c.metadata.Topic(name)
	return c, err
}

func (c *cutter) partition(number int32) (kafkaclient.Partition, error) {
	if err := kafkaclient.CheckPartition(c.topic, len(c.metadata.Topics[c.topic].Partitions), number); err != nil {
		return kafkaclient.Partition{}, fail(http.StatusNotFound, "%v", err)
	}
	return kafkaclient.Partition{Topic: c.topic, Number: number}, nil
}

func (c *cutter) topicID() string { return msg.TopicID(c.metadata.Topics[c.topic].ID).String() }

// choose returns the partition with a number, or all for "".
func (c *cutter) choose(number string) (all []kafkaclient.Partition, _ error) {
	if number == "" {
		for p := range int32(len(c.metadata.Topics[c.topic].Partitions)) {
			all = append(all, kafkaclient.Partition{Topic: c.topic, Number: p})
		}
		return all, nil
	}
	n, err := strconv.ParseInt(number, 10, 32)
	if err != nil {
		return nil, fail(http.StatusUnprocessableEntity, "invalid parameter partition: got %.20q, want an integer from 0", number)
	}
	p, err := c.partition(int32(n))
	return []kafkaclient.Partition{p}, err
}

// beforeOf reads where the records begin that stay. before is time, offset or end, and at the milliseconds since 1970 or the offset.
func beforeOf(before, at string) (deletion.Before, error) {
	switch n, err := strconv.ParseInt(at, 10, 64); {
	case before == "end":
		return deletion.Before{}, nil
	case before != "time" && before != "offset":
		return deletion.Before{}, fail(http.StatusUnprocessableEntity, "invalid parameter before: got %.20q, want time, offset or end",
			before)
	case err != nil || n < 0:
		return deletion.Before{}, fail(http.StatusUnprocessableEntity, "invalid parameter at: got %.20q, want an integer from 0", at)
	case before == "time":
		return deletion.Before{Time: new(time.UnixMilli(n))}, nil
	default:
		return deletion.Before{Offset: &n}, nil
	}
}

// previewCuts responds with a cut for each partition that would lose records. It takes the parameters before, at and partition.
func previewCuts(q *request) (any, error) {
	if err := q.require(rights.DeleteRecords, q.PathValue("topic")); err != nil {
		return nil, err
	}
	given, err := q.query("before", "at", "partition")
	if err != nil {
		return nil, err
	}
	before, err := beforeOf(given.Get("before"), given.Get("at"))
	if err != nil {
		return nil, err
	}
	c, err := newCutter(q)
	if err != nil {
		return nil, err
	}
	partitions, err := c.choose(given.Get("partition"))
	if err != nil {
		return nil, err
	}
	if before.Offset != nil && len(partitions) > 1 {
		return nil, fail(http.StatusUnprocessableEntity, "Each partition has offsets of its own: choose a partition, or a time.")
	}
	cuts := []Cut{}
	for _, cut := range deletion.Plan(q.Context(), c.cluster, c.metadata, partitions, before) {
		if _, ofNode := errors.AsType[*kerr.Error](cut.Err); ofNode {
			return nil, fmt.Errorf("counting the records of partition %d: %w", cut.Number, cut.Err)
		} else if cut.Err != nil {
			return nil, fail(http.StatusUnprocessableEntity, "Partition %d: %v", cut.Number, cut.Err)
		}
		if cut.Records() > 0 {
			cuts = append(cuts, Cut{cut.Number, cut.NewStart, cut.Records(), c.topicID()})
		}
	}
	return cuts, nil
}

// deleteRecords makes exactly the cuts that the client has seen in a preview, so that records which have arrived since then stay.
func deleteRecords(q *request) (any, error) {
	if err := q.require(rights.DeleteRecords, q.PathValue("topic")); err != nil {
		return nil, err
	}
	var body struct {
		Cuts []Cut `json:"cuts"`
	}
	if err := q.decode(&body); err != nil {
		return nil, err
	}
	if len(body.Cuts) == 0 {
		return nil, errNoChange
	}
	c, err := newCutter(q)
	if err != nil {
		return nil, err
	}
	before := map[kafkaclient.Partition]int64{}
	for _, cut := range body.Cuts {
		if cut.TopicID != "" && cut.TopicID != c.topicID() {
			return nil, fail(http.StatusConflict, "The topic %s was deleted and created again since its records were counted. "+
				"Nothing was deleted. Try again to count the new ones.", c.topic)
		}
		p, err := c.partition(cut.Partition)
		if err != nil {
			return nil, err
		}
		if cut.Before < 0 { // to Kafka's protocol, -1 means all
			return nil, fail(http.StatusUnprocessableEntity, "invalid offset for partition %d: got %d, want at least 0", p.Number,
				cut.Before)
		}
		before[p] = cut.Before
	}
	failed := c.cluster.DeleteRecords(q.Context(), c.metadata, before)
	maps.DeleteFunc(failed, func(_ kafkaclient.Partition, o kafkaclient.Offset) bool { return o.Err == nil })
	if len(failed) == 0 {
		return nil, nil
	}
	first := slices.MinFunc(slices.Collect(maps.Keys(failed)), kafkaclient.Partition.Compare)
	what := fmt.Sprintf("deleting records has succeeded in %d of %d partitions, and failed in %s", len(before)-len(failed), len(before),
		first)
	return nil, adminErr(what, failed[first].Err, "")
}
