package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// QueueConfig describes a queue for CreateQueue. The zero value is a safe queue.
type QueueConfig struct {
	// Topic is for the topic of the jobs, unless that exists. Its retention.ms is 14 days by default, and also deletes waiting jobs.
	Topic TopicConfig
	// Ordered delivers the jobs of a key one after the other. A new topic then rejects other partitioners than ByKey, and more partitions.
	Ordered bool
	// GroupConfigs are set besides those of CreateQueue, or in their place, such as share.delivery.count.limit.
	GroupConfigs map[string]string
}

const (
	misplacedKeys      = "misplaced.keys"
	acceptsDeadLetters = "errors.deadletterqueue.group.enable"
	// defaultBatchBytes is Kafka's max.message.bytes, and letterRoom what a dead letter may add to its record.
	defaultBatchBytes, letterRoom = 1048588, 4 << 10
)

// CreateQueue sets up a queue: a topic and a share group with its name, the topic dlq.NAME, and the staging topic NAME.delayed. Unlike
// with Kafka's defaults, the group begins with the oldest job, skips aborted ones, pauses before retries, and keeps a copy of each job that
// it gives up, without a time limit. Publish to the name, and pass it to RunWorker as the group and the topic.
//
// It can be repeated, as after a failure. Topics that exist keep their partitions and their other configs, but the group's configs are set
// again, which undoes an operator's changes to them. So at the start of an application, call it only if DescribeTopic finds no topic, or
// one without the config troupe.delay.source, which the last step sets. c is as for DescribeTopic.
func CreateQueue(ctx context.Context, c Client, name string, q QueueConfig) error {
	if err := createQueue(ctx, c, name, q); err != nil {
		return fmt.Errorf("creating queue %s: %w", name, err)
	}
	return nil
}

func createQueue(ctx context.Context, c Client, name string, q QueueConfig) error {
	letters, staging := "dlq."+name, name+".delayed"
	if !protocol.ValidTopic(name) || !protocol.ValidTopic(staging) {
		return fmt.Errorf("%w: invalid name: want 1 to 241 of the characters a-z, A-Z, 0-9, '.', '_' and '-'", ErrOption)
	}
	if g, err := c.Admin().Group(ctx, name); err == nil && len(g.Committed) > 0 {
		return errorf(kerr.InvalidRequest, "a consumer group has this name: delete it, or use another name")
	} else if err != nil && !errors.Is(err, ErrUnknownGroup) {
		return err
	}
	group := map[string]string{
		"share.auto.offset.reset": "earliest", "share.isolation.level": "read_committed", "share.retry.backoff.ms": "1000",
		deadLetterTopic: letters, "errors.deadletterqueue.copy.record.enable": "true",
	}
	if q.Ordered {
		group["share.ordering"] = "key"
	}
	maps.Copy(group, q.GroupConfigs)
	jobs, exists, err := planJobTopic(ctx, c, name, q.Topic, group["share.ordering"] == "key")
	if err != nil {
		return err
	}
	batchBytes, err := strconv.Atoi(jobs.Configs["max.message.bytes"])
	if err != nil {
		batchBytes = defaultBatchBytes
	}
	roomy := strconv.Itoa(min(batchBytes, 1<<31-1-letterRoom) + letterRoom)
	if group[deadLetterTopic] == letters {
		kept := map[string]string{acceptsDeadLetters: "true", "cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1",
			"max.message.bytes": roomy}
		if err := ensureQueueTopic(ctx, c, letters, TopicConfig{1, jobs.Replicas, kept}, acceptsDeadLetters); err != nil {
			return err
		}
	}
	if err := SetGroupConfigs(ctx, c, name, group); err != nil { // before the topic exists, for which workers may be waiting
		return err
	}
	if !exists {
		if err := c.Admin().CreateTopic(ctx, name, jobs); err != nil && !errors.Is(err, ErrTopicExists) {
			return err
		}
	}
	if cmp.Or(jobs.Configs[due.SourceConfig], staging) != staging || jobs.Configs[model.ConditionsConfig] == "key" {
		return nil // it has another staging topic, or can have none
	}
	staged := map[string]string{due.TargetConfig: name, "max.message.bytes": roomy}
	if err := ensureQueueTopic(ctx, c, staging, TopicConfig{jobs.Partitions, jobs.Replicas, staged}, due.TargetConfig); err != nil {
		return err
	}
	return c.Admin().SetTopicConfigs(ctx, name, map[string]string{due.SourceConfig: staging})
}

// planJobTopic returns the topic of a queue's jobs as it exists, or else as it is to be created.
func planJobTopic(ctx context.Context, c Client, name string, wanted TopicConfig, ordered bool) (_ TopicConfig, exists bool, _ error) {
	if t, err := DescribeTopic(ctx, c, name); !errors.Is(err, ErrUnknownTopic) {
		return TopicConfig{int32(len(t.Partitions)), wanted.Replicas, t.Configs}, true, err
	}
	all := map[string]string{"cleanup.policy": "delete", "retention.ms": "1209600000", "retention.bytes": "-1"}
	if ordered {
		all[misplacedKeys] = "reject"
	}
	maps.Copy(all, wanted.Configs)
	wanted.Configs = all
	return wanted, false, nil
}

// ensureQueueTopic creates a topic. One that exists must have the same value of the config that gives it its role, since it may be
// somebody else's.
func ensureQueueTopic(ctx context.Context, c Client, name string, wanted TopicConfig, role string) error {
	if err := c.Admin().CreateTopic(ctx, name, wanted); !errors.Is(err, ErrTopicExists) {
		return err
	}
	t, err := DescribeTopic(ctx, c, name)
	if err == nil && t.Configs[role] != wanted.Configs[role] {
		return errorf(kerr.TopicAlreadyExists, "topic %s exists without %s=%s: set that, or use another name", name, role,
			wanted.Configs[role])
	}
	return err
}
