package route

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// Kind is a kind of coordinators.
type Kind struct {
	// Topic stores their state.
	Topic string
	// partition returns the partition of the topic that a key hashes to.
	partition func(key string, partitions int) int32
	// actor returns the name of the coordinator for a partition of the topic.
	actor func(partition int32) string
	// key names one of the things that they coordinate, and keys several, for error messages.
	key, keys string
}

// The kinds of coordinators.
var (
	Groups       = &Kind{msg.OffsetsTopic, msg.GroupPartition, msg.GroupCoordinator, "group %s", "groups"}
	Transactions = &Kind{msg.TransactionsTopic, msg.TransactionPartition, msg.TransactionCoordinator, "transactional id %q",
		"transactional ids"}
)

// Request is a request to a coordinator.
type Request interface {
	msg.Request
	Slot() *msg.Completion
}

// Leaders knows the leaders of partitions, like msg.Directory.
type Leaders interface {
	Leadership(tp msg.TopicPartition) (msg.Leadership, bool)
}

// Router sends requests to coordinators, on whichever node they are. It has no state.
type Router struct {
	// Image returns the cluster metadata as this node knows it.
	Image   func() *metadata.Image
	Leaders Leaders
	// At finds an actor on any node.
	At    msg.Locate
	Clock clock.Clock

	// If hosted is set, requests stay on node, whose partitions it has.
	node   msg.NodeID
	hosted msg.Directory
}

// Local returns a router that only reaches the coordinators of this node, and answers NOT_COORDINATOR for the others. That is what
// Kafka's clients expect, as they find coordinators themselves.
func (r Router) Local(node msg.NodeID, hosted msg.Directory) Router {
	r.node, r.hosted = node, hosted
	return r
}

// Send sends a request to the coordinator of a key. done is called once, on any goroutine. After NOT_COORDINATOR,
// COORDINATOR_NOT_AVAILABLE or COORDINATOR_LOAD_IN_PROGRESS the sender can try again, with a new request.
func (r Router) Send(kind *Kind, key string, q Request, done func(error)) {
	id, exists := kind.PartitionOf(r.Image(), key)
	switch {
	case exists:
		r.post(target{kind, id.Topic, id.Partition, key}, q, done)
	case r.hosted != nil:
		done(msg.Errorf(kerr.NotCoordinator, "there is no topic %s yet: send FindCoordinator first", kind.Topic))
	case kind == Transactions:
		done(msg.Errorf(kerr.CoordinatorNotAvailable, "there are no transactions yet: send FindCoordinator for transactional id %q first",
			key))
	default:
		done(msg.Errorf(kerr.GroupIDNotFound, "there is no group %s: no client has ever joined one", key))
	}
}

// PartitionOf returns the partition whose leader coordinates a key, or false if the kind's topic does not exist yet.
func (k *Kind) PartitionOf(image *metadata.Image, key string) (msg.TopicPartition, bool) {
	topic, exists := image.Topic(k.Topic)
	if !exists {
		return msg.TopicPartition{}, false
	}
	return msg.TopicPartition{Topic: topic.ID, Partition: k.partition(key, len(topic.Partitions))}, true
}

// SendToPartition is like Send, for the coordinator of a partition of the kind's topic.
func (r Router) SendToPartition(kind *Kind, id msg.TopicPartition, q Request, done func(error)) {
	r.post(target{kind: kind, topic: id.Topic, partition: id.Partition}, q, done)
}

// AddToTransaction sends a request to add partitions to a transaction, or to verify them. It can be repeated without harm, so a
// response that was lost between two nodes is reported as COORDINATOR_NOT_AVAILABLE.
func (r Router) AddToTransaction(q *msg.AddToTransaction) {
	id, done := q.Producer.TransactionalID, q.Done
	r.Send(Transactions, id, q, func(err error) {
		if errors.Is(err, kerr.UnknownServerError) {
			err = msg.Errorf(kerr.CoordinatorNotAvailable, "the coordinator of transactional id %q has not responded: %v", id, err)
		}
		done(err)
	})
}

// target is a coordinator. key is empty if the request is not about one key.
type target struct {
	kind      *Kind
	topic     msg.TopicID
	partition int32
	key       string
}

func (t target) String() string {
	if t.key == "" {
		return "the coordinator of some " + t.kind.keys
	}
	return "the coordinator of " + fmt.Sprintf(t.kind.key, t.key)
}

func (r Router) post(to target, q Request, done func(error)) {
	node, local := r.node, r.hosted != nil
	if !local {
		led, known := r.Leaders.Leadership(msg.TopicPartition{Topic: to.topic, Partition: to.partition})
		if node = led.Leader; !known || node == msg.NoNode {
			done(msg.Errorf(kerr.CoordinatorNotAvailable, "%s is being elected: try again", to))
			return
		}
	}
	q.Slot().Done = func(err error) { done(to.clientError(err, local)) }
	if err := r.At(node, to.kind.actor(to.partition)).Post(q); err != nil {
		q.Refuse(err)
	}
}

// clientError replaces the error of a coordinator's mailbox by one on which clients retry in the right way. Another node reports a
// stopped actor as NOT_LEADER_OR_FOLLOWER.
func (t target) clientError(err error, local bool) error {
	full, gone := errors.Is(err, msg.ErrMailboxFull), errors.Is(err, msg.ErrStopped) || errors.Is(err, kerr.NotLeaderForPartition)
	switch {
	case full && local:
		return msg.Errorf(kerr.CoordinatorLoadInProgress, "the coordinator is overloaded: try again")
	case full:
		return msg.Errorf(kerr.CoordinatorLoadInProgress, "%s has too much to do: try again", t)
	case gone && local:
		return msg.Errorf(kerr.NotCoordinator, "the coordinator is not on this node: send FindCoordinator")
	case gone:
		return msg.Errorf(kerr.NotCoordinator, "%s moves: try again", t)
	}
	return err
}
