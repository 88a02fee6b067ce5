package publish

import (
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/nats/led"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// interest holds the subscriptions of publishers. They only route messages; the partition itself decides whether it may
// append them.
type interest struct {
	// led are those to the subjects of the partitions that this node leads.
	led *led.Subjects

	mu     sync.Mutex
	closed bool
	// topics are the subscriptions to all partitions of each existing topic, by name, for clients that don't address
	// the leader.
	topics map[string]*wire.Subscription
	image  *metadata.Image // that has these topics
	// missing are those to partitions of missing topics, by number.
	missing [missingTopicPartitions]*wire.Subscription
}

// missingTopicPartitions is the number of partitions per missing topic that are subscribed to, so that publishers there
// get a descriptive error. For higher partition numbers, NATS answers "no responders".
const missingTopicPartitions = 32

func (api *API) openInterest() {
	api.interest.topics = map[string]*wire.Subscription{}
	api.interest.led = led.NewSubjects(led.Options{
		Conn: api.conn, Queue: wire.QueueGroup, Subject: protocol.LeaderSubject, Image: api.o.Image, Clock: api.o.Clock,
		Handle: api.receiveAsLeader,
		Unknown: func(m *wire.Message) {
			if reply, _, _ := splitReply(m.Reply); len(reply) > 0 {
				api.conn.Publish(reply, wire.NoResponders, nil) // as where nobody subscribes for the whole topic
				return
			}
			api.countLost(1, msg.Errorf(kerr.UnknownTopicOrPartition, "publishing to %.300q: there is no such partition", m.Subject))
		},
	})
}

// Lead subscribes for partitions that this node already leads.
func (api *API) Lead(all ...msg.TopicPartition) { api.interest.led.Lead(all...) }

// LeadershipChanged is called on the partition's actor whenever the leadership of a local partition changes.
func (api *API) LeadershipChanged(id msg.TopicPartition, s *msg.State) {
	if s.Leads(api.o.Node) {
		api.interest.led.Lead(id)
	} else {
		api.interest.led.Leave(id)
	}
}

// Changed must be called after every change of the cluster metadata. A partition may have a leader before the metadata
// has its topic, and topics may have been deleted.
func (api *API) Changed() {
	i := &api.interest
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.closed {
		return
	}
	api.subscribeTopics(api.o.Image())
	i.led.Changed()
}

// subscribeTopics subscribes to the partitions of all existing topics. The caller holds interest.mu.
func (api *API) subscribeTopics(image *metadata.Image) {
	api.subscribeMissing(image)
	subscriptions := api.interest.topics
	for old, t := range image.ChangedTopics(api.interest.image) {
		switch {
		case old == nil:
			subscriptions[t.Name] = api.conn.Subscribe(protocol.PartitionsOf(t.Name), wire.QueueGroup, api.receive)
		case t == nil:
			subscriptions[old.Name].Close()
			delete(subscriptions, old.Name)
		}
	}
	api.interest.image = image
}

// subscribeMissing subscribes to the partitions of missing topics, such as troupe.*.p3. That matches troupe.tail.p3, too: all
// records of a topic with the name p3 would be sent to its tail for nothing. So there is no such subscription beside that topic.
func (api *API) subscribeMissing(image *metadata.Image) {
	for n := range api.interest.missing {
		sub := &api.interest.missing[n]
		switch _, taken := image.Topic(fmt.Sprint("p", n)); {
		case taken && *sub != nil:
			(*sub).Close()
			*sub = nil
		case !taken && *sub == nil:
			*sub = api.conn.Subscribe(protocol.PartitionOfAny(int32(n)), wire.QueueGroup, api.receive)
		}
	}
}

// close prevents new subscriptions.
func (i *interest) close() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.closed = true
	i.led.Close()
}
