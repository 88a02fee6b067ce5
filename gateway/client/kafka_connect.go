package client

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// metadataMinAge is the shortest interval at which franz-go asks for the partitions' leaders. When a leader is killed,
// its publishers and readers stop for about that long.
const metadataMinAge = 500 * time.Millisecond

// kafkaBackend connects to a cluster over Kafka's protocol, with franz-go. Each publisher, consumer and group member
// has a franz-go client of its own, because their options are options of a client. Bounded reads borrow theirs, and adminClient has
// another one.
type kafkaBackend struct {
	cfg          *config
	seeds        seeds
	nodes        *liveNodes // nil for ConnectKafka without a silenceLimit
	routes       kafkaRoutes
	fetchClients fetchClients
	adminClient  *kafkaAdmin
	// knowsConditions is set once the cluster has shown that it evaluates conditions.
	knowsConditions atomic.Bool
}

func connectKafka(ctx context.Context, hosts []string, cfg *config) (backend, error) {
	b := newWatchingBackend(hosts, cfg)
	// Callers that change a topic often ask for its metadata right after.
	cl, err := b.connectAndWatch(ctx, kgo.MetadataMinAge(adminMetadataAge))
	if err != nil {
		return nil, err
	}
	b.adminClient = &kafkaAdmin{cfg: cfg, franz: cl, cl: kadm.NewClient(cl)}
	b.adminClient.cl.SetTimeoutMillis(int32(cfg.timeout.Milliseconds()))
	return b, nil
}

// newWatchingBackend returns a backend whose connections pass through liveNodes.
func newWatchingBackend(hosts []string, cfg *config) *kafkaBackend {
	cfg.dial = renewingDeadlines(cfg.dial)
	b := &kafkaBackend{cfg: cfg, seeds: seeds{all: hosts}, nodes: newLiveNodes(*cfg)}
	cfg.dial = b.nodes.dial
	return b
}

// connectAndWatch is connect for the client through which liveNodes knows the nodes.
func (b *kafkaBackend) connectAndWatch(ctx context.Context, opts ...kgo.Opt) (*kgo.Client, error) {
	cl, err := b.connect(ctx, opts...)
	if err != nil {
		b.nodes.close()
		return nil, err
	}
	b.nodes.start(cl)
	return cl, nil
}

// newKafkaClient creates a franz-go client with the options that all of them share, and opts.
func (b *kafkaBackend) newKafkaClient(opts ...kgo.Opt) (*kgo.Client, error) {
	opts, err := b.options(opts)
	if err != nil {
		return nil, err
	}
	cl, err := kgo.NewClient(opts...)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrOption, err)
	}
	b.seeds.restoreLater(cl)
	return cl, nil
}

// options returns the options that all franz-go clients share, those for the login included, and opts.
func (b *kafkaBackend) options(opts []kgo.Opt) ([]kgo.Opt, error) {
	login, err := b.cfg.kafkaLogin()
	if err != nil {
		return nil, err
	}
	addresses := b.seeds.current()
	if b.nodes != nil {
		addresses = b.nodes.withoutDown(addresses)
	}
	shared := append(login,
		kgo.SeedBrokers(addresses...),
		kgo.ClientID(b.cfg.name),
		kgo.Rack(b.cfg.rack),
		kgo.RetryTimeout(b.cfg.timeout),
		kgo.MetadataMaxAge(topicMaxAge),
		kgo.MetadataMinAge(metadataMinAge),
		kgo.WithLogger(fetchLog{b.cfg.kafkaLog(), &unreadable{cfg: b.cfg}}),
		kgo.WithHooks(b.cfg.observer.hooks...),
		// A connection that ends at once means that a node is stopping. If it expects TLS or SASL instead, connect has found
		// that out, since Ping does not retry.
		kgo.AlwaysRetryEOF(),
	)
	if b.adminClient != nil {
		shared = append(shared, kgo.WithHooks(&seedFallback{backend: b}))
	}
	return append(shared, opts...), nil
}

func (b *kafkaBackend) admin() adminBackend { return b.adminClient }

func (b *kafkaBackend) close() error {
	b.nodes.close()
	b.fetchClients.close()
	b.adminClient.cl.Close()
	return nil
}

type franzObserver struct {
	log   kgo.Logger
	hooks []kgo.Hook
}

// kafkaLog forwards franz-go's log. franz-go's information messages are logged at Debug, and only an observer gets its debug messages.
type kafkaLog struct {
	logger   *slog.Logger
	observer kgo.Logger // may be nil
}

func (c *config) kafkaLog() kafkaLog { return kafkaLog{c.log, c.observer.log} }

// Level is at least Info, as the types that embed a kafkaLog read such lines.
func (l kafkaLog) Level() kgo.LogLevel {
	if l.observer == nil {
		return kgo.LogLevelInfo
	}
	return max(kgo.LogLevelInfo, l.observer.Level())
}

func (l kafkaLog) Log(level kgo.LogLevel, text string, pairs ...any) {
	if l.observer != nil && level <= l.observer.Level() {
		l.observer.Log(level, text, pairs...)
	}
	slogLevel := slog.LevelDebug
	switch level {
	case kgo.LogLevelDebug:
		return
	case kgo.LogLevelError:
		slogLevel = slog.LevelError
	case kgo.LogLevelWarn:
		slogLevel = slog.LevelWarn
	}
	l.logger.Log(context.Background(), slogLevel, text, pairs...)
}

// messageFromRecord converts a franz-go record into a Message.
func messageFromRecord(r *kgo.Record) Message {
	m := Message{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Time: withoutOverflow(r.Timestamp), Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		m.Headers = append(m.Headers, Header(h))
	}
	return m
}

// withoutOverflow returns the time of a record. franz-go multiplies its milliseconds by a million, which overflows after the year 2262.
// That factor is 2^6 * 15625, and an odd one can be inverted, so the lowest 58 bits of the milliseconds can be restored.
func withoutOverflow(t time.Time) time.Time {
	const inverse = 0x790fb65668c26139 // of 15625, modulo 2^64
	nanos := t.UnixNano()
	if nanos%int64(time.Millisecond) == 0 {
		return t
	}
	return time.UnixMilli(int64(uint64(nanos)*inverse) >> 6)
}

// deletedTopics returns the topics that can no longer be read because they were deleted. There may be new topics with
// their names. It returns nil if any partition failed for another reason.
func deletedTopics(fetches kgo.Fetches) (topics []string) {
	for _, f := range fetches.Errors() {
		if !errors.Is(f.Err, kerr.UnknownTopicID) && !errors.Is(f.Err, kerr.UnknownTopicOrPartition) {
			return nil
		}
		topics = append(topics, f.Topic)
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// kafkaPollError returns the first error of a poll, or ctx's error if ctx has ended.
func kafkaPollError(ctx context.Context, operation string, fetches kgo.Fetches) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	failures := fetches.Errors()
	if len(failures) == 0 {
		return nil
	}
	switch f := failures[0]; {
	case errors.Is(f.Err, kgo.ErrClientClosed):
		return ErrClosed
	case f.Topic == "":
		return wrapError(operation, f.Err)
	default:
		return wrapError(fmt.Sprintf("%s: reading partition %d of %s", operation, f.Partition, f.Topic), f.Err)
	}
}
