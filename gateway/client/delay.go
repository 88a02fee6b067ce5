package client

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/wal/record"
)

// stagingMaxAge is how long a topic's staging topic is used before it is looked up again.
const stagingMaxAge = 10 * time.Second

// staging is where the delayed messages for a topic go, and what they must meet.
type staging struct {
	name, target string
	limit        time.Duration
	needsKey     bool
	// partitions and targetPartitions count those of the two topics.
	partitions, targetPartitions int
}

// stagings caches the staging topics of a client, by the topic that messages name.
type stagings struct {
	mu    sync.Mutex
	known map[string]cachedStaging
	// warned makes the client log due.TimestampWarning once.
	warned sync.Once
}

type cachedStaging struct {
	staging
	expires time.Time
}

// delayed reports whether a message has a due time, in a field or in a header.
func (m *Message) delayed() bool {
	return !m.DeliverAt.IsZero() || m.Delay != 0 || slices.ContainsFunc(m.Headers, func(h Header) bool { return due.IsHeader(h.Key) })
}

// sendOrStage passes a message to a sender, for the staging topic if it has a due time.
func (c *client) sendOrStage(ctx context.Context, s sender, m Message, f *Future) {
	if err := rejectConditionHeaders(&m); err != nil {
		f.resolve(Ack{}, err)
		return
	}
	c.warnOfPlainID(&m)
	if m.delayed() {
		staged := m // only this copy moves to the heap
		if err := c.stage(ctx, s, &staged); err != nil {
			f.resolve(Ack{}, err)
			return
		}
		m = staged
	}
	s.send(ctx, m, f)
}

// stage turns a message into one for the staging topic.
func (c *client) stage(ctx context.Context, s sender, m *Message) error {
	to, err := c.findStaging(ctx, m.Topic)
	if err != nil {
		return wrapError("publishing a delayed message to "+m.Topic, err)
	}
	m.Headers = slices.Clip(m.Headers) // they are the caller's
	if !m.DeliverAt.IsZero() {
		m.Headers = append(m.Headers, Header{due.AtHeader, strconv.AppendInt(nil, due.Millis(m.DeliverAt), 10)})
	}
	if ms := m.Delay.Milliseconds(); m.Delay != 0 {
		if rest := m.Delay % time.Millisecond; rest != 0 { // away from 0, so that it is neither early nor becomes valid
			ms += int64(rest / rest.Abs())
		}
		m.Headers = append(m.Headers, Header{due.DelayHeader, strconv.AppendInt(nil, ms, 10)})
	}
	if _, err := to.check(m, c.cfg.clock.Now()); err != nil {
		return err
	}
	if p, ok := s.(partitioning); ok && m.Topic == to.target && to.partitions != to.targetPartitions {
		if chosen := p.partitioner()(m, to.targetPartitions); chosen >= 0 && (m.Key == nil || chosen != to.partitionOf(0, 0, m.Key)) {
			return errorf(kerr.PolicyViolation, "publishing a delayed message to partition %d of %s: the topic has %d partitions, and its "+
				"staging topic %s has %d; give both the same number, or use ByKey", chosen, m.Topic, to.targetPartitions, to.name,
				to.partitions)
		}
	}
	if !m.Time.IsZero() {
		c.stagings.warned.Do(func() { c.cfg.lossLog().Warn(due.TimestampWarning, "topic", m.Topic) })
	}
	m.Topic, m.DeliverAt, m.Delay = to.name, time.Time{}, 0
	return nil
}

// partitioning is a sender that tells how it chooses partitions.
type partitioning interface{ partitioner() Partitioner }

func (s *kafkaSender) partitioner() Partitioner      { return s.cfg.partitioner }
func (s *natsSender) partitioner() Partitioner       { return s.cfg.partitioner }
func (s *natsTransactions) partitioner() Partitioner { return s.cfg.partitioner }
func (s *memorySender) partitioner() Partitioner     { return s.cfg.partitioner }

// check returns when a message is due, in milliseconds since 1970. A node checks the same, but rejects the whole batch, and franz-go
// drops its reason.
func (s staging) check(m *Message, now time.Time) (int64, error) {
	var headers []record.Header
	for _, h := range m.Headers {
		if due.IsHeader(h.Key) {
			headers = append(headers, record.Header(h))
		}
	}
	at, err := due.Check(headers, now, s.limit)
	if err == nil && s.needsKey && m.Key == nil {
		err = errors.New("it has no key, and the topic is compacted")
	}
	if err != nil {
		return 0, errorf(kerr.InvalidRecord, "publishing a delayed message to %s: %v", s.target, err)
	}
	return at, nil
}

// partitionOf returns the partition of the target that gets a message from a staging partition.
func (s staging) partitionOf(staged int32, offset int64, key []byte) int32 {
	if s.partitions == s.targetPartitions {
		return staged
	}
	return model.SpreadPartition(key, offset+int64(staged), s.targetPartitions)
}

// findStaging looks up the staging topic for a topic. While the cluster does not respond, the last result stays in use.
func (c *client) findStaging(ctx context.Context, topic string) (staging, error) {
	c.stagings.mu.Lock()
	cached, known := c.stagings.known[topic]
	c.stagings.mu.Unlock()
	if known && c.cfg.clock.Now().Before(cached.expires) {
		return cached.staging, nil
	}
	ctx, cancel := c.cfg.withTimeout(ctx)
	defer cancel()
	var unanswered bool
	found, err := lookUpStaging(topic, func(name string) (topicDetails, error) {
		d, err := c.backend.admin().details(ctx, name)
		unanswered = err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) && !errors.Is(err, kerr.TopicAuthorizationFailed)
		return d, err
	})
	if known && unanswered {
		found, err = cached.staging, nil
	}
	c.stagings.mu.Lock()
	defer c.stagings.mu.Unlock()
	if delete(c.stagings.known, topic); err == nil {
		if c.stagings.known == nil {
			c.stagings.known = map[string]cachedStaging{}
		}
		c.stagings.known[topic] = cachedStaging{found, c.cfg.clock.Now().Add(stagingMaxAge)}
	}
	return found, err
}

// lookUpStaging finds a staging topic and its target from the name of either. Apache Kafka lacks their configs, so it fails here.
func lookUpStaging(topic string, describe func(name string) (topicDetails, error)) (staging, error) {
	named, err := describe(topic)
	if err != nil {
		return staging{}, err
	}
	config := func(d topicDetails, key string) string { return strings.TrimSpace(d.Configs[key]) }
	from, to := named, named
	if source, target := config(named, due.SourceConfig), config(named, due.TargetConfig); source != "" {
		from, err = describe(source)
	} else if target != "" {
		to, err = describe(target)
	}
	if err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
		return staging{}, err
	}
	if err != nil || config(from, due.TargetConfig) != to.Name || config(to, due.SourceConfig) != from.Name {
		return staging{}, errorf(kerr.PolicyViolation, "topic %s has no delayed delivery: that needs a Troupe cluster, a staging topic "+
			"with %s, %s on its target, and DescribeConfigs on both", topic, due.TargetConfig, due.SourceConfig)
	}
	s := staging{name: from.Name, target: to.Name, limit: due.DefaultMax, partitions: len(from.Partitions),
		targetPartitions: len(to.Partitions), needsKey: strings.Contains(to.Configs["cleanup.policy"], "compact")}
	if ms, err := strconv.ParseInt(config(from, due.MaxConfig), 10, 64); err == nil {
		s.limit = time.Duration(ms) * time.Millisecond
	}
	return s, nil
}
