package console

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// target says to where the offsets of a group are to be reset.
type target struct {
	// to is start, end, time or offset. at is the time in milliseconds since 1970, or the offset.
	to string
	at int64
	// topic and partition restrict the reset, unless they are "" and -1. Without them it concerns all partitions of the topics
	// in which the group has committed offsets.
	topic     string
	partition int32
}

// targetOf reads a target from the parameters of a request: to, at, topic and partition.
func targetOf(q *request) (*target, error) {
	given, err := q.query("to", "at", "topic", "partition")
	if err != nil {
		return nil, err
	}
	t := &target{to: given.Get("to"), topic: given.Get("topic"), partition: -1}
	if !slices.Contains([]string{"start", "end", "time", "offset"}, t.to) {
		return nil, fail(http.StatusUnprocessableEntity, "invalid parameter to: got %q, want start, end, time or offset", t.to)
	}
	if t.to == "time" || t.to == "offset" {
		if t.at, err = strconv.ParseInt(given.Get("at"), 10, 64); err != nil {
			return nil, fail(http.StatusUnprocessableEntity, "invalid parameter at: got %q, want an integer", given.Get("at"))
		}
	}
	if number := given.Get("partition"); number != "" {
		n, err := strconv.ParseInt(number, 10, 32)
		if err != nil || n < 0 {
			return nil, fail(http.StatusUnprocessableEntity, "invalid parameter partition: got %q, want an integer from 0", number)
		}
		if t.topic == "" {
			return nil, fail(http.StatusUnprocessableEntity, "the parameter partition needs the parameter topic")
		}
		t.partition = int32(n)
	}
	return t, nil
}

// MovedOffset is the change of a committed offset. From is -1 if there was none.
type MovedOffset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	To        int64  `json:"to"`
	// Skipped records are not read by the group, Again are read once more. Without a committed offset, Skipped counts from the start of
	// the log. Lag is the one after the reset.
	Skipped int64 `json:"skipped"`
	Again   int64 `json:"again"`
	Lag     int64 `json:"lag"`
}

// previewOffsets returns what a reset would change.
func previewOffsets(q *request) (any, error) {
	t, err := targetOf(q)
	if err != nil {
		return nil, err
	}
	admin, err := q.admin()
	if err != nil {
		return nil, err
	}
	name := q.PathValue("group")
	committed, _, err := overview.Positions(q.Context(), admin, name)
	if err != nil {
		return nil, adminErr("reading the committed offsets of group "+name, err, "")
	}
	topics := committed.Partitions().Topics()
	if t.topic != "" {
		topics = []string{t.topic}
	}
	if len(topics) == 0 {
		return []MovedOffset{}, nil
	}
	if err := q.reserveForTopics(topics...); err != nil {
		return nil, err
	}
	wanted, err := t.partitions(q, admin, topics)
	if err != nil {
		return nil, err
	}
	return t.plan(q, admin, wanted, committed)
}

// partitions returns those of the topics that are to be reset, whether the group has committed offsets for them or not.
func (t *target) partitions(q *request, admin *kadm.Client, topics []string) (kadm.TopicsSet, error) {
	listed, err := admin.ListTopicsWithInternal(q.Context(), topics...)
	if err != nil {
		return nil, adminErr("looking up the topics", err, "")
	}
	wanted := kadm.TopicsSet{}
	for _, name := range topics {
		switch topic := listed[name]; {
		case t.topic == "" && errors.Is(topic.Err, kerr.UnknownTopicOrPartition): // it was deleted
		case topic.Err != nil:
			return nil, adminErr("looking up topic "+name, topic.Err, "")
		case t.partition < 0:
			wanted.Add(name, topic.Partitions.Numbers()...)
		case int(t.partition) < len(topic.Partitions):
			wanted.Add(name, t.partition)
		default:
			return nil, fail(http.StatusNotFound, "The topic %s has no partition %d.", name, t.partition)
		}
	}
	return wanted, nil
}

// plan finds the new offset of each partition. Offsets outside of a log are replaced by the nearest one in it.
func (t *target) plan(q *request, admin *kadm.Client, wanted kadm.TopicsSet, committed kadm.OffsetResponses) ([]MovedOffset, error) {
	moves := []MovedOffset{}
	if len(wanted) == 0 {
		return moves, nil
	}
	at := overview.Position{End: t.to == "end"}
	switch t.to {
	case "offset":
		at.Offset = &t.at
	case "time":
		at.Time = new(time.UnixMilli(t.at))
	}
	ranges, err := overview.FindRanges(q.Context(), admin, at, wanted.Topics()...)
	if err != nil {
		return nil, adminErr("finding the offsets of the logs", err, "")
	}
	for _, p := range wanted.Sorted() {
		for _, n := range p.Partitions {
			r, exists, err := ranges.Of(p.Topic, n)
			if !exists {
				err = kerr.UnknownTopicOrPartition // to leave it out would reset only a part
			}
			if err != nil {
				return nil, adminErr(fmt.Sprintf("finding the offsets of %s, partition %d", p.Topic, n), err, "")
			}
			m := MovedOffset{Topic: p.Topic, Partition: n, From: -1, To: r.At, Lag: r.End - r.At}
			if o, ok := committed.Lookup(p.Topic, n); ok {
				m.From = o.At
			}
			from := r.Nearest(m.From)
			m.Skipped, m.Again = max(m.To-from, 0), max(from-m.To, 0)
			moves = append(moves, m)
		}
	}
	return moves, nil
}

// NewOffset is an offset to commit.
type NewOffset struct {
	Topic     string `json:"topic" input:"required"`
	Partition int32  `json:"partition" input:"required"`
	Offset    int64  `json:"offset" input:"required"`
}

// commitOffsets sets exactly the offsets that the client has seen in a preview.
func commitOffsets(q *request) (any, error) {
	if err := q.require(rights.CommitOffsets, q.PathValue("group")); err != nil {
		return nil, err
	}
	var body struct {
		Offsets []NewOffset `json:"offsets"`
	}
	if err := q.decode(&body); err != nil {
		return nil, err
	}
	if len(body.Offsets) == 0 {
		return nil, errNoChange
	}
	admin, err := q.admin()
	if err != nil {
		return nil, err
	}
	name, offsets := q.PathValue("group"), kadm.Offsets{}
	for _, o := range body.Offsets {
		if o.Offset < 0 || o.Partition < 0 {
			return nil, fail(http.StatusUnprocessableEntity, "invalid offset %d for partition %d of %s: both must be at least 0", o.Offset,
				o.Partition, o.Topic)
		}
		offsets.Add(kadm.Offset{Topic: o.Topic, Partition: o.Partition, At: o.Offset, LeaderEpoch: -1})
	}
	answers, err := admin.CommitOffsets(q.Context(), name, offsets)
	if err != nil {
		return nil, adminErr("committing offsets of group "+name, err, "")
	}
	failed := slices.DeleteFunc(answers.Sorted(), func(o kadm.OffsetResponse) bool { return o.Err == nil })
	if len(failed) == 0 {
		return nil, nil
	}
	if errors.Is(failed[0].Err, kerr.GroupIDNotFound) { // as a share group responds
		return nil, setShareStarts(q, admin, name, offsets)
	}
	if errors.Is(failed[0].Err, kerr.UnknownMemberID) {
		return nil, fail(http.StatusConflict, "The group %s has members, which would continue at their own positions. Stop them first.",
			name)
	}
	return nil, adminErr("committing an offset of group "+name+" for "+failed[0].Topic, failed[0].Err, "")
}
