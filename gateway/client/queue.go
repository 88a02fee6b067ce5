package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// QueueConfig describes a queue for CreateQueue. The zero value is a safe queue.
type QueueConfig struct {
	// TopicName is the topic of the jobs, by default the queue's name. Several queues can have one topic, and each gets all its jobs.
	TopicName string
	// Topic is for the topic of the jobs, unless that exists. A job stays until it is finished and 14 days old (finished.retention.ms). If
	// Topic.Configs has retention.ms, that applies instead, and also deletes waiting jobs.
	Topic TopicConfig
	// Ordered delivers the jobs of a key one after the other. A new topic then rejects other partitioners than ByKey, and more partitions.
	// For a new ordered queue, an existing topic must have misplaced.keys, or get it from Topic.Configs.
	Ordered bool
	// GroupConfigs are set besides those of CreateQueue, or in their place, such as share.delivery.count.limit.
	GroupConfigs map[string]string
	// KeepUnfinished lets an existing topic keep its jobs until they are finished, too. It gets retention.ms=-1, and finished.retention.ms
	// takes over the time limit. Topic.Configs may then change that config and retention.bytes, which also deletes unfinished jobs, but
	// keeps an abandoned queue from filling the disk. Once the topic has finished.retention.ms, a repeat changes none of them.
	KeepUnfinished bool
}

const (
	misplacedKeys      = "misplaced.keys"
	acceptsDeadLetters = "errors.deadletterqueue.group.enable"
	ordering           = "share.ordering"
	offsetReset        = "share.auto.offset.reset"
	retentionTime      = "retention.ms"
	retentionBytes     = "retention.bytes"
	finishedRetention  = "finished.retention.ms"
	jobRetention       = "1209600000"
	// defaultBatchBytes is Kafka's max.message.bytes, and letterRoom what a dead letter may add to its record.
	defaultBatchBytes, letterRoom = 1048588, 4 << 10
	// newTopicPause is the pause before asking again for a topic that another client has just created.
	newTopicPause = 50 * time.Millisecond
	// lastStepsGrace is how long a call that was cancelled between its last two steps tries to finish them.
	lastStepsGrace = 2 * time.Second
)

// CreateQueue sets up a queue: a topic and a share group with its name, the topic dlq.NAME, and the staging topic NAME.delayed. Unlike
// with Kafka's defaults, the group begins with the oldest job, skips aborted ones, pauses before retries, and keeps a copy of each job that
// it gives up, without a time limit. Publish to the name, and pass it to RunWorker as the group and the topic. With
// QueueConfig.TopicName, the topic and its staging topic have that name instead.
//
// Every instance of an application can call it at its start. Topics that exist keep their partitions and their other configs, and the
// group keeps each config that q does not set. If nothing is missing, it needs only the permissions to describe the parts and their
// configs. It logs a warning if a share consumer has come first, and may have skipped jobs.
func CreateQueue(ctx context.Context, c Client, name string, q QueueConfig) error {
	inner := c.inner()
	q.TopicName = cmp.Or(q.TopicName, name)
	if err := (queueSetup{q, name, c, &inner.cfg, inner.backend}).run(ctx); err != nil {
		return fmt.Errorf("creating queue %s: %w", name, err)
	}
	return nil
}

// queueSetup is one call of CreateQueue.
type queueSetup struct {
	QueueConfig
	name    string
	client  Client
	cfg     *config
	backend queueBackend
}

func (s queueSetup) run(ctx context.Context) error {
	letters, staging := "dlq."+s.name, s.TopicName+".delayed"
	if slices.ContainsFunc([]string{s.name, letters, s.TopicName, staging}, func(name string) bool { return !protocol.ValidTopic(name) }) {
		return fmt.Errorf("%w: invalid name: want 1 to 241 of the characters a-z, A-Z, 0-9, '.', '_' and '-'", ErrOption)
	}
	if s.KeepUnfinished && cmp.Or(s.Topic.Configs[retentionTime], "-1") != "-1" {
		return fmt.Errorf("%w: %s would delete unfinished jobs: set %s instead", ErrOption, retentionTime, finishedRetention)
	}
	if g, err := s.client.Admin().Group(ctx, s.name); err == nil && len(g.Committed) > 0 {
		return errorf(kerr.InvalidRequest, "a consumer group has this name: delete it, or use another name")
	} else if err != nil && !errors.Is(err, ErrUnknownGroup) {
		return err
	}
	before, err := s.groupConfigs(ctx)
	if err != nil {
		return err
	}
	isQueue := before[configs.QueueTopic] != "" || before[deadLetterTopic] == letters
	if other := configs.TopicOfQueue(s.name, before); isQueue && other != s.TopicName {
		return errorf(kerr.InvalidRequest, "it exists with the topic %s: name that topic, or use another name", other)
	}
	group := s.planGroup(before, letters)
	jobs, exists, err := s.planJobTopic(ctx, group[ordering] == "key")
	if err != nil {
		return err
	}
	if exists && group[ordering] == "key" && before[ordering] != "key" {
		if err := s.choosePlacement(ctx, jobs.Configs); err != nil {
			return err
		}
	}
	batchBytes, err := strconv.Atoi(jobs.Configs["max.message.bytes"])
	if err != nil {
		batchBytes = defaultBatchBytes
	}
	roomy := strconv.Itoa(min(batchBytes, 1<<31-1-letterRoom) + letterRoom)
	if group[deadLetterTopic] == letters {
		kept := map[string]string{acceptsDeadLetters: "true", "cleanup.policy": "delete", retentionTime: "-1", retentionBytes: "-1",
			"max.message.bytes": roomy}
		if err := s.ensureTopicWithRole(ctx, letters, TopicConfig{1, jobs.Replicas, kept}, acceptsDeadLetters); err != nil {
			return err
		}
	}
	// This comes before the topic exists, for which workers may be waiting.
	if err := s.client.Admin().SetGroupConfigs(ctx, s.name, changedConfigs(before, group)); err != nil {
		return err
	}
	if !exists {
		if jobs, err = s.ensureTopic(ctx, s.TopicName, jobs); err != nil {
			return err
		}
	} else if before != nil && before[offsetReset] == "" && group[offsetReset] == "earliest" {
		s.warnOfEarlyWorker(ctx)
	}
	if err := s.keepUnfinished(ctx, jobs.Configs, len(before) > 0); err != nil {
		return err
	}
	if cmp.Or(jobs.Configs[due.SourceConfig], staging) != staging || jobs.Configs[model.ConditionsConfig] == "key" {
		return nil // it has another staging topic, or can have none
	}
	staged := map[string]string{due.TargetConfig: s.TopicName, "max.message.bytes": roomy}
	return s.ensureStaging(ctx, staging, TopicConfig{jobs.Partitions, jobs.Replicas, staged}, jobs.Configs)
}

// ensureStaging gives the topic of the jobs, which has these configs, its staging topic.
//
// A staging topic rejects jobs until the job topic names it in troupe.delay.source (the consent). Nodes apply changes in order, so that
// config is set first. Programs take the config to mean that the queue is complete. So a cancelled call still creates the staging topic,
// and a rejected creation unsets the config. Another instance may run concurrently, so a call checks the config again after creating the
// topic, and the topic after unsetting the config.
func (s queueSetup) ensureStaging(ctx context.Context, name string, wanted TopicConfig, jobConfigs map[string]string) error {
	consent := map[string]string{due.SourceConfig: name}
	if _, err := s.client.inner().describeTopic(ctx, name); !errors.Is(err, ErrUnknownTopic) {
		if err := s.ensureTopicWithRole(ctx, name, wanted, due.TargetConfig); err != nil {
			return err
		}
		return s.changeJobTopic(ctx, jobConfigs, consent)
	}
	steps, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { s.cfg.clock.AfterFunc(lastStepsGrace, cancel) })()
	if err := s.changeJobTopic(steps, jobConfigs, consent); err != nil {
		return err
	}
	err := s.ensureTopicWithRole(steps, name, wanted, due.TargetConfig)
	if err == nil {
		jobs, err := s.awaitTopic(steps, s.TopicName)
		if err != nil || len(jobs.Configs) == 0 { // without DescribeConfigs, it can't tell
			return err
		}
		return s.changeJobTopic(steps, jobs.Configs, consent)
	}
	if rejection, ok := errors.AsType[*Error](err); ok && !rejection.Retriable && jobConfigs[due.SourceConfig] != name {
		s.withdrawConsent(steps, name)
	}
	return err
}

// withdrawConsent undoes the consent unless another instance has made the staging topic. If a step fails, a repeat completes the queue.
func (s queueSetup) withdrawConsent(ctx context.Context, staging string) {
	isWhole := func() bool {
		t, _ := s.client.inner().describeTopic(ctx, staging)
		return t.Configs[due.TargetConfig] == s.TopicName
	}
	if isWhole() {
		return
	}
	_ = s.changeJobTopic(ctx, nil, map[string]string{due.SourceConfig: ""})
	if isWhole() {
		_ = s.changeJobTopic(ctx, nil, map[string]string{due.SourceConfig: staging})
	}
}

// groupConfigs returns the configs that were set for the group.
func (s queueSetup) groupConfigs(ctx context.Context) (map[string]string, error) {
	ctx, cancel := s.cfg.withTimeout(ctx)
	defer cancel()
	return s.backend.groupConfigs(ctx, "describing the configs of group "+s.name, s.name)
}

// planGroup returns the configs that the group is to have. A default applies only where it has no value.
func (s queueSetup) planGroup(before map[string]string, letters string) map[string]string {
	all := map[string]string{
		offsetReset: "earliest", "share.isolation.level": "read_committed", "share.retry.backoff.ms": "1000",
		deadLetterTopic: letters, "errors.deadletterqueue.copy.record.enable": "true",
	}
	maps.Copy(all, before)
	if s.Ordered {
		all[ordering] = "key"
	}
	if s.TopicName != s.name {
		all[configs.QueueTopic] = s.TopicName
	}
	maps.Copy(all, s.GroupConfigs)
	return all
}

// planJobTopic returns the topic of the jobs as it exists, or else as it is to be created.
func (s queueSetup) planJobTopic(ctx context.Context, ordered bool) (_ TopicConfig, exists bool, _ error) {
	wanted := s.Topic
	if t, err := s.client.inner().describeTopic(ctx, s.TopicName); !errors.Is(err, ErrUnknownTopic) {
		return TopicConfig{int32(len(t.Partitions)), wanted.Replicas, t.Configs}, true, err
	}
	all := map[string]string{"cleanup.policy": "delete", retentionTime: "-1", retentionBytes: "-1"}
	_, limited := wanted.Configs[retentionTime]
	indexed := wanted.Configs[model.ConditionsConfig] == "key" // the key of a deleted job could be claimed again
	if s.KeepUnfinished || !limited && !indexed && strings.Contains(cmp.Or(wanted.Configs["cleanup.policy"], "delete"), "delete") {
		all[finishedRetention] = jobRetention
	}
	if ordered {
		all[misplacedKeys] = "reject"
	}
	maps.Copy(all, wanted.Configs)
	wanted.Configs = all
	return wanted, false, nil
}

// choosePlacement gives the existing topic of a new ordered queue its misplaced.keys. Neither value is safe as a default: reject can fail
// the topic's producers, and the others let them break the order.
func (s queueSetup) choosePlacement(ctx context.Context, before map[string]string) error {
	if choice, given := s.Topic.Configs[misplacedKeys]; given {
		return s.changeJobTopic(ctx, before, map[string]string{misplacedKeys: choice})
	} else if before[misplacedKeys] != "" {
		return nil
	}
	return errorf(kerr.InvalidConfig, "topic %s exists, and accepts a key in any partition, which breaks its order: if all its producers "+
		"partition by murmur2, give it %[2]s=reject, and if they share another partitioner, %[2]s=ignore (with --set-topic, or "+
		"QueueConfig.Topic.Configs in Go)", s.TopicName, misplacedKeys)
}

// warnOfEarlyWorker is for a group that had Kafka's default of beginning at the end of its topic.
func (s queueSetup) warnOfEarlyWorker(ctx context.Context) {
	groups, _ := s.client.Admin().Groups(ctx) // the queue works without the warning
	if slices.Contains(groups, s.name) {
		s.cfg.lossLog().Warn("a worker came before CreateQueue and skipped any earlier jobs; to run all jobs, also finished ones, "+
			"stop the workers and run `troupe group reset "+s.name+" --to start --execute`", "queue", s.name)
	}
}

// keepUnfinished carries out KeepUnfinished for a topic with these configs. Finished jobs stay for as long as all jobs did before. A repeat
// leaves the limits alone, since an operator may have raised them for a backlog.
func (s queueSetup) keepUnfinished(ctx context.Context, before map[string]string, repeated bool) error {
	if !s.KeepUnfinished || repeated && before[finishedRetention] != "" {
		return nil
	}
	wanted := map[string]string{retentionTime: "-1"}
	if before[finishedRetention] == "" {
		wanted[finishedRetention] = cmp.Or(s.Topic.Configs[finishedRetention], before[retentionTime], jobRetention)
		if limit, given := s.Topic.Configs[retentionBytes]; given {
			wanted[retentionBytes] = limit
		}
	}
	return s.changeJobTopic(ctx, before, wanted)
}

func (s queueSetup) changeJobTopic(ctx context.Context, before, wanted map[string]string) error {
	if changed := changedConfigs(before, wanted); len(changed) > 0 {
		return s.client.Admin().SetTopicConfigs(ctx, s.TopicName, changed)
	}
	return nil
}

// changedConfigs returns the wanted configs that had another value before, or none.
func changedConfigs(before, wanted map[string]string) map[string]string {
	changed := maps.Clone(wanted)
	maps.DeleteFunc(changed, func(name, value string) bool {
		old, set := before[name]
		return set && old == value
	})
	return changed
}

// ensureTopic creates a topic unless it exists, and returns it as it is.
func (s queueSetup) ensureTopic(ctx context.Context, name string, wanted TopicConfig) (TopicConfig, error) {
	t, err := s.client.inner().describeTopic(ctx, name)
	if err != nil {
		if err := s.client.Admin().CreateTopic(ctx, name, wanted); !errors.Is(err, ErrTopicExists) {
			return wanted, err
		}
		t, err = s.awaitTopic(ctx, name)
	}
	return TopicConfig{int32(len(t.Partitions)), wanted.Replicas, t.Configs}, err
}

// awaitTopic describes a topic that another client has just created, and that some nodes may not know yet.
func (s queueSetup) awaitTopic(ctx context.Context, name string) (topicDetails, error) {
	ctx, cancel := s.cfg.withTimeout(ctx)
	defer cancel()
	for {
		t, err := s.client.inner().describeTopic(ctx, name)
		if !errors.Is(err, ErrUnknownTopic) || s.cfg.sleep(ctx, newTopicPause) != nil {
			return t, err
		}
	}
}

// ensureTopicWithRole is ensureTopic for a topic that may be somebody else's. One that exists must have the wanted value of the config
// that gives it its role.
func (s queueSetup) ensureTopicWithRole(ctx context.Context, name string, wanted TopicConfig, role string) error {
	t, err := s.ensureTopic(ctx, name, wanted)
	if err == nil && t.Configs[role] != wanted.Configs[role] {
		return errorf(kerr.TopicAlreadyExists, "topic %s exists without %s=%s: set that, or use another name", name, role,
			wanted.Configs[role])
	}
	return err
}
