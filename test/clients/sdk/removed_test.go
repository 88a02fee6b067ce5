package sdk

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"sync/atomic"
	"testing"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/poll"
)

// overEachProtocol runs a test on one node with each protocol, for behaviour that the in-memory cluster does not have.
func overEachProtocol(t *testing.T, test func(t *testing.T, w *world, c *cluster.Cluster)) {
	t.Helper()
	c := oneNode(t)
	number := new(atomic.Int64)
	for name, url := range map[string]string{"kafka": "kafka://" + c.Bootstrap()[0], "nats": c.NATS()} {
		t.Run(name, func(t *testing.T) {
			test(t, &world{T: t, number: number, dial: func(ctx context.Context, opts ...client.Option) (client.Client, error) {
				return client.Connect(ctx, url, opts...)
			}}, c)
		})
	}
}

func (w *world) deleteBefore(c client.Client, topic string, offset int64) {
	w.Helper()
	w.must(client.DeleteMessages(w.ctx(), c, map[client.TopicPartition]int64{{Topic: topic}: offset}))
}

// If retention has removed the record at a group's committed offset, members continue with the first one that is left,
// whatever StartAt says.
func aGroupReportsDeletedMessages(t *testing.T, w *world, run runner) {
	for _, start := range []client.Start{client.Earliest(), client.Latest()} {
		var log, got journal
		c := w.connect(client.WithLogger(log.logger()))
		topic := w.topic(c, 1)
		w.publish(c, topic, "a", "b", "c", "d")
		w.take(c.Group(topic, []string{topic}), 1)
		w.deleteBefore(c, topic, 3)
		strict := w.connect(client.WithStrictErrors()).Group(topic, []string{topic}, client.StartAt(start))
		w.failsWith("a strict member", w.consume(run, strict, &got).wait(), client.ErrOffsetOutOfRange)
		w.consume(run, c.Group(topic, []string{topic}, client.StartAt(start)), &got)
		w.awaitLines(&got, 1)
		same(t, fmt.Sprintf("the messages with StartAt(%v)", start), got.all(), []string{"d"})
		same(t, fmt.Sprint("the number of warnings in ", log.all()), log.count("partition=0 offset=1 start=3"), 1)
	}
}

// That is the remedy which the strict error names.
func aStrictMemberSeeksPastDeletedMessages(t *testing.T, w *world, run runner) {
	c := w.connect(client.WithStrictErrors())
	topic := w.topic(c, 1)
	w.publish(c, topic, "a", "b", "c", "d")
	w.take(c.Group(topic, []string{topic}), 1)
	w.deleteBefore(c, topic, 3)
	var got journal
	var g client.Group
	g = c.Group(topic, []string{topic}, commitSoon, client.OnAssigned(func(ctx context.Context, assigned []client.TopicPartition) {
		w.failsWith("seeking", g.Seek(ctx, assigned[0], client.Earliest()), nil)
	}))
	w.consume(run, g, &got)
	w.awaitOffsets(c, topic, 4)
	same(t, "the messages", got.all(), []string{"d"})
}

func aSeekReportsDeletedMessages(t *testing.T, w *world) {
	c := w.connect(client.WithStrictErrors())
	topic := w.topic(c, 1)
	w.publish(c, topic, "a", "b", "c", "d")
	w.deleteBefore(c, topic, 2)
	var g client.Group
	g = c.Group(topic, []string{topic}, client.OnAssigned(func(ctx context.Context, assigned []client.TopicPartition) {
		w.failsWith("seeking to 1", g.Seek(ctx, assigned[0], client.AtOffset(1)), client.ErrOffsetOutOfRange)
		w.failsWith("seeking to 0", g.Seek(ctx, assigned[0], client.AtOffset(0)), client.ErrOffsetOutOfRange)
		w.failsWith("seeking beyond the end", g.Seek(ctx, assigned[0], client.AtOffset(5)), client.ErrOffsetOutOfRange)
		w.failsWith("seeking to the greatest offset", g.Seek(ctx, assigned[0], client.AtOffset(math.MaxInt64)), nil)
		w.failsWith("seeking to 2", g.Seek(ctx, assigned[0], client.AtOffset(2)), nil)
	}))
	same(t, "the message", w.take(g, 1), []string{"0/2 =c"})
}

func aRunningGroupPassesDeletedMessagesAndANewOneMissesNone(t *testing.T, w *world) {
	t.Parallel()
	var log, got journal
	c := w.connect(client.WithLogger(log.logger()))
	topic := w.topic(c, 1)
	w.publish(c, topic, "a", "b")
	w.deleteBefore(c, topic, 1)
	g, tp := c.Group(topic, []string{topic}, commitSoon), client.TopicPartition{Topic: topic}
	w.consume(runners["Run"], g, &got)
	w.awaitOffsets(c, topic, 2)
	same(t, "the warnings of a new group", log.count("deleted"), 0)
	g.Pause(tp)
	w.must(g.Seek(w.ctx(), tp, client.Earliest())) // discards what a fetch in flight gets
	w.publish(c, topic, "c", "d")
	w.deleteBefore(c, topic, 4)
	g.Resume(tp)
	w.awaitText(&log, "offset=1 start=4")
	w.awaitOffsets(c, topic, 4)
}

func aConsumerReportsDeletedMessages(t *testing.T, w *world) {
	var log journal
	read := func(opt client.Option) (got []string, _ error) {
		c := w.connect(opt)
		topic := w.topic(c, 1)
		w.publish(c, topic, "a", "b", "c")
		keepLast := client.OnEndOffset(func(_ int32, end int64) { w.deleteBefore(c, topic, end-1) })
		for m, err := range c.Consumer(topic, client.UntilEnd(), keepLast).Messages(w.ctx()) {
			if err != nil {
				return got, err
			}
			got = append(got, shown(m))
		}
		return got, nil
	}
	got, err := read(client.WithLogger(log.logger()))
	w.must(err)
	same(t, "the messages", got, []string{"0/2 =c"})
	same(t, "the number of warnings", log.count("partition=0 offset=0 start=2"), 1)
	got, err = read(client.WithStrictErrors())
	same(t, "the messages of a strict consumer", got, nil)
	w.failsWith("a strict consumer", err, client.ErrOffsetOutOfRange)
}

func aGroupReportsAMissingTopic(t *testing.T, w *world, run runner) {
	var log, got journal
	c, topic := w.connect(client.WithLogger(log.logger())), fmt.Sprint("late.", w.number.Add(1))
	w.consume(run, c.Group(topic, []string{topic}, atLatest, client.EarliestInNewPartitions()), &got)
	strict := w.connect(client.WithStrictErrors()).Group("strict "+topic, []string{w.topic(c, 1), topic + ".typo"})
	w.failsWith("a strict member", w.consume(run, strict, &got).wait(), client.ErrUnknownTopic)
	w.awaitText(&log, "a topic does not exist")
	w.publish(c, topic, "first") // creates it
	w.awaitText(&got, "first")
	same(t, "the number of warnings", log.count("a topic does not exist"), 1)
}

func transactOverKafkaCreatesAMissingTopic(t *testing.T, w *world) {
	if !w.is("kafka") {
		t.Skip("only publishers create topics")
	}
	t.Parallel()
	c, topic := w.connect(quiet), fmt.Sprint("late.", w.number.Add(1))
	w.consume(runners["Transact"], c.Group(topic, []string{topic}), new(journal))
	poll.NoError(w, func() error { return errorOf(c.Admin().Topic(w.ctx(), topic)) })
}

func strictMembersAndWorkersEndWhenTheirTopicIsDeleted(t *testing.T, w *world) {
	t.Parallel()
	clock := minutes{make(chan struct{})}
	c := w.connect(client.WithStrictErrors(), client.WithClock(clock))
	topic := w.queue(c, nil)
	w.publish(c, topic, "a")
	var got journal
	member := w.consume(runners["Run"], c.Group("run "+topic, []string{topic}), &got)
	worker := w.start(func(ctx context.Context) error { return client.RunWorker(ctx, c, topic, []string{topic}, got.note) })
	w.awaitLines(&got, 2)
	w.deleteTopic(c, topic)
	close(clock.passed)
	joined := w.join(c, "join "+topic, []string{topic})
	w.failsWith("Run", member.wait(), client.ErrUnknownTopic)
	w.failsWith("RunWorker", worker.wait(), client.ErrUnknownTopic)
	poll.Until(w, "the member of Join ends", func() bool { return joined.Err() != nil })
	w.failsWith("Join", joined.Err(), client.ErrUnknownTopic)
}

// It is not parallel, as it replaces the default logger.
func TestSkippedMessagesAndMissingTopicsReachTheDefaultLogger(t *testing.T) {
	var log journal
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(log.logger())
	inVirtualTime(t, func(w *world) {
		c := w.connect()
		topic := w.topic(c, 1)
		w.publish(c, topic, "a", "b")
		w.take(c.Group(topic, []string{topic}), 1)
		w.deleteBefore(c, topic, 2)
		w.consume(runners["Run"], c.Group(topic, []string{topic, "missing"}, client.TopicPattern("none.*")), new(journal))
		for _, warning := range []string{"messages were deleted", "a topic does not exist", "no topic matches"} {
			w.awaitText(&log, warning)
		}
	})
}
