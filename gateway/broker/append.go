package broker

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/remote"
	"github.com/troupe/troupe/gateway/broker/produce"
)

// Queues returns the queues of this node's partitions, for a protocol that gathers records itself. They authorize nothing.
func (b *Broker) Queues() *produce.Queues { return b.queues }

// Append makes one attempt to append to a partition of topic, on whichever node leads it. It authorizes and charges nothing: clients
// use Publish. It keeps the batches, also beyond a timeout. done is called once, on any goroutine, possibly before Append returns, and
// must not block.
//
// Errors name the partition. After LEADER_NOT_AVAILABLE and THROTTLING_QUOTA_EXCEEDED nothing was appended, and a later attempt may
// succeed. After REQUEST_TIMED_OUT, NOT_LEADER_OR_FOLLOWER and NETWORK_EXCEPTION the outcome is unknown. Appends that are in flight
// together may overtake each other.
func (b *Broker) Append(topic string, q msg.AppendRecords, timeout time.Duration, done func(msg.AppendedRecords, error)) {
	partition := q.Partition.Partition // finish must not keep the batches
	finish := func(a msg.AppendedRecords, err error) {
		for i := range a.Records {
			a.Records[i].Err = produce.InPartition(topic, partition, a.Records[i].Err)
		}
		done(a, produce.InPartition(topic, partition, err))
	}
	if err := b.beginAppend(topic, q, timeout, finish); err != nil {
		finish(msg.AppendedRecords{}, err)
	}
}

// beginAppend returns an error if it has sent nothing.
func (b *Broker) beginAppend(topic string, q msg.AppendRecords, timeout time.Duration, done func(msg.AppendedRecords, error)) error {
	if t, exists := b.o.Image().TopicByID(q.Partition.Topic); !exists || !t.Has(q.Partition.Partition) {
		return msg.Errorf(kerr.UnknownTopicOrPartition, "there is no such partition, or its topic was deleted")
	}
	switch leader := b.Leadership(q.Partition).Leader; {
	case leader == b.o.Node:
		return b.appendHere(q, timeout, done)
	case leader != msg.NoNode:
		return b.appendThere(leader, q, timeout, done)
	}
	return produce.ErrNoLeader(topic, q.Partition.Partition)
}

func (b *Broker) appendHere(q msg.AppendRecords, timeout time.Duration, done func(msg.AppendedRecords, error)) error {
	r, err := b.queues.Accept(q, len(q.Batches))
	if err != nil {
		return err
	}
	var waiting atomic.Pointer[func(msg.AppendedRecords, error)] // the partition must not keep a caller that has timed out
	waiting.Store(&done)
	finish := func(a msg.AppendedRecords, err error) {
		if done := waiting.Swap(nil); done != nil {
			(*done)(a, err)
		}
	}
	timer := b.o.Clock.AfterFunc(timeout, func() {
		finish(msg.AppendedRecords{}, msg.NotAnsweredf("the records were not committed in time; whether they will be is unknown"))
	})
	r.Append(q.Batches, func(a msg.AppendedRecords, err error) {
		timer.Stop()
		finish(a, err)
	})
	return nil
}

func (b *Broker) appendThere(leader msg.NodeID, q msg.AppendRecords, timeout time.Duration, done func(msg.AppendedRecords, error)) error {
	_, err := b.o.Calls.Send(remote.Request{
		To: leader, Service: remote.Append, Head: remote.EncodeAppend(&q), Body: [][]byte{q.Batches}, Timeout: timeout,
		Done: func(head, body []byte, err error) {
			if err != nil {
				done(msg.AppendedRecords{}, undeliveredAppend(leader, err))
			} else if err := remote.ParseError(head); err != nil {
				done(msg.AppendedRecords{}, err)
			} else {
				done(remote.DecodeAppended(body))
			}
		},
	})
	return undeliveredAppend(leader, err)
}

// undeliveredAppend converts an error of the transport. Unlike a partition's, its NOT_LEADER_OR_FOLLOWER proves that nothing was appended.
func undeliveredAppend(leader msg.NodeID, err error) error {
	if errors.Is(err, kerr.NotLeaderForPartition) || errors.Is(err, msg.ErrStopped) || errors.Is(err, msg.ErrMailboxFull) {
		return msg.Errorf(kerr.LeaderNotAvailable,
			"node %d, which leads the partition, can't be reached at the moment; nothing was appended, try again", leader)
	}
	return err
}

// serveAppend appends for the broker of another node, which has authorized and charged its client.
func (b *Broker) serveAppend(in *remote.Incoming) {
	respond := func(a msg.AppendedRecords, err error) {
		in.Respond(remote.AppendError(nil, err), [][]byte{remote.EncodeAppended(&a)}, nil)
	}
	q, err := remote.DecodeAppend(in.Head)
	var r *produce.Request
	if err == nil {
		r, err = b.queues.Accept(q, in.Size)
	}
	if err != nil {
		in.Fail(err)
		return
	}
	in.Receive(func(batches []byte, err error) {
		if err != nil {
			r.Release()
			return
		}
		b.o.Clock.AfterFunc(0, func() { r.Append(batches, respond) }) // the validation must not delay the link
	})
}
