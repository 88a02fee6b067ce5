package publish

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/produce"
	"github.com/troupe/troupe/gateway/nats/led"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// route is the destination of the messages of one subject. If the subject names no partition, route picks one for each
// message like a Kafka producer does (KIP-480, KIP-794).
type route struct {
	topic *metadata.Topic
	// named is the partition in the subject, or -1.
	named int32
	// destinations has those of the partitions that were picked.
	destinations map[int32]*destination
	// sticky is the partition for messages without a key until used exceeds stickyBytes.
	sticky int32
	used   int
}

// destination is where the messages for a partition go. It is looked up once for each round of messages.
type destination struct {
	round uint64
	// leader is msg.NoNode if there is none. appender is nil unless that is this node.
	leader   msg.NodeID
	appender *appender
	// subject is the leader's, and reachable means that another node subscribes to it.
	subject   []byte
	reachable bool
}

// destination returns that of a partition in this round.
func (r *route) destination(api *API, partition int32) *destination {
	d := r.destinations[partition]
	if d == nil {
		d = &destination{subject: []byte(protocol.LeaderSubject(r.topic.Name, partition))}
		r.destinations[partition] = d
	} else if d.round == api.round {
		return d
	}
	*d = destination{round: api.round, leader: msg.NoNode, subject: d.subject}
	id := msg.TopicPartition{Topic: r.topic.ID, Partition: partition}
	if at, known := api.o.Directory.Leadership(id); known {
		d.leader = at.Leader
	}
	if d.leader == api.o.Node {
		d.appender = api.appender(id, r.topic.Name)
	} else if d.leader != msg.NoNode {
		d.reachable = api.o.HasSubscribers(string(d.subject))
	}
	return d
}

// stickyBytes is how much data without keys goes to one partition before the next, like batch.size of a Kafka producer.
const stickyBytes = 16 << 10

// receive handles a message for a topic.
func (api *API) receive(m *wire.Message) {
	p := api.read(m)
	if p == nil {
		return
	}
	if p.delayed {
		api.stageReceived(p)
		return
	}
	r := api.routes[text(m.Subject)]
	if r == nil {
		var err error
		if r, err = api.route(p); err != nil {
			api.reject(p.message, p.reply, err)
		}
		if r == nil {
			return // the message waits for its topic
		}
	}
	api.send(r, p)
}

// route finds the topic of a message. If it returns neither a route nor an error, the topic is being created, and the
// message was stored until then.
func (api *API) route(p *parsedMessage) (*route, error) {
	at := protocol.Parse(string(p.message.Subject))
	if at.Kind != protocol.Publish {
		return nil, errInvalidSubject(p)
	}
	topic, ok := api.image.Topic(at.Topic)
	_, creating := api.creating.waiting[at.Topic]
	switch bad := produce.CheckName(at.Topic); {
	case bad != nil:
		return nil, msg.Errorf(bad.Code, "publishing to %s: %s", at.Topic, bad.Message)
	case creating && at.Partition < 0:
		return nil, api.createTopic(at.Topic, p) // even if the topic exists by now, earlier messages still wait and go first
	case ok && int(at.Partition) >= len(topic.Partitions):
		return nil, msg.Errorf(kerr.UnknownTopicOrPartition, "publishing to %s: it has %d partitions, and no %d", at.Topic,
			len(topic.Partitions), at.Partition)
	case ok:
		r := &route{topic: topic, named: at.Partition, destinations: map[int32]*destination{},
			sticky: api.o.Node % int32(len(topic.Partitions))}
		api.routes[string(p.message.Subject)] = r
		return r, nil
	case at.Partition >= 0:
		return nil, msg.Errorf(kerr.UnknownTopicOrPartition,
			"publishing to partition %d of %s: there is no such topic; only publishing to %s creates it",
			at.Partition, at.Topic, protocol.PublishSubject(at.Topic))
	case !api.configs.CreatesTopics(api.image):
		return nil, msg.Errorf(kerr.UnknownTopicOrPartition,
			"publishing to %s: there is no such topic, and auto.create.topics.enable is false", at.Topic)
	}
	return nil, api.createTopic(at.Topic, p)
}

func errInvalidSubject(p *parsedMessage) error {
	return msg.Errorf(kerr.InvalidTopicException, "publishing to %.300q: no topic, or no partition, can have this name", p.message.Subject)
}

// send appends a message to its partition if this node leads it, and otherwise forwards it to the leader's node.
func (api *API) send(r *route, p *parsedMessage) {
	if err := r.checkConditions(api, p); err != nil {
		api.reject(p.message, p.reply, err)
		return
	}
	partition := r.pick(api, p)
	var err error
	switch d := r.destination(api, partition); {
	case d.appender != nil:
		d.appender.accept(p)
	case d.reachable:
		err = api.forward(d.leader, d.subject, p.message)
	default:
		err = api.errUnreachable(r.topic.Name, msg.TopicPartition{Topic: r.topic.ID, Partition: partition})
	}
	if err != nil {
		api.reject(p.message, p.reply, err)
	}
}

// errUnreachable returns the error for a partition to whose subject no leader subscribes.
func (api *API) errUnreachable(topic string, id msg.TopicPartition) error {
	if why := led.MissingRoute(api.image, api.o.Node, api.o.Broker.Leadership(id).Leader); why != "" {
		return msg.Errorf(kerr.LeaderNotAvailable, "publishing to partition %d of %s: nothing was appended; %s", id.Partition, topic, why)
	}
	return produce.ErrNoLeader(topic, id.Partition)
}

// pick returns the partition for a message.
func (r *route) pick(api *API, p *parsedMessage) int32 {
	if r.named >= 0 {
		return r.named
	}
	n := len(r.topic.Partitions)
	if at, decided := model.PartitionFor(p.record.Key, p.id, n); decided && !p.batch {
		return at
	}
	if r.used += len(p.message.Payload) + recordOverhead; r.used > stickyBytes {
		r.used = 0
		r.sticky = (r.sticky + 1) % int32(n)
	}
	for range n { // skip partitions without a leader
		if r.destination(api, r.sticky).leader != msg.NoNode {
			break
		}
		r.sticky = (r.sticky + 1) % int32(n)
	}
	return r.sticky
}
