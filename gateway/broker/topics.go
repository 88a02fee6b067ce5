package broker

import (
	"cmp"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/configs"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
)

// ListTopics returns the topics that a client may describe, without their configs. It takes time in proportion to their partitions.
func (b *Broker) ListTopics(client *auth.Client) model.Topics {
	out := model.Topics{Topics: []model.TopicInfo{}}
	for _, t := range b.listedTopics(client) {
		out.Topics = append(out.Topics, b.topicInfo(t))
	}
	return out
}

// TopicNames returns the sorted names of the topics that a client may describe.
func (b *Broker) TopicNames(client *auth.Client) []string {
	names := []string{}
	for _, t := range b.listedTopics(client) {
		names = append(names, t.Name)
	}
	slices.Sort(names)
	return names
}

func (b *Broker) listedTopics(client *auth.Client) []*metadata.Topic {
	return slices.DeleteFunc(slices.Clone(b.o.Image().Topics()), func(t *metadata.Topic) bool {
		return !rights.ListedTopic.Shows(b.o.Authority, client, t.Name)
	})
}

// describeRequest names the request in errors.
const describeRequest = "describe-topics"

// DescribeTopic describes a topic, with its configs if the client may describe these.
func (b *Broker) DescribeTopic(client *auth.Client, name string) (model.TopicInfo, error) {
	if err := b.authorize(rights.DescribeTopic, client, describeRequest, name); err != nil {
		return model.TopicInfo{}, err
	}
	return b.describeTopic(client, b.o.Image(), name)
}

// ErrTooLarge means that a response would exceed the size that the caller has stated.
var ErrTooLarge = errors.New("the response is too large; request less at a time")

// partitionBytes is the least that a partition adds to a response in JSON.
const partitionBytes = len(`{"partition":0,"leader":0}`)

// DescribeTopics describes topics like DescribeTopic. If the request asks for it, missing ones are created first, by AutoCreate. It fails
// with ErrTooLarge once the response can't fit into maxBytes of JSON, as a request may name a large topic many times.
func (b *Broker) DescribeTopics(client *auth.Client, q model.Names, maxBytes int,
	done func(_ model.Topics, created []msg.TopicID, _ error)) {
	denied := map[string]error{}
	var wanted []string
	for _, name := range q.Names {
		if denied[name] = b.authorize(rights.DescribeTopic, client, describeRequest, name); denied[name] == nil && q.Create {
			wanted = append(wanted, name)
		}
	}
	b.AutoCreate(client, wanted, changeTimeoutOrDefault(q.TimeoutMillis), func(creation AutoCreation) {
		out, image, size := model.Topics{Topics: []model.TopicInfo{}}, b.o.Image(), 0
		for _, name := range q.Names {
			if size > maxBytes {
				done(model.Topics{}, nil, ErrTooLarge)
				return
			}
			info, err := model.TopicInfo{Name: name}, cmp.Or(denied[name], creation.denial(client, name))
			if err == nil {
				info, err = b.describeTopic(client, image, name)
			}
			info.Error = model.ErrorOf(err)
			size += len(info.Partitions) * partitionBytes
			for config, value := range info.Configs {
				size += len(config) + len(value)
			}
			out.Topics = append(out.Topics, info)
		}
		done(out, creation.Created, nil)
	})
}

// describeTopic describes a topic that the client may describe.
func (b *Broker) describeTopic(client *auth.Client, image *metadata.Image, name string) (model.TopicInfo, error) {
	t, ok := image.Topic(name)
	if !ok {
		return model.TopicInfo{Name: name}, msg.Errorf(kerr.UnknownTopicOrPartition, "describing %s: there is no such topic", name)
	}
	info := b.topicInfo(t)
	if rights.ListedConfigs.Shows(b.o.Authority, client, name) {
		info.Configs = map[string]string{}
		for _, v := range configs.Describe(msg.TopicResource, b.o.Configs.Node().Topic(image, name)) {
			if v.Value != nil && !v.Key.Sensitive {
				info.Configs[v.Key.Name] = *v.Value
			}
		}
	}
	return info, nil
}

func (b *Broker) topicInfo(t *metadata.Topic) model.TopicInfo {
	info := model.TopicInfo{Name: t.Name, ID: t.ID.String(), Internal: t.Internal,
		Partitions: make([]model.PartitionInfo, len(t.Partitions))}
	for n := range t.Partitions {
		led := b.Leadership(msg.TopicPartition{Topic: t.ID, Partition: int32(n)})
		info.Partitions[n] = model.PartitionInfo{Partition: int32(n), Leader: led.Leader, LeaderEpoch: led.Epoch, InSync: led.InSync}
		for _, replica := range t.Partitions[n].Replicas {
			info.Partitions[n].Replicas = append(info.Partitions[n].Replicas, replica.Node)
		}
	}
	return info
}

// DescribeCluster describes the cluster's nodes, which every client may see.
func (b *Broker) DescribeCluster() model.Cluster {
	image := b.o.Image()
	out := model.Cluster{ID: image.ClusterID(), Node: b.o.Node, Controller: b.Controller()}
	for _, n := range image.Nodes() {
		out.Nodes = append(out.Nodes, model.Node{ID: n.ID, Rack: n.Rack, Fenced: n.Fenced})
	}
	return out
}
