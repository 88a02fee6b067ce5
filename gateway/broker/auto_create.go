package broker

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/admin"
)

// AutoCreates reports whether a topic is created when a client names it: it does not exist, it could, and auto.create.topics.enable is
// set. The only internal topic that is created this way is the offsets topic: monitoring tools read it, possibly before the first group
// exists.
func (b *Broker) AutoCreates(image *metadata.Image, topic string) bool {
	if _, exists := image.Topic(topic); exists {
		return false
	}
	return msg.ValidTopicName(topic) && (!msg.InternalTopic(topic) || topic == msg.OffsetsTopic) && b.o.Configs.CreatesTopics(image)
}

// AutoCreation is the outcome of AutoCreate. A topic that is in neither field was not to be created, or the controller has not
// responded in time.
type AutoCreation struct {
	Created []msg.TopicID
	// Failed has TOPIC_AUTHORIZATION_FAILED for the topics that the client may not create, and the errors of the controller.
	Failed map[string]error
	// Requested reports whether the controller was asked.
	Requested bool
}

// AutoCreate creates those of the topics that AutoCreates reports, with the cluster's defaults. The client must be authorized to
// describe them. timeout bounds the wait for the controller. done is called when the new topics have leaders, as by AwaitLeaders, and at
// once if there is nothing to create.
func (b *Broker) AutoCreate(client *auth.Client, topics []string, timeout time.Duration, done func(AutoCreation)) {
	image := b.o.Image()
	var missing []string
	for _, name := range topics {
		if b.AutoCreates(image, name) {
			missing = append(missing, name)
		}
	}
	slices.Sort(missing)
	out := AutoCreation{Failed: map[string]error{}}
	missing = slices.DeleteFunc(slices.Compact(missing), func(name string) bool {
		if b.o.Authority.AllowsCreate(client, name) {
			return false
		}
		out.Failed[name] = msg.Errorf(kerr.TopicAuthorizationFailed, "creating topic %s: %s may not do this", name, client.Principal)
		return true
	})
	if out.Requested = len(missing) > 0; !out.Requested {
		done(out)
		return
	}
	build := func() *msg.CreateTopics {
		q := &msg.CreateTopics{}
		for _, name := range missing {
			q.Topics = append(q.Topics, &msg.NewTopic{Name: name, Partitions: -1, ReplicationFactor: -1})
		}
		return q
	}
	admin.Decide(b.o.Admin, timeout, build, func(q *msg.CreateTopics, err error) {
		for i := 0; err == nil && i < len(q.Topics); i++ {
			if t := q.Topics[i]; t.Err == nil {
				out.Created = append(out.Created, t.ID)
			} else {
				out.Failed[t.Name] = t.Err
			}
		}
		b.AwaitLeaders(out.Created, func() { done(out) })
	})
}
