package kafkascripts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

const topicsFlags = "list describe create alter delete topic= partitions= replication-factor= config= if-exists if-not-exists " +
	"exclude-internal under-replicated-partitions unavailable-partitions"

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
	err = cmp.Or(err, c.onlyWith("create", "replication-factor", "config", "if-not-exists"),
		c.onlyWith("describe", "under-replicated-partitions", "unavailable-partitions"))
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
	if err = cmp.Or(err, c.invalid); err != nil {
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
	if replicas > 1 {
		wait, cancel := context.WithTimeout(ctx, jvmStart)
		defer cancel()
		c.countBrokers(wait, int(replicas))
	}
	r, err := c.admin.CreateTopic(ctx, int32(partitions), int16(replicas), kafkaclient.Pointers(configs), name)
	switch {
	case err == nil:
		c.printf("Created topic %s.\n", name)
	case !errors.Is(err, kerr.TopicAlreadyExists):
		return brokerError(err, r.ErrMessage)
	case !c.has("if-not-exists"):
		return brokerError(err, fmt.Sprintf("Topic '%s' already exists.", name))
	}
	return nil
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
		case "delete":
			r, failed := c.admin.DeleteTopic(ctx, t.Topic)
			err = cmp.Or(err, brokerError(failed, r.ErrMessage))
		}
	}
	return err
}

func (c *call) describeTopic(ctx context.Context, t kadm.TopicDetail) error {
	lagging, leaderless := c.has("under-replicated-partitions"), c.has("unavailable-partitions")
	if !lagging && !leaderless {
		configs, err := kafkaclient.ConfigsOfTopic(ctx, c.admin, t.Topic)
		if err != nil {
			return err
		}
		var set []string
		for _, key := range slices.Sorted(maps.Keys(configs)) {
			if config := configs[key]; config.Source != kmsg.ConfigSourceDefaultConfig || key == "min.insync.replicas" {
				set = append(set, key+"="+config.MaybeValue())
			}
		}
		c.printf("Topic: %s\tTopicId: %s\tPartitionCount: %d\tReplicationFactor: %d\tConfigs: %s\n", t.Topic, msg.TopicID(t.ID),
			len(t.Partitions), t.Partitions.NumReplicas(), strings.Join(set, ","))
	}
	ids := func(ids ...int32) string {
		return strings.NewReplacer("[", "", "]", "", " ", ",", "-1", "none").Replace(fmt.Sprint(ids))
	}
	for _, p := range t.Partitions.Sorted() {
		if !lagging && !leaderless || lagging && len(p.ISR) < len(p.Replicas) || leaderless && p.Leader < 0 {
			c.printf("\tTopic: %s\tPartition: %d\tLeader: %s\tReplicas: %s\tIsr: %s\tElr: \tLastKnownElr: \n", t.Topic, p.Partition,
				ids(p.Leader), ids(p.Replicas...), ids(p.ISR...))
		}
	}
	return nil
}
