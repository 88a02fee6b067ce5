package dropin

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/input"
)

const (
	topicsVariable = "KAFKA_CREATE_TOPICS"
	createInterval = time.Second
)

var topicForm = lazyregexp.New(`^([^:\s]+):(\d{1,9}):(\d{1,4})(?::([^:]*))?$`)

// takeTopics reads the topics of wurstmeister's image. As there, an invalid one does not stop the broker.
func (t *translation) takeTopics() error {
	// They are no properties in that image, so white space can separate.
	t.take("create.topics")
	t.take("create.topics.separator")
	for _, text := range input.Split(t.Env[topicsVariable], cmp.Or(t.Env[topicsVariable+"_SEPARATOR"], ",")) {
		parts := topicForm.FindStringSubmatch(text)
		if parts == nil {
			t.warn("%s: skipping an invalid topic: got %q, want NAME:PARTITIONS:REPLICAS[:CLEANUP_POLICY]", topicsVariable, text)
			continue
		}
		partitions, _ := strconv.Atoi(parts[2]) // the pattern has checked both
		replicas, _ := strconv.Atoi(parts[3])
		topic := msg.NewTopic{Name: parts[1], Partitions: int32(partitions), ReplicationFactor: int16(replicas)}
		if parts[4] != "" {
			topic.Configs = map[string]*string{"cleanup.policy": &parts[4]}
		}
		t.Topics = append(t.Topics, topic)
	}
	return nil
}

// hasTopicsForOneBroker reports whether the container was written for wurstmeister's image, in which the offsets have one replica by
// default, and none of its topics shows that there are other brokers.
func (t *translation) hasTopicsForOneBroker() bool {
	isReplicated := func(topic msg.NewTopic) bool { return topic.ReplicationFactor > 1 }
	return t.Env[topicsVariable] != "" && !slices.ContainsFunc(t.Topics, isReplicated)
}

// CreateTopics creates the missing ones of the plan's topics. It tries each once before it returns. Those that need more brokers, or a
// controller, are retried until ctx ends: the other brokers may be waiting for this one to be ready.
func (p *Plan) CreateTopics(ctx context.Context, create func(context.Context, msg.NewTopic) error, log zerolog.Logger) {
	warned := map[string]bool{}
	settle := func(topic msg.NewTopic) bool {
		err := create(ctx, topic)
		switch {
		case err == nil:
			log.Info().Str("topic", topic.Name).Msg("created a topic of " + topicsVariable)
		case errors.Is(err, kerr.TopicAlreadyExists) || ctx.Err() != nil:
		case errors.Is(err, kerr.InvalidReplicationFactor) && topic.ReplicationFactor > 0 || kerr.IsRetriable(err):
			if !warned[topic.Name] {
				log.Warn().Err(err).Str("topic", topic.Name).Msg("can't create a topic of " + topicsVariable + " yet; retrying")
			}
			warned[topic.Name] = true
			return false
		default:
			log.Error().Err(err).Str("topic", topic.Name).Msg("can't create a topic: correct " + topicsVariable)
		}
		return true
	}
	pending := slices.DeleteFunc(slices.Clone(p.Topics), settle)
	go func() {
		for len(pending) > 0 && clock.Sleep(ctx, clock.System(), createInterval) {
			pending = slices.DeleteFunc(pending, settle)
		}
	}()
}
