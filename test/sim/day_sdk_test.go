package sim_test

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/sim"
)

// sdkClient is a program that uses the Go SDK. With dayPlan.readCommitted it has the safe defaults, and so strict errors.
type sdkClient struct {
	*dayClient
	sdk client.Client
}

type sdkProgram = func(sdkClient, context.Context) error

// sdkDiscovery is how long the SDK may take to read an added partition.
const sdkDiscovery = time.Minute

// overNATS and overKafka make a way's program of one that needs a client.
func overNATS(run sdkProgram) program {
	return func(ctx context.Context, c *dayClient) error { return withSDK(ctx, c, c.NATS, run) }
}

func overKafka(run sdkProgram) program {
	return func(ctx context.Context, c *dayClient) error {
		return withSDK(ctx, c, "kafka://"+strings.Join(c.Brokers, ","), run)
	}
}

func withSDK(ctx context.Context, c *dayClient, url string, run sdkProgram) error {
	opts := []client.Option{client.WithName(c.Name), client.WithDialer(c.Dial), client.WithLogger(slog.New(skipLog{c}))}
	if c.plan.readCommitted {
		opts = append(opts, client.WithSafeDefaults())
	}
	sdk, err := client.Connect(ctx, url, opts...)
	if err != nil {
		return err
	}
	defer sdk.Close()
	return run(sdkClient{c, sdk}, ctx)
}

// skipLog reports the SDK's warnings about records that it leaves out.
type skipLog struct{ client *dayClient }

func (l skipLog) Handle(_ context.Context, line slog.Record) error {
	for _, words := range []string{"deleted", "beyond the end", "open transaction"} {
		if strings.Contains(line.Message, words) {
			l.client.told(anyPartition, line.Message)
			break
		}
	}
	return nil
}

func (skipLog) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelWarn }
func (l skipLog) WithAttrs([]slog.Attr) slog.Handler             { return l }
func (l skipLog) WithGroup(string) slog.Handler                  { return l }

func (s sdkClient) handleMessage(ctx context.Context, m client.Message) error {
	return s.handle(ctx, m.Partition, m.Offset, m.Value)
}

// read handles the messages of a consumer. After a strict error about deleted messages, it moves the checkpoint as the error says.
func (s sdkClient) read(ctx context.Context, opts ...client.ConsumerOption) error {
	if next := s.checkpoint(); len(next) > 0 {
		opts = append(opts, client.From(client.AtOffsets(next)))
	}
	for m, err := range s.sdk.Consumer(dayTopic, opts...).Messages(ctx) {
		if err == nil {
			err = s.handleMessage(ctx, m)
		}
		if err != nil {
			return s.skipDeleted(ctx, err, func(starts map[int32]int64) error { s.advanceCheckpoint(starts); return nil })
		}
	}
	return nil
}

// errSkipped ends a read after which the program has moved past deleted messages.
var errSkipped = errors.New("skipped deleted messages")

// skipDeleted calls skip with the starts of the partitions if err is about deleted messages. It returns any other error.
func (s sdkClient) skipDeleted(ctx context.Context, err error, skip func(starts map[int32]int64) error) error {
	if !errors.Is(err, client.ErrOffsetOutOfRange) {
		return err
	}
	s.told(anyPartition, err.Error())
	starts, err := s.sdk.Admin().Offsets(ctx, dayTopic, client.Earliest())
	if err == nil {
		err = skip(starts)
	}
	if err != nil {
		return err
	}
	return errSkipped
}

func (s sdkClient) consume(ctx context.Context) error {
	for {
		if err := s.read(ctx); !errors.Is(err, errSkipped) {
			return err
		}
	}
}

// load catches up again and again with a bounded read, as a service does for each command. It repeats one that fails. An impatient
// service gives each a deadline.
func (s sdkClient) load(ctx context.Context) error {
	for sim.Work(ctx, time.Second) == nil {
		limited, cancel := context.WithCancel(ctx)
		if s.plan.impatient {
			cancel()
			limited, cancel = context.WithTimeout(ctx, impatientTimeout)
		}
		since := time.Now()
		err := s.read(limited, client.UntilEnd())
		switch {
		case ctx.Err() != nil:
		case err == nil:
			s.reachedEnd(since)
		case !errors.Is(err, errSkipped):
			s.day.note("%s fails to load: %v", s.Name, err)
		}
		cancel()
	}
	return nil
}

// sdkMember runs a member of the group with these options, besides those of the day.
func sdkMember(run func(sdkClient, context.Context, client.Group) error, opts ...client.GroupOption) sdkProgram {
	return func(s sdkClient, ctx context.Context) error {
		var group client.Group
		var starts map[int32]int64
		// After a strict error about deleted messages, the member seeks as that error says.
		seek := client.OnAssigned(func(ctx context.Context, assigned []client.TopicPartition) {
			for _, p := range assigned {
				if start := starts[p.Partition]; start > s.checkpoint()[p.Partition] {
					_ = group.Seek(ctx, p, client.AtOffset(start)) // or else the error comes again
				}
			}
		})
		all := append([]client.GroupOption{seek, client.CommitEvery(time.Second)}, opts...)
		if s.plan.latest {
			all = append(all, client.StartAt(client.Latest()), client.EarliestInNewPartitions())
		}
		for {
			group = s.sdk.Group(dayGroup, []string{dayTopic}, all...)
			err := s.skipDeleted(ctx, run(s, ctx, group), func(found map[int32]int64) error { starts = found; return nil })
			if !errors.Is(err, errSkipped) {
				return err
			}
		}
	}
}

// runHandler commits each message of the quiet partitions itself, unless the day has automatic commits.
func (s sdkClient) runHandler(ctx context.Context, g client.Group) error {
	return g.Run(ctx, func(ctx context.Context, m client.Message) error {
		if err := s.handleMessage(ctx, m); err != nil {
			return err
		}
		if !s.plan.autoCommit && m.Partition >= busyPartitions && g.Commit(ctx, m) == nil {
			s.committed(m.Partition, m.Offset+1)
		}
		return nil
	})
}

func (s sdkClient) runBatches(ctx context.Context, g client.Group) error {
	return client.RunBatches(ctx, g, func(ctx context.Context, batch []client.Message) error {
		for _, m := range batch {
			if err := s.handleMessage(ctx, m); err != nil {
				return err
			}
		}
		return nil
	}, client.BatchSize(turnRecords))
}

func (s sdkClient) work(ctx context.Context) error {
	return client.RunWorker(ctx, s.sdk, dayGroup, []string{dayTopic}, func(ctx context.Context, job client.Job) error {
		return s.handleJob(ctx, job.Partition, job.Offset, job.Value, job.DeliveryCount)
	})
}

func sdkMessage(o order) client.Message {
	return client.Message{Topic: dayTopic, Partition: o.partition, Key: o.key, Value: o.value}
}

func (s sdkClient) publish(ctx context.Context) error {
	publisher := s.sdk.Publisher(client.PartitionBy(client.ByPartition))
	return s.publishEach(ctx, func(o order) error {
		_, err := publisher.Publish(ctx, sdkMessage(o))
		return err
	})
}

func (s sdkClient) publishOnce(ctx context.Context) error {
	return s.publishEach(ctx, func(o order) error {
		_, _, err := client.PublishOnce(ctx, s.sdk, strconv.Itoa(o.id), sdkMessage(o))
		return err
	})
}
