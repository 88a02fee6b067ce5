package broker

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/broker/route"
)

// Router returns the router to the coordinators of all nodes. It authorizes nothing.
func (b *Broker) Router() route.Router {
	return route.Router{Image: b.o.Image, Leaders: b.o.Directory, At: b.o.At, Clock: b.o.Clock}
}

// LocalRouter is like Router, but only reaches the coordinators of this node.
func (b *Broker) LocalRouter() route.Router { return b.Router().Local(b.o.Node, b.o.Directory) }

// SendToGroup sends an authorized request to a group's coordinator, like route.Router.Send. For a request that can create a group, it
// first creates the offsets topic if that does not exist.
func (b *Broker) SendToGroup(group string, q route.Request, done func(error)) {
	if !createsGroup(q) {
		b.Router().Send(route.Groups, group, q, done)
		return
	}
	b.EnsureOffsetsTopic(func(_ *metadata.Topic, err error) {
		if err != nil {
			done(err)
			return
		}
		b.Router().Send(route.Groups, group, q, done)
	})
}

func createsGroup(q route.Request) bool {
	switch q := q.(type) {
	case *msg.CommitOffsets:
		return true
	case *msg.HeartbeatConsumer:
		return q.Epoch >= 0
	case *msg.LoadShares:
		return q.Workers.Count > 0
	}
	return false
}

// internalTopicTimeout bounds how long the first request for a coordinator waits for an internal topic to be created.
const internalTopicTimeout = 5 * time.Second

// EnsureOffsetsTopic creates the offsets topic if it does not exist, like ensureCoordinators.
func (b *Broker) EnsureOffsetsTopic(f func(*metadata.Topic, error)) {
	b.ensureCoordinators(msg.OffsetsTopic, f)
}

// EnsureTransactionsTopic creates the transactions topic if it does not exist, like ensureCoordinators.
func (b *Broker) EnsureTransactionsTopic(f func(*metadata.Topic, error)) {
	b.ensureCoordinators(msg.TransactionsTopic, f)
}

// ensureCoordinators creates the topic of a kind of coordinators if it does not exist. It calls f when the topic exists
// and has leaders, or with the error that prevented it. After LeadersTimeout it calls f even if some partition has no
// leader yet.
func (b *Broker) ensureCoordinators(name string, f func(*metadata.Topic, error)) {
	if topic, ok := b.o.Image().Topic(name); ok {
		f(topic, nil)
		return
	}
	build := func() *msg.CreateTopics {
		image := b.o.Image()
		return &msg.CreateTopics{Topics: []*msg.NewTopic{NewInternalTopic(name, image, b.o.Configs.Node().Broker(image))}}
	}
	admin.Decide(b.o.Admin, internalTopicTimeout, build, func(_ *msg.CreateTopics, _ error) {
		// The topic may exist even after an error, because several clients ask at the same time.
		topic, ok := b.o.Image().Topic(name)
		if !ok {
			f(nil, msg.Errorf(kerr.CoordinatorNotAvailable, "the topic %s could not be created yet: try again", name))
			return
		}
		b.AwaitLeaders([]msg.TopicID{topic.ID}, func() { f(topic, nil) })
	})
}

// NewInternalTopic returns the topic of a kind of coordinators as configured by a node's broker configs, with at most as
// many replicas as there are live nodes.
func NewInternalTopic(name string, image *metadata.Image, node configs.Layers) *msg.NewTopic {
	t, _ := configs.CoordinatorTopic(name, node)
	if nodes := int16(len(unfencedNodes(image))); nodes < t.Replicas {
		t.Replicas = max(1, nodes)
		if !t.Configured {
			t.Replicas = -1 // the default factor, which grows as nodes join
		}
	}
	return &msg.NewTopic{Name: name, Partitions: t.Partitions, ReplicationFactor: t.Replicas, Configs: t.Overrides}
}

func unfencedNodes(image *metadata.Image) []*metadata.Node {
	return slices.DeleteFunc(slices.Clone(image.Nodes()), func(n *metadata.Node) bool { return n.Fenced })
}
