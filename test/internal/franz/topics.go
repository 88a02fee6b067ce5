package franz

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// CreateTopic is kadm's CreateTopic with a timeout that only a hang reaches. It returns when every node knows the topic, its leaders,
// and therefore all earlier changes of the cluster. A producer gives up on an unknown topic within about a second.
func CreateTopic(ctx context.Context, cl *kgo.Client, partitions int32, replicas int16, configs map[string]*string,
	topic string) (kadm.CreateTopicResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, hangAfter)
	defer cancel()
	admin := kadm.NewClient(cl)
	admin.SetTimeoutMillis(int32(hangAfter.Milliseconds()))
	created, err := admin.CreateTopic(ctx, partitions, replicas, configs, topic)
	if err != nil {
		return created, err
	}
	for err := checkAllNodes(ctx, cl, topic); err != nil; err = checkAllNodes(ctx, cl, topic) {
		select {
		case <-ctx.Done():
			return created, fmt.Errorf("waiting until all nodes know the leaders of %s: %w", topic, err)
		case <-time.After(10 * time.Millisecond):
		}
	}
	return created, nil
}

// checkAllNodes returns an error unless all nodes know the leaders of a topic.
func checkAllNodes(ctx context.Context, cl *kgo.Client, topic string) error {
	nodes, err := checkLeaders(ctx, cl, topic)
	for _, n := range nodes {
		if _, err := checkLeaders(ctx, cl.Broker(int(n.NodeID)), topic); err != nil {
			return fmt.Errorf("node %d: %w", n.NodeID, err)
		}
	}
	return err
}

// checkLeaders returns the nodes that one node lists, or an error if it lacks the topic or one of its leaders.
func checkLeaders(ctx context.Context, node kmsg.Requestor, topic string) ([]kmsg.MetadataResponseBroker, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	response, err := request.RequestWith(ctx, node)
	if err != nil {
		return nil, err
	}
	for _, t := range response.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			return nil, err
		}
		for _, p := range t.Partitions {
			if p.Leader < 0 {
				return nil, fmt.Errorf("partition %d: %w", p.Partition, kerr.LeaderNotAvailable)
			}
		}
	}
	return response.Brokers, nil
}
