package kafkascripts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const consumerFlags = "topic= include|whitelist= from-beginning group= partition= offset= max-messages= timeout-ms= isolation-level= " +
	"command-config|consumer.config= command-property|consumer-property= formatter-config= formatter-property|property= " +
	"formatter= key-deserializer= value-deserializer="

// commitTimeout is how long the last commit may take.
const commitTimeout = 10 * time.Second

func (c *call) consume(ctx context.Context) error {
	f, err := c.readFormatter()
	opts, invalid := c.consumerOptions()
	if err := cmp.Or(err, invalid); err != nil {
		return err
	}
	limit := c.number("max-messages", 32, -1)
	if c.patience = time.Duration(c.number("timeout-ms", 32, -1)) * time.Millisecond; c.patience < 0 {
		c.patience = math.MaxInt64 / 2
	}
	if limit == 0 { // Kafka's never polls then, so it joins no group and creates no topic
		opts = nil
	}
	c.printDeprecations("Option")
	c.warnOfIgnored("group.instance.id", "group.protocol", "partition.assignment.strategy", "interceptor.classes")
	if err := c.connect(ctx, opts...); err != nil {
		return err
	}
	n, err := c.printRecords(ctx, f, limit)
	var fatal error
	if errors.Is(err, errSerialization) {
		fatal = err
	} else if err != nil && ctx.Err() == nil { // Kafka's exits with 0, also after its timeout
		fmt.Fprintln(c.Err, "Error processing message, terminating consumer process:", asException(err))
	}
	fmt.Fprintf(c.Err, "Processed a total of %d messages\n", n)
	ctx, cancel := context.WithTimeout(c.client.Context(), commitTimeout)
	defer cancel()
	return errors.Join(fatal, c.client.CommitMarkedOffsets(ctx))
}

func (c *call) consumerOptions() ([]kgo.Opt, error) {
	p := c.properties
	p["client.id"] = cmp.Or(p["client.id"], "console-consumer")
	source, err := c.oneOf("topic", "include")
	start, group := kgo.NewOffset().AtEnd(), cmp.Or(c.text("group"), p["group.id"])
	group = strings.TrimSpace(group)
	switch from := cmp.Or(c.text("offset"), p["auto.offset.reset"]); {
	case c.has("from-beginning") && cmp.Or(from, "earliest") != "earliest":
		return nil, errors.New("--from-beginning contradicts --offset or auto.offset.reset: remove one of them")
	case c.has("from-beginning") || from == "earliest":
		start = start.AtStart()
	case from == "" || from == "latest":
	case c.number("offset", 64, -1) >= 0:
		start = start.At(c.number("offset", 64, -1))
	default:
		return nil, fmt.Errorf("invalid start: got %q, want earliest, latest, or for --offset a number", from)
	}
	opts := []kgo.Opt{kgo.ConsumeResetOffset(start), kgo.KeepControlRecords(), kgo.MetadataMaxAge(5 * time.Second)}
	if !c.isDisabled("allow.auto.create.topics") {
		opts = append(opts, kgo.AllowAutoTopicCreation())
	}
	switch {
	case c.has("partition") && group != "":
		return nil, failf("Options group and partition cannot be specified together.")
	case c.has("partition"):
		partition := map[int32]kgo.Offset{int32(c.number("partition", 32, 0)): start}
		opts = append(opts, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{c.text("topic"): partition}))
	case source == "include":
		// The first is Kafka's, in which a comma belongs to a repetition. The second also takes a list.
		patterns := []string{"^(?:" + c.text("include") + ")$", topicPattern(c.text("include"))}
		opts = append(opts, kgo.ConsumeRegex(), kgo.ConsumeTopics(patterns...))
	default:
		opts = append(opts, kgo.ConsumeTopics(c.text("topic")))
	}
	level := cmp.Or(c.text("isolation-level"), p["isolation.level"])
	if group != "" {
		opts = append(opts, kgo.ConsumerGroup(group), kgo.Balancers(kgo.RangeBalancer()))
		opts = append(opts, c.commitPositions(start == kgo.NewOffset().AtEnd(), level == "read_committed")...)
	}
	switch level {
	case "", "read_uncommitted":
	case "read_committed":
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	default:
		return nil, fmt.Errorf("invalid isolation level: got %q, want read_committed or read_uncommitted", level)
	}
	return opts, cmp.Or(err, c.onlyWith("topic", "partition"), c.onlyWith("partition", "offset"),
		c.checkClientProperties(consumerProperties...))
}

// printRecords prints up to limit records, or all if that is negative.
func (c *call) printRecords(ctx context.Context, f format, limit int64) (n int64, _ error) {
	for deadline := time.Now().Add(c.patience); n != limit; {
		poll, cancel := context.WithDeadline(ctx, deadline)
		fetches := c.client.PollFetches(poll)
		cancel()
		printed, err := c.printFetches(fetches, f, limit-n)
		n += printed
		if err != nil {
			return n, err
		}
		if printed > 0 {
			deadline = time.Now().Add(c.patience)
		}
		err = fetches.Err()
		switch code, isCode := errors.AsType[*kerr.Error](err); {
		case errors.Is(err, context.DeadlineExceeded):
			return n, brokerError(kerr.RequestTimedOut, "no record within --timeout-ms")
		case ctx.Err() != nil, isCode && strings.HasSuffix(code.Message, "_FAILED"):
			return n, err
		case err != nil: // the client tries again
			fmt.Fprintln(c.Err, "WARN", err)
		}
	}
	return n, nil
}

// printFetches prints up to limit records, and marks them for the next commit. As in Kafka, the record that finds the pipe closed counts
// as printed, like those that are left in the pipe.
func (c *call) printFetches(fetches kgo.Fetches, f format, limit int64) (n int64, err error) {
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		rest := p.Records
		for ; len(rest) > 0 && n != limit && err == nil; rest = rest[1:] {
			if !rest[0].Attrs.IsControl() {
				err = c.printRecord(f, rest[0])
				if err != nil && !errors.Is(err, syscall.EPIPE) {
					break
				}
				n++
			}
			c.client.MarkCommitRecords(rest[0])
		}
		c.markUpTo(rest)
	})
	return n, err
}

func (c *call) printRecord(f format, r *kgo.Record) error {
	text, err := f.formatRecord(r)
	if err == nil {
		_, err = io.WriteString(c.Out, text)
	}
	return err
}
