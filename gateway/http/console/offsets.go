package console

import (
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/gateway/ops/reset"
)

// target says to where the offsets of a group are to be reset.
type target struct {
	at overview.Position
	// topic and partitions restrict the reset, unless they are empty. Without them it concerns all partitions of the topics
	// in which the group has committed offsets.
	topic      string
	partitions []int32
}

// targetOf reads a target from the parameters of a request: to, at, topic and partition.
func targetOf(q *request) (*target, error) {
	given, err := q.query("to", "at", "topic", "partition")
	if err != nil {
		return nil, err
	}
	t := &target{topic: given.Get("topic")}
	at, err := strconv.ParseInt(given.Get("at"), 10, 64)
	switch to := given.Get("to"); {
	case to == "start" || to == "end":
		t.at.End = to == "end"
	case to != "time" && to != "offset":
		return nil, fail(http.StatusUnprocessableEntity, "invalid parameter to: got %q, want start, end, time or offset", to)
	case err != nil:
		return nil, fail(http.StatusUnprocessableEntity, "invalid parameter at: got %q, want an integer", given.Get("at"))
	case to == "time":
		t.at.Time = new(time.UnixMilli(at))
	default:
		t.at.Offset = &at
	}
	if number := given.Get("partition"); number != "" {
		n, err := strconv.ParseInt(number, 10, 32)
		if err != nil || n < 0 {
			return nil, fail(http.StatusUnprocessableEntity, "invalid parameter partition: got %q, want an integer from 0", number)
		}
		if t.topic == "" {
			return nil, fail(http.StatusUnprocessableEntity, "the parameter partition needs the parameter topic")
		}
		t.partitions = []int32{int32(n)}
	}
	return t, nil
}

// MovedOffset is the change of a committed offset.
type MovedOffset struct {
	reset.Move
	// Skipped records are not read by the group, Again are read once more. Without a committed offset, Skipped counts from the start of
	// the log. Lag is the one after the reset.
	Skipped int64 `json:"skipped"`
	Again   int64 `json:"again"`
	Lag     int64 `json:"lag"`
	// Outside is set if the log does not have the chosen offset, so that To is its start or its end.
	Outside bool `json:"outside,omitempty"`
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
	committed, share, err := overview.Positions(q.Context(), admin, name)
	if err == nil && t.topic == "" {
		cl, _ := q.kafka() // admin has connected it
		err = kafkaclient.CheckSeesOffsets(q.Context(), cl, name, share)
	}
	if errors.Is(err, kafkaclient.ErrHiddenOffsets) {
		return nil, fail(http.StatusForbidden, "The group has offsets in topics that you may not describe. Choose one topic to reset.")
	} else if err != nil {
		return nil, adminErr("reading the committed offsets of group "+name, err, "")
	}
	topics, chosen := committed.Partitions().Topics(), map[string][]int32{}
	if t.topic != "" {
		topics, chosen[t.topic] = []string{t.topic}, t.partitions
	}
	if err := q.reserveForTopics(topics...); err != nil {
		return nil, err
	}
	moves, err := reset.Plan(q.Context(), admin, committed, chosen, t.at)
	switch failed, _ := errors.AsType[reset.TopicError](err); {
	case failed.NoTopic:
		return nil, adminErr("looking up topic "+t.topic, kerr.UnknownTopicOrPartition, "")
	case failed.NoPartition:
		return nil, fail(http.StatusNotFound, "The topic %s has no partition %d.", t.topic, t.partitions[0])
	}
	if err := reset.CheckRequested(moves); err != nil {
		return nil, fail(http.StatusUnprocessableEntity, "%v", err)
	}
	shown := []MovedOffset{}
	for _, m := range moves {
		from := m.Log.Nearest(m.From)
		shown = append(shown, MovedOffset{Move: m, Skipped: max(m.To-from, 0), Again: max(from-m.To, 0), Lag: m.Log.End - m.To,
			Outside: m.To != m.Requested})
	}
	return shown, err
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
	name, moves := q.PathValue("group"), make([]reset.Move, 0, len(body.Offsets))
	for _, o := range body.Offsets {
		if o.Offset < 0 || o.Partition < 0 {
			return nil, fail(http.StatusUnprocessableEntity, "invalid offset %d for partition %d of %s: both must be at least 0", o.Offset,
				o.Partition, o.Topic)
		}
		moves = append(moves, reset.Move{Topic: o.Topic, Partition: o.Partition, To: o.Offset})
	}
	err = reset.Commit(q.Context(), admin, name, false, moves)
	switch {
	case errors.Is(err, kerr.NonEmptyGroup):
		err = fail(http.StatusConflict, "The group %s has workers. Stop them, and wait %v.", name, msg.ShareReportLife)
	case errors.Is(err, kerr.UnknownMemberID):
		err = fail(http.StatusConflict, "The group %s has members, which would continue at their own positions. Stop them first.", name)
	}
	return nil, err
}
