package kafkaclient

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// TopicNamed looks up a topic. If it does not exist, the error says how to create it.
func TopicNamed(ctx context.Context, admin *kadm.Client, name string) (kadm.TopicDetail, error) {
	topics, err := admin.ListTopicsWithInternal(ctx, name)
	if err != nil {
		return kadm.TopicDetail{}, fmt.Errorf("looking up topic %s: %w", name, err)
	}
	return topicAmong(topics, name)
}

func topicAmong(topics kadm.TopicDetails, name string) (kadm.TopicDetail, error) {
	t := topics[name]
	if errors.Is(t.Err, kerr.UnknownTopicOrPartition) || t.Err == nil && len(t.Partitions) == 0 {
		return t, NoTopic(name)
	}
	if t.Err != nil {
		return t, fmt.Errorf("looking up topic %s: %w", name, t.Err)
	}
	return t, nil
}

// NoTopic returns the error for a topic that does not exist.
func NoTopic(name string) error {
	return fmt.Errorf("topic %s does not exist; create it with `troupe topic create %s`", name, name)
}

// ConfigsOfTopic returns all configs of a topic, by name.
func ConfigsOfTopic(ctx context.Context, admin *kadm.Client, topic string) (map[string]kadm.Config, error) {
	described, err := admin.DescribeTopicConfigs(ctx, topic)
	if err != nil {
		return nil, fmt.Errorf("requesting the configs: %w", err)
	}
	all := map[string]kadm.Config{}
	for _, r := range described {
		if r.Err != nil {
			return nil, fmt.Errorf("requesting the configs: %w", r.Err)
		}
		for _, c := range r.Configs {
			all[c.Key] = c
		}
	}
	return all, nil
}

// Pointers returns configs as kadm takes them.
func Pointers(m map[string]string) map[string]*string {
	all := make(map[string]*string, len(m))
	for k, v := range m {
		all[k] = &v
	}
	return all
}

// SayWhy replaces the general text of a Kafka error code by the broker's message, if there is one. The result wraps err.
func SayWhy(err error, message string) error {
	var code *kerr.Error
	if message == "" || !errors.As(err, &code) {
		return err
	}
	return explained{fmt.Sprintf("%s (%s)", message, code.Message), err}
}

// explained wraps an error without repeating its text.
type explained struct {
	text  string
	cause error
}

func (e explained) Error() string { return e.text }
func (e explained) Unwrap() error { return e.cause }

// CheckPartition returns an error that names the valid partitions if p is not one of the topic's n.
func CheckPartition(topic string, n int, p int32) error {
	switch {
	case p >= 0 && int(p) < n:
		return nil
	case n == 1:
		return fmt.Errorf("topic %s has no partition %d; its only partition is 0", topic, p)
	}
	return fmt.Errorf("topic %s has no partition %d; its partitions are 0 to %d", topic, p, n-1)
}
