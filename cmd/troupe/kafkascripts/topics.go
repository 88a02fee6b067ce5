package kafkascripts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/propagation"
)

const topicsFlags = "list describe create alter delete topic= partitions= replication-factor= config= if-exists if-not-exists " +
	"exclude-internal under-replicated-partitions unavailable-partitions under-min-isr-partitions at-min-isr-partitions " +
	"topics-with-overrides replica-assignment="

// partitionReports are the flags with which --describe prints only some partitions.
var partitionReports = []string{
	"under-replicated-partitions", "unavailable-partitions", "under-min-isr-partitions", "at-min-isr-partitions",
}

// jvmStart is about how long Kafka's script takes to start. Init scripts that await only one broker count on the others joining meanwhile.
const jvmStart = 3 * time.Second

func (c *call) topics(ctx context.Context) error {
	action, err := c.oneOf("list", "describe", "create", "alter", "delete")
	if action != "list" && action != "describe" {
		err = cmp.Or(err, c.require("topic"))
	}
	if action == "alter" {
		err = cmp.Or(err, c.require("partitions"))
	} else {
		err = cmp.Or(err, c.onlyWith("create", "partitions"))
	}
	err = cmp.Or(err, c.onlyWith("create", "replication-factor", "config", "if-not-exists", "replica-assignment"),
		c.onlyWith("describe", partitionReports...), c.onlyWith("describe", "topics-with-overrides"),
		c.notWith("topics-with-overrides", partitionReports...), c.notWith("replica-assignment", "partitions", "replication-factor"))
	if err != nil {
		return err
	}
	if action == "create" {
		err = c.createTopic(ctx)
	} else {
		err = c.visitTopics(ctx, action)
	}
	if err != nil {
		c.printf("Error while executing topic command : %v\n", err)
	}
	return err
}

func (c *call) createTopic(ctx context.Context) error {
	name, partitions, replicas := c.text("topic"), c.number("partitions", 32, -1), c.number("replication-factor", 16, -1)
	configs, err := c.readProperties("", "config")
	assignment, brokers, invalid := c.readReplicaAssignment()
	if err = cmp.Or(err, invalid, c.invalid); err != nil {
		return err
	}
	if strings.ContainsAny(name, "._") {
		c.printf("WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. To avoid " +
			"issues it is best to use either, but not both.\n")
	}
	if c.has("partitions") && partitions < 1 {
		return failf("The partitions must be greater than 0")
	}
	if err := c.connect(ctx); err != nil {
		return err
	}
	if needed := max(int(replicas), brokers); needed > 1 {
		wait, cancel := context.WithTimeout(ctx, jvmStart)
		defer cancel()
		c.countBrokers(wait, needed)
	}
	err = c.requestTopic(ctx, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: int32(partitions),
		ReplicationFactor: int16(replicas), ReplicaAssignment: assignment}, configs)
	switch {
	case err == nil:
		propagation.AwaitTopics(ctx, c.client, name)
		c.printf("Created topic %s.\n", name)
	case !errors.Is(err, kerr.TopicAlreadyExists):
		return err
	case !c.has("if-not-exists"):
		return brokerError(err, fmt.Sprintf("Topic '%s' already exists.", name))
	}
	return nil
}

// readReplicaAssignment parses 1:2,2:3, and counts the brokers in it.
func (a *arguments) readReplicaAssignment() (all []kmsg.CreateTopicsRequestTopicReplicaAssignment, brokers int, _ error) {
	seen := map[int64]bool{}
	for p, list := range input.Split(a.text("replica-assignment"), ",") {
		var replicas []int32
		for text := range strings.SplitSeq(list, ":") {
			id, err := strconv.ParseInt(strings.TrimSpace(text), 10, 32)
			switch {
			case err != nil:
				return nil, 0, fmt.Errorf("invalid --replica-assignment: got %q, want the ids of brokers, as in 1:2,2:3", list)
			case slices.Contains(replicas, int32(id)):
				return nil, 0, failf("Partition replica lists may not contain duplicate entries: %d", id)
			}
			replicas, seen[id] = append(replicas, int32(id)), true
		}
		if p > 0 && len(replicas) != len(all[0].Replicas) {
			return nil, 0, failf("Partition %d has different replication factor: [%s]", p, strings.ReplaceAll(list, ":", ", "))
		}
		all = append(all, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(p), Replicas: replicas})
	}
	return all, len(seen), nil
}

// requestTopic does without kadm, which takes no assignment.
func (c *call) requestTopic(ctx context.Context, topic kmsg.CreateTopicsRequestTopic, configs map[string]string) error {
	for key, value := range configs {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(ctx, c.client)
	if err != nil {
		return err
	}
	for _, t := range response.Topics {
		err = cmp.Or(err, responseError(t.ErrorCode, t.ErrorMessage))
	}
	return err
}

// topicPattern returns the regular expression for whole names that --topic or --include stands for.
func topicPattern(text string) string {
	return "^(?:" + strings.Trim(strings.NewReplacer(",", "|", " ", "").Replace(text), `"'`) + ")$"
}

// visitTopics applies an action to each topic that matches --topic.
func (c *call) visitTopics(ctx context.Context, action string) error {
	pattern, err := regexp.Compile(topicPattern(cmp.Or(c.text("topic"), ".*")))
	if err != nil {
		return failf("%s is an invalid regex.", c.text("topic"))
	}
	partitions := int(c.number("partitions", 32, 0))
	if err := c.connect(ctx); err != nil {
		return err
	}
	all, err := c.admin.ListTopicsWithInternal(ctx)
	maps.DeleteFunc(all, func(name string, t kadm.TopicDetail) bool {
		return !pattern.MatchString(name) || t.IsInternal && c.has("exclude-internal")
	})
	switch {
	case err != nil:
		return err
	case action == "list":
		c.printf("%s\n", strings.Join(all.Names(), "\n"))
		return nil
	case len(all) == 0 && c.has("topic") && !c.has("if-exists"):
		return failf("Topic '%s' does not exist as expected", c.text("topic"))
	}
	for _, t := range all.Sorted() {
		switch action {
		case "describe":
			err = cmp.Or(err, c.describeTopic(ctx, t))
		case "alter":
			r, failed := c.admin.UpdatePartitions(ctx, partitions, t.Topic)
			err = cmp.Or(err, failed, brokerError(r[t.Topic].Err, r[t.Topic].ErrMessage))
			propagation.AwaitTopics(ctx, c.client, t.Topic)
		case "delete":
			r, failed := c.admin.DeleteTopic(ctx, t.Topic)
			err = cmp.Or(err, brokerError(failed, r.ErrMessage))
		}
	}
	return err
}

func (c *call) describeTopic(ctx context.Context, t kadm.TopicDetail) (err error) {
	whole := !slices.ContainsFunc(partitionReports, c.has)
	var configs map[string]kadm.Config
	if whole || c.has("under-min-isr-partitions") || c.has("at-min-isr-partitions") { // the others need no permission for them
		configs, err = kafkaclient.ConfigsOfTopic(ctx, c.admin, t.Topic)
		if err != nil {
			return err
		}
	}
	if whole {
		c.printTopic(t, configs)
	}
	minISR, _ := strconv.Atoi(textOr(configs["min.insync.replicas"].Value, "1")) // the broker has checked it
	for _, p := range t.Partitions.Sorted() {
		if whole && !c.has("topics-with-overrides") || c.isReported(p, minISR) {
			c.printf("\tTopic: %s\tPartition: %d\tLeader: %s\tReplicas: %s\tIsr: %s\tElr: \tLastKnownElr: \n", t.Topic, p.Partition,
				formatIDs(p.Leader), formatIDs(p.Replicas...), formatIDs(p.ISR...))
		}
	}
	return nil
}

func (c *call) printTopic(t kadm.TopicDetail, configs map[string]kadm.Config) {
	var set []string
	overridden := false
	for _, key := range slices.Sorted(maps.Keys(configs)) {
		config := configs[key]
		isSet := config.Source != kmsg.ConfigSourceDefaultConfig
		if isSet || key == "min.insync.replicas" {
			set = append(set, key+"="+config.MaybeValue())
		}
		overridden = overridden || isSet
	}
	if overridden || !c.has("topics-with-overrides") {
		c.printf("Topic: %s\tTopicId: %s\tPartitionCount: %d\tReplicationFactor: %d\tConfigs: %s\n", t.Topic, msg.TopicID(t.ID),
			len(t.Partitions), t.Partitions.NumReplicas(), strings.Join(set, ","))
	}
}

// isReported reports whether one of partitionReports selects a partition.
func (a *arguments) isReported(p kadm.PartitionDetail, minISR int) bool {
	return a.has("under-replicated-partitions") && len(p.ISR) < len(p.Replicas) ||
		a.has("unavailable-partitions") && p.Leader < 0 ||
		a.has("under-min-isr-partitions") && (p.Leader < 0 || len(p.ISR) < minISR) ||
		a.has("at-min-isr-partitions") && len(p.ISR) == minISR
}

func formatIDs(ids ...int32) string {
	return strings.NewReplacer("[", "", "]", "", " ", ",", "-1", "none").Replace(fmt.Sprint(ids))
}
