package client

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
)

// adminBackend is the part of Admin that depends on the protocol. Its exported methods are those of Admin.
type adminBackend interface {
	Topics(ctx context.Context) ([]TopicInfo, error)
	Topic(ctx context.Context, name string) (TopicInfo, error)
	CreateTopic(ctx context.Context, name string, c TopicConfig) error
	DeleteTopic(ctx context.Context, name string) error
	AddPartitions(ctx context.Context, topic string, total int32) error
	SetTopicConfigs(ctx context.Context, topic string, configs map[string]string) error
	Offsets(ctx context.Context, topic string, at Start) (map[int32]int64, error)
	Groups(ctx context.Context) ([]string, error)
	Group(ctx context.Context, name string) (GroupInfo, error)
	DeleteGroup(ctx context.Context, name string) error
	Cluster(ctx context.Context) (ClusterInfo, error)

	details(ctx context.Context, name string) (topicDetails, error)
	deleteMessages(ctx context.Context, before map[TopicPartition]int64) error
	// offsets is Offsets for at least these partitions.
	offsets(ctx context.Context, topic string, partitions []int32, at Start) (map[int32]int64, error)
	// commitOutside commits offsets without being a member.
	commitOutside(ctx context.Context, group string, next map[TopicPartition]committedOffset) error
	// stableOffsets is that of memberSession, without being a member.
	stableOffsets(ctx context.Context, group string, partitions []TopicPartition) (map[TopicPartition]committedOffset, error)
	// describe is details, and may leave out the configs.
	describe(ctx context.Context, name string) (topicDetails, error)
}

// admin implements Admin over any protocol.
type admin struct {
	adminBackend
	client *client
}

func (c *client) Admin() Admin { return admin{c.backend.admin(), c} }

func (a admin) TopicConfigs(ctx context.Context, topic string) (map[string]string, error) {
	d, err := a.client.describeTopic(ctx, topic)
	if err == nil && d.Configs == nil {
		err = errorf(kerr.TopicAuthorizationFailed, "reading the configs of %s: denied; grant DescribeConfigs on the topic", topic)
	}
	return d.Configs, err
}

func (a admin) SetGroupConfigs(ctx context.Context, group string, configs map[string]string) error {
	switch {
	case len(configs) == 0:
		return nil
	case group == "":
		return fmt.Errorf("%w: a group needs a name", ErrOption)
	}
	ctx, cancel := a.client.cfg.withTimeout(ctx)
	defer cancel()
	return a.client.backend.setGroupConfigs(ctx, "setting configs of group "+group, group, configs)
}
