package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/due"
)

// DeadLetter returns a handler that publishes a message to topic if handle fails or panics, and succeeds once that dead letter is stored.
// If it can't be stored, the handler fails, and the message is not committed. A failure that comes from the member's shutdown, or from the
// loss of the partition, causes no dead letter.
//
// A dead letter has the key, value and headers of its message, and the headers __dlq.errors.topic, .partition, .offset, .group,
// .delivery.count and .message, as those of a queue. Its publisher has opts, and is closed with c.
func DeadLetter(c Client, topic string, handle Handler, opts ...PublisherOption) Handler {
	if topic == "" || configurePublisher(opts).acks != AcksAll {
		return func(context.Context, Message) error {
			return fmt.Errorf("%w: DeadLetter needs a topic, and AcksAll", ErrOption)
		}
	}
	publisher := c.Publisher(append([]PublisherOption{BatchBytes(deadLetterBatchBytes)}, opts...)...)
	return func(ctx context.Context, m Message) error {
		calls := callsOf(ctx)
		failure := calls.attempt(ctx, handle, m)
		switch {
		case failure == nil, errors.Is(failure, errInterrupted):
			return failure
		case errors.Is(context.Cause(ctx), ErrHandlerTimeout): // the message would time out again after each restart
			ctx = context.WithoutCancel(ctx)
		case ctx.Err() != nil:
			return fmt.Errorf("%w: %w", ctx.Err(), failure)
		}
		if m.Topic == topic {
			return fmt.Errorf("%w: group %s reads its own dead-letter topic %s, and has failed with: %v", ErrOption, calls.group, topic,
				failure)
		}
		_, err := publisher.Publish(ctx, newDeadLetter(topic, calls.group, m, failure))
		if errors.Is(err, ErrTooLarge) {
			err = fmt.Errorf("%w; raise that topic's max.message.bytes, and above 1 MB also pass BatchBytes to DeadLetter", err)
		}
		if err != nil {
			return fmt.Errorf("storing the dead letter for offset %d of %v in %s: %w; the handler has failed with: %v", m.Offset,
				TopicPartition{m.Topic, m.Partition}, topic, err, failure)
		}
		calls.warn("a message has failed, and is stored as a dead letter", "topic", m.Topic, "partition", m.Partition, "offset", m.Offset,
			"in", topic, "error", failure)
		calls.reportFailure(ctx, m, failure, topic)
		return nil
	}
}

// deadLetterBatchBytes leaves room for the headers beside the largest message of a publisher with the default BatchBytes.
const deadLetterBatchBytes = 1_010_000

// newDeadLetter leaves out the headers that tell a broker what to do with a message. With its id, the letter of a second group could be
// dropped as a duplicate.
func newDeadLetter(topic, group string, m Message, failure error) Message {
	headers := slices.DeleteFunc(slices.Clone(m.Headers), func(h Header) bool {
		return strings.HasPrefix(h.Key, queue.LetterHeaders) || due.StagingOnly(h.Key) || isMessageID(h)
	})
	reason := failure.Error()
	dying := queue.Dying{Offset: m.Offset, Deliveries: 1, Reason: strings.ToValidUTF8(reason[:min(len(reason), queue.MaxReasonBytes)], "")}
	if retried, ok := errors.AsType[attemptsError](failure); ok {
		dying.Deliveries = retried.attempts
	}
	for _, h := range dying.Headers(group, m.Topic, m.Partition) {
		headers = append(headers, Header{h[0], []byte(h[1])})
	}
	return Message{Topic: topic, Partition: m.Partition, Key: m.Key, Value: m.Value, Headers: headers}
}
