package publish

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// A leader on another node responds to a publisher directly, so the publisher's node does not know which responses are outstanding. When
// it stops, it sends each leader a mark, to which that responds after all earlier messages. A route keeps their order.

const (
	// stopPollInterval is the interval at which a stop checks whether everything is answered.
	stopPollInterval = 2 * time.Millisecond
	// leadersTimeout limits the wait for other nodes, which may hang, or have a partition that does.
	leadersTimeout = time.Second
	// assumedCommitTime is the time that a node gets for its responses if it has confirmed only that it has read the messages.
	assumedCommitTime = 100 * time.Millisecond
	// lastFlushTimeout is how long the last responses may take to the server, also after the deadline for their appends.
	lastFlushTimeout = 100 * time.Millisecond
)

// Finish waits until the messages that the server has passed on have their responses, also those of leaders on other nodes that are
// not silent. When ctx ends, it responds with an error where this node is the leader.
func (api *API) Finish(ctx context.Context, silent []msg.NodeID) error {
	err := await(ctx, api.conn.Flush)
	if err == nil {
		err = api.awaitCondition(ctx, func() bool { return api.parked.Load() == 0 })
	}
	if err == nil {
		answered := make(chan struct{})
		api.onReader(func() {
			if !api.afterResponses(func() { close(answered) }) {
				close(answered)
			}
		})
		api.awaitLeaders(ctx, silent)
		err = wait(ctx, answered)
	}
	if err != nil {
		api.abandon()
		return fmt.Errorf("finishing the messages of NATS publishers: %w", err)
	}
	return nil
}

// afterResponses is unanswered.after for all messages read so far. It must be called on the reading goroutine.
func (api *API) afterResponses(f func()) bool {
	api.postCollected()
	return api.unanswered.after(f)
}

// answerMark responds to a protocol.Mark.
func (api *API) answerMark(m *wire.Message, value []byte) {
	reply := bytes.Clone(m.Reply)
	if string(value) != protocol.MarkAnswered ||
		!api.afterResponses(func() { api.conn.Publish(reply, nil, []byte(protocol.MarkAnswered)) }) {
		api.conn.Publish(reply, nil, nil)
	}
}

// awaitLeaders waits until other nodes have responded to what was sent to them so far.
func (api *API) awaitLeaders(ctx context.Context, silent []msg.NodeID) {
	subjects := api.subjectsOfOtherNodes(silent)
	if len(subjects) == 0 {
		return
	}
	left, over := len(subjects), make(chan struct{}, 1)
	end := func() {
		select {
		case over <- struct{}{}:
		default:
		}
	}
	count := func() { // on the reading goroutine
		left--
		if left == 0 {
			end()
		}
	}
	inbox := api.inbox + "stop"
	defer api.conn.Subscribe(inbox, "", func(m *wire.Message) {
		if string(m.Payload) == protocol.MarkAnswered {
			count()
		} else { // a node with too many waiting marks responds at once
			api.o.Clock.AfterFunc(assumedCommitTime, func() { api.onReader(count) })
		}
	}).Close()
	for _, subject := range subjects {
		api.conn.PublishReply([]byte(subject), []byte(inbox), markHeader(protocol.MarkAnswered), nil)
	}
	defer api.o.Clock.AfterFunc(leadersTimeout, end).Stop()
	_ = wait(ctx, over) // the caller sees the end of ctx, too
}

// subjectsOfOtherNodes returns the subject of one partition for each other node that leads any, and is not omitted.
func (api *API) subjectsOfOtherNodes(omitted []msg.NodeID) (subjects []string) {
	image, found := api.o.Image(), map[msg.NodeID]bool{api.o.Node: true}
	for _, id := range omitted {
		found[id] = true
	}
	nodes := len(image.Nodes())
	for _, t := range image.Topics() {
		for p := int32(0); t.Has(p) && len(found) < nodes; p++ {
			at, known := api.o.Directory.Leadership(msg.TopicPartition{Topic: t.ID, Partition: p})
			if !known || at.Leader == msg.NoNode || found[at.Leader] || t.Internal {
				continue
			}
			if subject := protocol.LeaderSubject(t.Name, p); api.o.HasSubscribers(subject) {
				found[at.Leader], subjects = true, append(subjects, subject)
			}
		}
	}
	return subjects
}

// abandon responds to the publishers that still wait for a partition of this node.
func (api *API) abandon() {
	for _, q := range api.unanswered.appends() {
		q.giveUp(msg.Errorf(kerr.RequestTimedOut,
			"publishing to partition %d of %s: it was not committed before node %d stopped; whether it will be is unknown",
			q.appender.id.Partition, q.appender.topic, api.o.Node))
	}
}

// Flush calls done when the responses so far have reached the server.
func (api *API) Flush(done func()) { api.conn.Flush(done) }

// Withdraw has the contract of led.Subjects.Withdraw.
func (api *API) Withdraw() { api.interest.led.Withdraw() }

// Close stops accepting messages, waits until those in flight are done or ctx ends, and closes the connections.
func (api *API) Close(ctx context.Context) error {
	api.interest.close()
	api.conn.CloseSubscriptions()
	err := await(ctx, api.conn.Flush)
	if err == nil {
		err = api.awaitCondition(ctx, func() bool { return api.held() <= 0 })
	}
	api.abandon()
	if !errors.Is(err, context.Canceled) {
		flushing, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastFlushTimeout)
		defer cancel()
		_ = await(flushing, api.conn.Flush) // a client that misses its response repeats the request
	}
	close(api.closing)
	api.conn.Close()
	if api.replies != nil {
		api.replies.Close()
	}
	if err != nil {
		return fmt.Errorf("closing the NATS API for publishing: %w", err)
	}
	return nil
}

// await waits until start has called done, or ctx ends.
func await(ctx context.Context, start func(done func())) error {
	over := make(chan struct{})
	start(func() { close(over) })
	return wait(ctx, over)
}

func (api *API) awaitCondition(ctx context.Context, holds func() bool) error {
	for !holds() {
		if err := await(ctx, func(done func()) { api.o.Clock.AfterFunc(stopPollInterval, done) }); err != nil {
			return err
		}
	}
	return nil
}

func wait(ctx context.Context, done chan struct{}) error {
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
