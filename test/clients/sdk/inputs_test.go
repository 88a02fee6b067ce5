package sdk

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/client"
)

const (
	keyIndex  = "conditional.writes=key"
	compacted = "cleanup.policy=compact"
	placed    = "misplaced.keys=reject"
	logged    = "misplaced.keys=warn"
	tiered    = "remote.storage.enable=true"
	validated = "confluent.value.schema.validation=true"
)

// inputs has what nodes reject, beside similar inputs that they accept, which have no error. A Memory must judge them alike. The key
// "ann" belongs in partition 0 of two.
var inputs = []struct {
	name string
	want *kerr.Error
	try  func(a attempt) error
}{
	{"a misspelt config", kerr.InvalidConfig, creating("retension.ms=-1")},
	{"a broker's config for a topic", kerr.InvalidConfig, creating("log.retention.ms=1000")},
	{"an unknown cleanup policy", kerr.InvalidConfig, creating("cleanup.policy=compacted")},
	{"a number below its range", kerr.InvalidConfig, creating("retention.ms=-2")},
	{"a number beyond 32 bits", kerr.InvalidConfig, creating("segment.bytes=4000000000")},
	{"an invalid boolean", kerr.InvalidConfig, creating("deletion.protection=yes")},
	{"values with spaces", nil, creating("retention.ms= 1000", "conditional.writes=key ", "cleanup.policy=compact, delete")},
	{"a config without effect", nil, creating("flush.ms=10")},
	{"compaction lags in the wrong order", kerr.InvalidConfig, creating("min.compaction.lag.ms=2", "max.compaction.lag.ms=1")},
	{"delays into a key index", kerr.InvalidConfig, creating(keyIndex, "troupe.delay.source=staging")},
	{"a staging topic with retention", kerr.InvalidConfig, creating("troupe.delay.target=target", "retention.ms=1000")},
	{"a delay limit without a target", kerr.InvalidConfig, creating("troupe.delay.max.ms=1000")},
	{"tiering with compaction", kerr.InvalidConfig, creating(tiered, compacted)},
	{"tiering with a key index", kerr.InvalidConfig, creating(tiered, keyIndex)},
	{"a misspelt config in a change", kerr.InvalidConfig, func(a attempt) error { return a.create().alter("retension.ms=-1") }},
	{"a change that contradicts an earlier config", kerr.InvalidConfig, func(a attempt) error {
		return a.create("troupe.delay.source=staging").alter(keyIndex)
	}},
	{"a message after a rejected change", nil, func(a attempt) error {
		a.failsWith("the change", a.create().alter(compacted, "retension.ms=-1"), kerr.InvalidConfig)
		return a.publish(client.Message{})
	}},

	{"a name that differs only in . and _", kerr.InvalidTopicException, func(a attempt) error {
		return a.create().c.Admin().CreateTopic(a.ctx(), strings.ReplaceAll(a.name, ".", "_"), client.TopicConfig{})
	}},
	{"the name of the metadata log", kerr.InvalidRequest, func(a attempt) error {
		return a.c.Admin().CreateTopic(a.ctx(), "__cluster_metadata", client.TopicConfig{})
	}},
	{"a negative replication factor", kerr.InvalidReplicationFactor, func(a attempt) error {
		return a.c.Admin().CreateTopic(a.ctx(), a.name, client.TopicConfig{Replicas: -2})
	}},
	{"too many partitions", kerr.PolicyViolation, func(a attempt) error {
		return a.c.Admin().CreateTopic(a.ctx(), a.name, client.TopicConfig{Partitions: 10_001})
	}},
	{"too many added partitions", kerr.PolicyViolation, func(a attempt) error { return a.create().grow(10_003) }},
	{"partitions for a key index", kerr.PolicyViolation, func(a attempt) error { return a.create(keyIndex).grow(3) }},
	{"partitions that would misplace keys", kerr.PolicyViolation, func(a attempt) error { return a.create(placed).grow(3) }},
	{"deleting from a compacted topic", kerr.PolicyViolation, func(a attempt) error { return a.create(compacted).deleteFirst() }},
	{"deleting from a topic with both policies", nil, func(a attempt) error { return a.create(compacted + ",delete").deleteFirst() }},

	{"no key in a compacted topic", kerr.InvalidRecord, publishing(client.Message{}, compacted)},
	{"an empty key in a compacted topic", nil, publishing(client.Message{Key: []byte{}}, compacted)},
	{"no key after a change to compaction", kerr.InvalidRecord, func(a attempt) error {
		a.must(a.create().alter(compacted))
		return a.publish(client.Message{})
	}},
	{"no key in a conditional write", kerr.InvalidRecord, func(a attempt) error {
		return a.create(compacted, keyIndex).publishIf(client.KeyAbsent(), ann(), client.Message{})
	}},
	{"no key in a message with an id", kerr.InvalidRecord, func(a attempt) error {
		_, _, err := client.PublishOnce(a.ctx(), a.c, "id", client.Message{Topic: a.create(compacted).name})
		return err
	}},
	{"no key in a transaction", kerr.InvalidRecord, func(a attempt) error { return a.create(compacted).transact(client.Message{}) }},
	{"a transaction in a key index", kerr.InvalidRecord, func(a attempt) error { return a.create(keyIndex).transact(ann()) }},
	{"a timestamp that is too old", kerr.InvalidTimestamp, publishing(client.Message{Time: time.Unix(1, 0)}, recent)},
	{"an old timestamp that the log replaces", nil,
		publishing(client.Message{Time: time.Unix(1, 0)}, recent, "message.timestamp.type=LogAppendTime")},
	{"a timestamp that is too far ahead", kerr.InvalidTimestamp,
		publishing(client.Message{Time: time.Now().AddDate(1, 0, 0)}, "message.timestamp.after.max.ms=3600000")},
	{"a batch of max.message.bytes", nil, publishing(client.Message{Value: make([]byte, 930)}, "max.message.bytes=1000")},
	{"a batch of one byte more", kerr.MessageTooLarge, publishing(client.Message{Value: make([]byte, 931)}, "max.message.bytes=1000")},
	{"a batch that fits once it is compressed", nil, func(a attempt) error {
		return a.create("max.message.bytes=1000").publish(client.Message{Value: make([]byte, 5000)}, client.Compress("gzip"))
	}},
	{"a batch that fits unless it is compressed", nil, func(a attempt) error {
		if !a.is("memory") && !a.isKafka() {
			a.Skip("over NATS a batch is compressed even if that enlarges it")
		}
		noise := make([]byte, 930)
		_, _ = rand.Read(noise) // never fails
		return a.create("max.message.bytes=1000").publish(client.Message{Value: noise}, client.Compress("gzip"))
	}},
	{"a misplaced key", kerr.InvalidRecord, func(a attempt) error { return a.create(placed).publish(ann(), inPartition1) }},
	{"a misplaced key in a conditional write", kerr.InvalidRecord, func(a attempt) error {
		return a.create(placed, keyIndex).publishIf(client.KeyAbsent().In(1), ann())
	}},
	{"a misplaced key in an index", kerr.InvalidRecord, func(a attempt) error { return a.create(keyIndex).publish(ann(), inPartition1) }},
	{"a later key index", kerr.PolicyViolation, func(a attempt) error { return a.create().alter(keyIndex) }},
	{"a misplaced key in a later key index", kerr.InvalidRecord, func(a attempt) error {
		a.must(a.create().alter(keyIndex, placed))
		return a.publish(ann(), inPartition1)
	}},
	{"a misplaced key that is only logged", nil, func(a attempt) error { return a.create(keyIndex, logged).publish(ann(), inPartition1) }},
	{"a key beyond the limit", kerr.PolicyViolation, func(a attempt) error {
		a.must(a.create(keyIndex, logged, oneKey).publish(ann(), inPartition1))
		return a.publish(message("", "bob=1"), inPartition1)
	}},
	{"a conditional write beyond the limit of keys", kerr.PolicyViolation, func(a attempt) error {
		return a.create(keyIndex, logged, oneKey).publishIf(client.KeyAbsent().In(1), ann(), message("", "bob=1"))
	}},
	{"known keys and replaced keys at the limit", nil, func(a attempt) error {
		tombstone := client.Message{Key: []byte("ann")}
		return a.create(keyIndex, logged, oneKey).publishIf(client.KeyAbsent().In(1), ann(), ann(), tombstone, message("", "bob=1"))
	}},
	{"a value without a schema id", kerr.InvalidRecord, publishing(ann(), validated)},
	{"a tombstone without a schema id", nil, publishing(client.Message{Key: []byte("ann")}, validated)},
	{"a message for a topic that is being copied", kerr.InvalidRecord, publishing(ann(), "accept.stored.batches=true")},
	{"a message for an internal topic", kerr.InvalidTopicException, func(a attempt) error {
		if !a.is("memory") && !a.isKafka() {
			a.Skip("over NATS no node responds, and the publisher tries until its timeout")
		}
		a.name = "__consumer_offsets"
		return a.publish(ann())
	}},

	{"a delayed message", nil, func(a attempt) error { return a.delay(ann(), compacted, placed) }},
	{"a delayed message without a key", kerr.InvalidRecord, func(a attempt) error { return a.delay(client.Message{}, compacted) }},
	{"a delayed message that is too large for its target", kerr.InvalidRecord, func(a attempt) error {
		return a.delay(client.Message{Value: make([]byte, 2000)}, "max.message.bytes=1000")
	}},
	{"a delayed message without a schema id", kerr.InvalidRecord, func(a attempt) error { return a.delay(ann(), validated) }},
	{"a delayed message with a misplaced key", kerr.InvalidRecord, func(a attempt) error {
		a.must(a.delay(ann(), placed))
		return a.publish(client.Message{Key: []byte("ann"), Delay: time.Hour}, inPartition1)
	}},

	{"a misspelt group config", kerr.InvalidConfig, configuringGroup("share.odering=key")},
	{"a delivery limit beyond its range", kerr.InvalidConfig, configuringGroup("share.delivery.count.limit=251")},
	{"a lock duration beyond its range", kerr.InvalidConfig, configuringGroup("share.record.lock.duration.ms=43200001")},
	{"heartbeats that outlast the session", kerr.InvalidConfig,
		configuringGroup("share.heartbeat.interval.ms=50000", "share.session.timeout.ms=50000")},
	{"a dead-letter topic that does not exist", kerr.InvalidConfig, configuringGroup("errors.deadletterqueue.topic.name=dlq.none")},
	{"a principal without dead letters", kerr.InvalidConfig, configuringGroup("troupe.deadletterqueue.principal=User:ann")},
	{"group configs of all kinds", nil, configuringGroup("share.ordering= key", "streams.num.standby.replicas=1")},
	{"a worker without a queue", kerr.GroupIDNotFound, func(a attempt) error {
		a.must(a.create().publish(ann()))
		return client.RunWorker(a.ctx(), a.c, a.name, []string{a.name}, new(journal).note)
	}},
	{"a worker in a consumer group", kerr.GroupIDNotFound, func(a attempt) error {
		a.must(a.create().publish(ann()))
		a.must(client.SetGroupOffsets(a.ctx(), a.c, a.name, map[client.TopicPartition]int64{{Topic: a.name}: 0}))
		return a.takeJob()
	}},
	{"a consumer in a share group", kerr.GroupIDNotFound, func(a attempt) error {
		a.must(a.create().publish(ann()))
		a.must(a.takeJob())
		err := a.c.Group(a.name, []string{a.name}).Run(a.ctx(), func(context.Context, client.Message) error {
			return errors.New("the handler was called")
		})
		if a.isKafka() && errors.Is(err, kerr.InconsistentGroupProtocol) { // the classic protocol has another code
			return kerr.GroupIDNotFound
		}
		return err
	}},
}

const (
	recent = "message.timestamp.before.max.ms=3600000"
	oneKey = "conditional.writes.max.keys=1"
)

var inPartition1 = client.PartitionBy(func(*client.Message, int) int32 { return 1 })

func ann() client.Message { return message("", "ann=100") }

func inputsAreJudgedAsByANode(t *testing.T, w *world) {
	c := w.connect(quiet)
	for _, input := range inputs {
		t.Run(input.name, func(t *testing.T) {
			a := attempt{&world{T: t, dial: w.dial, number: w.number}, c, fmt.Sprintf("input.%d", w.number.Add(1))}
			switch err := input.try(a); {
			case input.want != nil:
				a.failsWith("the result", err, input.want)
			case err != nil:
				t.Errorf("got %v, want no error", err)
			}
		})
	}
}

// attempt has a name of its own for a topic and a group. Its methods take configs as "name=value".
type attempt struct {
	*world
	c    client.Client
	name string
}

func parseConfigs(pairs []string) map[string]string {
	configs := map[string]string{}
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		configs[name] = value
	}
	return configs
}

func creating(configs ...string) func(attempt) error {
	return func(a attempt) error {
		return a.c.Admin().CreateTopic(a.ctx(), a.name, client.TopicConfig{Partitions: 2, Configs: parseConfigs(configs)})
	}
}

func publishing(m client.Message, configs ...string) func(attempt) error {
	return func(a attempt) error { return a.create(configs...).publish(m) }
}

func configuringGroup(configs ...string) func(attempt) error {
	return func(a attempt) error { return a.c.Admin().SetGroupConfigs(a.ctx(), a.name, parseConfigs(configs)) }
}

func (a attempt) create(configs ...string) attempt {
	a.Helper()
	a.must(creating(configs...)(a))
	return a
}

func (a attempt) alter(configs ...string) error {
	return a.c.Admin().SetTopicConfigs(a.ctx(), a.name, parseConfigs(configs))
}

func (a attempt) grow(total int32) error { return a.c.Admin().AddPartitions(a.ctx(), a.name, total) }

func (a attempt) deleteFirst() error {
	a.must(a.publish(ann()))
	return client.DeleteMessages(a.ctx(), a.c, map[client.TopicPartition]int64{{Topic: a.name}: 1})
}

func (a attempt) publish(m client.Message, opts ...client.PublisherOption) error {
	p := a.c.Publisher(opts...)
	defer p.Close(a.ctx())
	m.Topic = a.name
	return errorOf(p.Publish(a.ctx(), m))
}

func (a attempt) publishIf(condition client.Condition, messages ...client.Message) error {
	for i := range messages {
		messages[i].Topic = a.name
	}
	return errorOf(client.PublishIf(a.ctx(), a.c, condition, messages...))
}

func (a attempt) transact(m client.Message) error {
	p := client.NewTransactionalPublisher(a.c, a.name)
	defer p.Close(a.ctx())
	tx := a.begin(p)
	defer tx.Abort(a.ctx())
	m.Topic = a.name
	return errorOf(tx.Publish(a.ctx(), m))
}

// delay creates a topic with a staging topic, and publishes a delayed message.
func (a attempt) delay(m client.Message, configs ...string) error {
	staging := attempt{a.world, a.c, a.name + ".delayed"}.create("troupe.delay.target=" + a.name)
	m.Delay = time.Hour
	return a.create(append(configs, "troupe.delay.source="+staging.name)...).publish(m)
}

// takeJob runs a worker until it has got a job.
func (a attempt) takeJob() error {
	a.must(configuringGroup("share.auto.offset.reset=earliest")(a))
	ctx, cancel := context.WithCancel(a.ctx())
	defer cancel()
	return client.RunWorker(ctx, a.c, a.name, []string{a.name}, func(context.Context, client.Job) error { cancel(); return nil })
}
