package client

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/due"
)

// DeadLetter returns a handler that publishes a message to topic if handle fails or panics, and succeeds once that dead letter is stored.
// If it can't be stored, the handler fails, and the message is not committed. A failure that comes from the member's shutdown, or from a
// rebalance, causes no dead letter. Any error during a shutdown may come from it, so then only Reject and a panic cause one. A message
// whose context had ended before it was passed in, as late in a batch, gets none either.
//
// A dead letter has the key, value and headers of its message, and the headers __dlq.errors.topic, .partition, .offset, .group,
// .delivery.count and .message, as those of a queue. Its publisher has opts, and is closed with c. A dead letter that is too
// large is sent again, alone and compressed with zstd, unless opts choose another codec. If it still exceeds the 1 MiB that NATS carries,
// its value is left out, and if need be its key and its own headers. The header __dlq.errors.omitted says so, and where the original is.
//
// `troupe group redrive GROUP --dead-letter-topic TOPIC` sends the letters back.
func DeadLetter(c Client, topic string, handle Handler, opts ...PublisherOption) Handler {
	if topic == "" || configurePublisher(opts).acks != AcksAll {
		return func(context.Context, Message) error {
			return fmt.Errorf("%w: DeadLetter needs a topic, and AcksAll", ErrOption)
		}
	}
	publisher := c.Publisher(append([]PublisherOption{BatchBytes(deadLetterBatchBytes)}, opts...)...)
	return func(ctx context.Context, m Message) error {
		call := callOf(ctx)
		calls := call.calls
		late := ctx.Err() != nil // earlier messages of a batch have used up the time
		failure := calls.attempt(ctx, handle, m)
		if failure == nil {
			return nil
		}
		switch reason := call.interruptionOf(failure); {
		case reason != nil:
			return withReason(reason, failure)
		case late && errors.Is(context.Cause(ctx), ErrHandlerTimeout):
			return fmt.Errorf("%w before it got to offset %d: raise HandlerTimeout (%v), or lower BatchSize", ErrHandlerTimeout, m.Offset,
				calls.limits.timeout)
		case errors.Is(context.Cause(ctx), ErrHandlerTimeout): // the message would time out again after each restart
			ctx = context.WithoutCancel(ctx)
			failure = fmt.Errorf("HandlerTimeout or JobTimeout has ended the call after %v: %w", calls.limits.timeout, failure)
		case ctx.Err() != nil:
			return fmt.Errorf("%w: %w", ctx.Err(), failure)
		}
		if m.Topic == topic {
			return fmt.Errorf("%w: group %s reads its own dead-letter topic %s, and has failed with: %v", ErrOption, calls.group, topic,
				failure)
		}
		letter := newDeadLetter(topic, calls.group, m, failure)
		_, err := publisher.Publish(ctx, letter)
		if errors.Is(err, ErrTooLarge) {
			err = publishLargeLetter(ctx, c, letter, m, opts)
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

// publishLargeLetter is for a message that has fitted into its own topic only because its producer has compressed it, or into a topic with
// a higher limit.
func publishLargeLetter(ctx context.Context, c Client, letter, original Message, opts []PublisherOption) error {
	publisher := c.Publisher(append([]PublisherOption{BatchBytes(math.MaxInt32), Compress("zstd")}, opts...)...)
	_, err := publisher.Publish(ctx, letter)
	if exceedsPayload(err) {
		letter.Value = []byte{} // nil would be a tombstone
		_, err = publisher.Publish(ctx, noteOmitted(letter, original, "the value"))
	}
	if exceedsPayload(err) {
		letter.Key = []byte{}
		letter.Headers = slices.DeleteFunc(slices.Clone(letter.Headers), func(h Header) bool { return !isLetterHeader(h) })
		_, err = publisher.Publish(ctx, noteOmitted(letter, original, "the key, the value and the headers"))
	}
	_ = publisher.Close(ctx) // it has no other message
	if errors.Is(err, ErrTooLarge) {
		return fmt.Errorf("%w; raise that topic's max.message.bytes, and any BatchBytes that you pass to DeadLetter", err)
	}
	return err
}

func exceedsPayload(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.exceedsPayload
}

func noteOmitted(letter, original Message, what string) Message {
	note := fmt.Appendf(nil, "%s, as the letter is too large for NATS; the original is at offset %d of partition %d of %s", what,
		original.Offset, original.Partition, original.Topic)
	letter.Headers = append(slices.Clip(letter.Headers), Header{queue.OmittedHeader, note})
	return letter
}

func isLetterHeader(h Header) bool { return strings.HasPrefix(h.Key, queue.LetterHeaders) }

// newDeadLetter leaves out the headers that tell a broker what to do with a message. With its id, the letter of a second group could be
// dropped as a duplicate.
func newDeadLetter(topic, group string, m Message, failure error) Message {
	headers := slices.DeleteFunc(slices.Clone(m.Headers), func(h Header) bool {
		return isLetterHeader(h) || due.StagingOnly(h.Key) || isMessageID(h)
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
