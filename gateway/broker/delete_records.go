package broker

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/broker/route"
)

// errDeletionTimedOut is the outcome for a partition whose leader has not responded in time.
var errDeletionTimedOut = model.ErrorOf(msg.Errorf(kerr.RequestTimedOut,
	"deleting records: the partition's leader has not responded within %v, and may still delete them: try again", defaultChangeTimeout))

// DeleteRecords advances the log start of partitions, on whichever nodes their leaders are. done gets each partition's new log start or its
// error, in the order of the request.
func (b *Broker) DeleteRecords(client *auth.Client, q model.DeletedRecords, done func(model.OffsetsAnswer, error)) {
	if err := model.CheckItems(len(q.Offsets)); err != nil {
		done(model.OffsetsAnswer{}, err)
		return
	}
	out := model.OffsetsAnswer{Offsets: make([]model.Position, len(q.Offsets))}
	g := route.NewGather(b.o.Clock, defaultChangeTimeout, func(int) { done(out, nil) })
	for i, at := range q.Offsets {
		result, deliver := &out.Offsets[i], g.Expect()
		*result = model.Position{Topic: at.Topic, Partition: at.Partition, Offset: -1, Error: errDeletionTimedOut}
		finish := func(logStart int64, err error) {
			failure := model.ErrorOf(model.InPartition("deleting records of", result.Topic, result.Partition, err))
			deliver(func() { result.Offset, result.Error = logStart, failure })
		}
		if err := b.authorize(rights.DeleteRecords, client, "delete-records", at.Topic); err != nil {
			finish(-1, err)
		} else if id, err := b.findDeletable(client, at); err != nil {
			finish(-1, err)
		} else {
			b.deleteAtLeader(id, at.Offset, b.deletions.track(id, at.Offset, b.o.Clock.Now(), b.auditDeletion(client, at, finish)))
		}
	}
	g.Seal()
}

// DeleteRecordsHere advances the log start of a partition that this node leads. It authorizes nothing. With an error, logStart is -1.
func (b *Broker) DeleteRecordsHere(client *auth.Client, topic string, partition int32, offset int64, done func(logStart int64, err error)) {
	at := model.Position{Topic: topic, Partition: partition, Offset: offset}
	id, err := b.findDeletable(client, at)
	if err != nil {
		done(-1, err)
		return
	}
	b.deleteHere(id, offset, b.deletions.track(id, offset, b.o.Clock.Now(), b.auditDeletion(client, at, done)))
}

// auditDeletion returns done, preceded by the line in the audit log.
func (b *Broker) auditDeletion(client *auth.Client, at model.Position, done func(int64, error)) func(int64, error) {
	return func(logStart int64, err error) {
		before := at.Offset
		if before < 0 && err == nil { // the high watermark
			before = logStart
		}
		c := audit.Change{Action: "delete-records", Resource: audit.Topic, Name: at.Topic, Err: err}
		b.o.Audit.Record(audit.Author(client), c.With("partition=%d", at.Partition).With("before_offset=%d", before))
		b.o.Audit.After(func() { done(logStart, err) })
	}
}

// findDeletable looks up a partition, and checks that clients may delete records of its topic.
func (b *Broker) findDeletable(client *auth.Client, at model.Position) (id msg.TopicPartition, err error) {
	image := b.o.Image()
	t, ok := image.Topic(at.Topic)
	switch {
	case !ok:
		return id, msg.Errorf(kerr.UnknownTopicOrPartition, "there is no such topic")
	case at.TopicID != (msg.TopicID{}) && at.TopicID != t.ID:
		return id, msg.Errorf(kerr.UnknownTopicID, "the topic of that name has another id")
	case t.Internal:
		return id, msg.Errorf(kerr.InvalidTopicException, "the topic is internal")
	}
	if cfg := b.o.Configs.Topic(image, t); !cfg.Delete && cfg.Compact {
		return id, msg.Errorf(kerr.PolicyViolation, "its cleanup.policy has no delete")
	}
	// After a switchover, the original would follow.
	if link, exists := image.Link(msg.LinkOf(image.Overrides(msg.TopicResource, t.Name))); exists && !client.IsLink() {
		return id, msg.Errorf(kerr.PolicyViolation, "it is a copy of link %s: delete the records in its source", link.Name)
	}
	if !t.Has(at.Partition) {
		return id, msg.Errorf(kerr.UnknownTopicOrPartition, "there is no such partition")
	}
	return msg.TopicPartition{Topic: t.ID, Partition: at.Partition}, nil
}

var errLeaderMoves = msg.Errorf(kerr.NotLeaderForPartition, "its leader is changing: try again")

func (b *Broker) deleteHere(id msg.TopicPartition, offset int64, done func(int64, error)) {
	p, hosted := b.o.Directory.Partition(id)
	if !hosted {
		done(-1, errLeaderMoves)
		return
	}
	switch state := p.View().State(); {
	case state.Err != nil:
		done(-1, state.Err)
	case !state.ServesAsLeader(b.o.Node, b.o.Clock.Now()):
		done(-1, errLeaderMoves)
	default:
		q := &msg.DeleteRecords{Offset: offset, Done: done}
		if err := p.Post(q); err != nil {
			q.Refuse(err)
		}
	}
}

func (b *Broker) deleteAtLeader(id msg.TopicPartition, offset int64, done func(int64, error)) {
	switch leader := b.Leadership(id).Leader; leader {
	case msg.NoNode:
		done(-1, errLeaderMoves)
	case b.o.Node:
		b.deleteHere(id, offset, done)
	default:
		q := &msg.AdvanceLogStart{Offset: offset}
		q.Done = func(err error) {
			if errors.Is(err, msg.ErrStopped) {
				err = errLeaderMoves
			}
			if err != nil {
				q.LogStart = -1
			}
			done(q.LogStart, err)
		}
		if err := b.o.At(leader, msg.PartitionName(id)).Post(q); err != nil {
			q.Refuse(err)
		}
	}
}
