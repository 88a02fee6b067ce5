package broker

import (
	"errors"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
)

// creatable returns those of the topics that are created when a client names them: they do not exist, they could, and
// auto.create.topics.enable is set. The only internal topic that is created this way is the offsets topic: monitoring tools read it,
// possibly before the first group exists.
func (b *Broker) creatable(topics []string) (missing []string) {
	image := b.o.Image()
	for _, name := range topics {
		_, exists := image.Topic(name)
		if !exists && msg.ValidTopicName(name) && (!msg.InternalTopic(name) || name == msg.OffsetsTopic) {
			missing = append(missing, name)
		}
	}
	if len(missing) == 0 || !b.o.Configs.CreatesTopics(image) {
		return nil
	}
	slices.Sort(missing)
	return slices.Compact(missing)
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

// AutoCreate creates those of the topics that are creatable, with the cluster's defaults. The client must be authorized to
// describe them. timeout bounds the wait for the controller. done is called when the new topics have leaders, as by AwaitLeaders, and at
// once if there is nothing to create.
func (b *Broker) AutoCreate(client *auth.Client, topics []string, timeout time.Duration, done func(AutoCreation)) {
	b.autoCreate(client, audit.Author(client), topics, timeout, done)
}

// AutoCreatePublished is AutoCreate for the topic of a NATS message, which gateway/nats/access has authorized.
func (b *Broker) AutoCreatePublished(topic string, timeout time.Duration, done func(AutoCreation)) {
	b.autoCreate(nil, b.o.Audit.Creator(topic), []string{topic}, timeout, done)
}

func (b *Broker) autoCreate(client, author *auth.Client, topics []string, timeout time.Duration, done func(AutoCreation)) {
	out := AutoCreation{Failed: map[string]error{}}
	missing := slices.DeleteFunc(b.creatable(topics), func(name string) bool {
		err := rights.CreateTopic.Check(b.o.Authority, client, name)
		if err != nil {
			out.Failed[name] = err
		}
		return err != nil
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
	b.DecideNewTopics(author, timeout, build, func(q *msg.CreateTopics, err error) {
		if err == nil {
			out.Created = createdIDs(q)
			for _, t := range q.Topics {
				if t.Err != nil {
					out.Failed[t.Name] = t.Err
				}
			}
		}
		done(out)
	})
}

// Violation returns the error of a topic that a bound or the nodes' memory has prevented, or nil. Trying again does not help then.
func (a AutoCreation) Violation(topic string) error {
	if errors.Is(a.Failed[topic], kerr.PolicyViolation) {
		return a.Failed[topic]
	}
	return nil
}

// denial returns the error for a request to describe a topic, if the client may not create it.
func (a AutoCreation) denial(client *auth.Client, topic string) error {
	if errors.Is(a.Failed[topic], rights.CreateTopic.Code()) {
		return rights.CreateTopic.Denial(client, describeRequest+" for "+topic)
	}
	return nil
}

// EnsureTopic calls done with nil when a topic exists, and first lets AutoCreate create it if it is missing. The client must be authorized
// to use the topic. A creation takes an AdminSlot.
func (b *Broker) EnsureTopic(client *auth.Client, topic string, done func(error)) {
	if _, exists := b.o.Image().Topic(topic); exists {
		done(nil)
		return
	}
	slot, err := b.AdminSlot(client, describeRequest)
	if err != nil {
		done(err)
		return
	}
	q := model.Names{Names: []string{topic}, Create: true}
	b.DescribeTopics(client, q, math.MaxInt, func(t model.Topics, _ []msg.TopicID, _ error) {
		slot.Release()
		if failure := t.Topics[0].Error; failure != nil {
			done(failure)
			return
		}
		done(nil)
	})
}

// createDeadLetterTopic creates a topic with the cluster's defaults. It authorizes nothing.
func (b *Broker) createDeadLetterTopic(name string, done func(error)) {
	build := func() *msg.CreateTopics {
		return &msg.CreateTopics{Topics: []*msg.NewTopic{{Name: name, Partitions: -1, ReplicationFactor: -1,
			Configs: map[string]*string{configs.AcceptsDeadLetters: new("true")}}}}
	}
	b.DecideNewTopics(nil, internalTopicTimeout, build, func(q *msg.CreateTopics, err error) {
		if _, exists := b.o.Image().Topic(name); err == nil && !exists { // several partitions may ask at the same time
			err = q.Topics[0].Err
		}
		done(err)
	})
}
