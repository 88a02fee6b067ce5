package operate

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/configs"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

func (r *request) listTopics() {
	out := model.Topics{Topics: []model.TopicInfo{}}
	for _, t := range r.api.o.Image().Topics() {
		if !r.shows(msg.DescribeOperation, msg.TopicACLResource, t.Name) {
			continue
		}
		out.Topics = append(out.Topics, r.api.topicInfo(t))
	}
	r.respond(out)
}

// describeTopics describes topics. If the request asks for it, missing ones are created, under the rule of Kafka's
// Metadata request.
func (r *request) describeTopics() {
	var q model.Names
	if !r.read(&q) {
		return
	}
	var missing []string
	image := r.api.o.Image()
	refused := map[string]error{}
	for _, name := range q.Names {
		if refused[name] = r.check(msg.DescribeOperation, name); refused[name] != nil {
			continue
		}
		if _, there := image.Topic(name); there || !q.Create || !r.api.o.Configs.CreatesTopics(image) {
			continue
		}
		if refused[name] = r.checkCreate(name); refused[name] == nil && msg.ValidTopicName(name) && !msg.InternalTopic(name) {
			missing = append(missing, name)
		}
	}
	if len(missing) == 0 {
		r.describe(q.Names, refused)
		return
	}
	build := func() *msg.CreateTopics {
		c := &msg.CreateTopics{}
		for _, name := range missing {
			c.Topics = append(c.Topics, &msg.NewTopic{Name: name, Partitions: -1, ReplicationFactor: -1})
		}
		return c
	}
	admin.Decide(r.api.o.Admin, r.timeout(q.TimeoutMillis), build, func(c *msg.CreateTopics, err error) {
		var created []msg.TopicID
		for i := 0; err == nil && i < len(c.Topics); i++ {
			if c.Topics[i].Err == nil {
				created = append(created, c.Topics[i].ID)
			}
		}
		r.api.whenOpen(created, func() { r.describe(q.Names, refused) })
	})
}

// whenOpen calls f when all of these topics can be published to.
func (api *API) whenOpen(topics []msg.TopicID, f func()) {
	if len(topics) == 0 {
		f()
		return
	}
	api.o.WhenOpen(topics[0], func() { api.whenOpen(topics[1:], f) })
}

// partitionBytes is the least that a partition adds to a response.
const partitionBytes = len(`{"partition":0,"leader":0}`)

// describe responds with the topics, except for those that are refused. It gives up once they can't fit into a message, as a request
// may name a large topic many times.
func (r *request) describe(names []string, refused map[string]error) {
	out, api := model.Topics{Topics: []model.TopicInfo{}}, r.api
	image, size := api.o.Image(), 0
	for _, name := range names {
		if size > protocol.MaxPayload {
			r.fail(r.tooLarge())
			return
		}
		if err := refused[name]; err != nil {
			out.Topics = append(out.Topics, model.TopicInfo{Name: name, Error: model.ErrorOf(err)})
			continue
		}
		t, ok := image.Topic(name)
		if !ok {
			err := model.ErrorOf(msg.Errorf(kerr.UnknownTopicOrPartition, "describing %s: there is no such topic", name))
			out.Topics = append(out.Topics, model.TopicInfo{Name: name, Error: err})
			continue
		}
		info := api.topicInfo(t)
		size += len(info.Partitions) * partitionBytes
		if !r.shows(msg.DescribeConfigsOperation, msg.TopicACLResource, name) {
			out.Topics = append(out.Topics, info)
			continue
		}
		info.Configs = map[string]string{}
		for _, v := range configs.Describe(msg.TopicResource, api.o.Configs.Node().Topic(image, name)) {
			if v.Value != nil && !v.Key.Sensitive {
				info.Configs[v.Key.Name] = *v.Value
				size += len(v.Key.Name) + len(*v.Value)
			}
		}
		out.Topics = append(out.Topics, info)
	}
	r.respond(out)
}

func (api *API) topicInfo(t *metadata.Topic) model.TopicInfo {
	info := model.TopicInfo{Name: t.Name, ID: t.ID.String(), Internal: t.Internal,
		Partitions: make([]model.PartitionInfo, len(t.Partitions))}
	for n := range t.Partitions {
		led, known := api.o.Directory.Leadership(msg.TopicPartition{Topic: t.ID, Partition: int32(n)})
		if !known {
			led = msg.Leadership{Leader: msg.NoNode, Epoch: -1}
		}
		info.Partitions[n] = model.PartitionInfo{Partition: int32(n), Leader: led.Leader, LeaderEpoch: led.Epoch, InSync: led.InSync}
		for _, replica := range t.Partitions[n].Replicas {
			info.Partitions[n].Replicas = append(info.Partitions[n].Replicas, replica.Node)
		}
	}
	return info
}

func (r *request) describeCluster() {
	image := r.api.o.Image()
	led, known := r.api.o.Directory.Leadership(msg.TopicPartition{Topic: msg.MetadataTopicID})
	if !known {
		led.Leader = msg.NoNode
	}
	out := model.Cluster{ID: image.ClusterID(), Node: r.api.o.Node, Controller: led.Leader}
	for _, n := range image.Nodes() {
		out.Nodes = append(out.Nodes, model.Node{ID: n.ID, Rack: n.Rack, Fenced: n.Fenced})
	}
	r.respond(out)
}

func (r *request) initProducerID() {
	if !r.api.o.Authority.AllowsProducerID(r.from) {
		r.fail(msg.Errorf(kerr.ClusterAuthorizationFailed, "asking for a producer id: %s may not write to any topic", r.from.Principal))
		return
	}
	r.api.o.ProducerID(func(id int64, err error) {
		if err != nil {
			r.fail(msg.Errorf(kerr.CoordinatorLoadInProgress,
				"asking for a producer id: no controller can issue one at the moment: %v; try again", err))
			return
		}
		r.respond(model.Producer{ID: id})
	})
}
