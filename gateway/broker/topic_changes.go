package broker

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/quota"
)

// CreateTopics creates topics, and waits for their leaders. done gets the outcome for each topic and the ids of the new ones, or an
// error for the whole request.
func (b *Broker) CreateTopics(client *auth.Client, from auth.Connection, q model.NewTopics,
	done func(_ model.TopicResults, created []msg.TopicID, _ error)) {
	o := permit(q.Topics, func(t model.NewTopic) (string, error) {
		err := b.authorize(rights.CreateTopic, client, "create-topics", t.Name)
		if err == nil {
			err = rights.CheckConfigs(b.o.Authority, client, b.o.Admin.Image(), msg.TopicResource, t.Name, t.Configs)
		}
		if err == nil && !q.ValidateOnly {
			err = b.chargePartitions(client, t.Name, max(int(t.Partitions), 1))
		}
		return t.Name, err
	})
	build := func() *msg.CreateTopics {
		c := &msg.CreateTopics{ValidateOnly: q.ValidateOnly}
		for _, t := range o.allowed {
			n := &msg.NewTopic{Name: t.Name, Partitions: cmp.Or(t.Partitions, -1), ReplicationFactor: cmp.Or(t.ReplicationFactor, -1),
				Configs: map[string]*string{}}
			for name, value := range t.Configs {
				n.Configs[name] = &value
			}
			c.Topics = append(c.Topics, n)
		}
		return c
	}
	timeout := changeTimeoutOrDefault(q.TimeoutMillis)
	b.DecideNewTopics(b.author(client, from, q.TimeoutMillis), timeout, build, func(c *msg.CreateTopics, err error) {
		if err != nil {
			done(model.TopicResults{}, nil, err)
			return
		}
		for i, t := range c.Topics {
			one := &o.results[o.at[i]]
			one.Error = model.ErrorOf(t.Err)
			if t.Err == nil {
				one.Partitions, one.ReplicationFactor = t.Partitions, t.ReplicationFactor
			}
			if t.Err == nil && !q.ValidateOnly {
				one.ID = t.ID.String()
			}
		}
		done(model.TopicResults{Topics: o.results, Warning: c.Warning}, createdIDs(c), nil)
	})
}

// DecideNewTopics is admin.DecideFor for authorized topics. It also waits for their leaders, like AwaitLeaders.
func (b *Broker) DecideNewTopics(client *auth.Client, timeout time.Duration, build func() *msg.CreateTopics,
	done func(*msg.CreateTopics, error)) {
	admin.DecideFor(b.o.Admin, client, timeout, build, func(q *msg.CreateTopics, err error) {
		if err != nil {
			done(q, err)
			return
		}
		b.AwaitLeaders(createdIDs(q), func() { done(q, nil) })
	})
}

func createdIDs(q *msg.CreateTopics) (ids []msg.TopicID) {
	for _, t := range q.Topics {
		if t.Err == nil && !q.ValidateOnly {
			ids = append(ids, t.ID)
		}
	}
	return ids
}

// AwaitFork is admin.Client.Fork for an authorized request. It also waits for the new topic's leaders, like AwaitLeaders.
func (b *Broker) AwaitFork(ctx context.Context, client *auth.Client, q admin.ForkTopic) (*admin.ForkedTopic, error) {
	forked, err := b.o.Admin.Fork(ctx, q)
	if !q.ValidateOnly {
		fork := audit.Change{Action: "fork-topic", Resource: audit.Topic, Name: q.Name, Err: err}
		b.o.Audit.Record(client, fork.With("source=%s", q.Source).WithConfigs(q.Configs))
	}
	if err == nil && !q.ValidateOnly {
		led := make(chan struct{})
		b.AwaitLeaders([]msg.TopicID{forked.ID}, func() { close(led) })
		<-led
	}
	return forked, err
}

// DeleteTopics deletes topics. done gets the outcome for each, or an error for the whole request.
func (b *Broker) DeleteTopics(client *auth.Client, from auth.Connection, q model.Names, done func(model.TopicResults, error)) {
	image := b.o.Image()
	o := permit(q.Names, func(name string) (string, error) {
		if err := b.authorize(rights.DeleteTopic, client, "delete-topics", name); err != nil {
			return name, err
		}
		if t, exists := image.Topic(name); exists {
			return name, b.chargePartitions(client, name, len(t.Partitions))
		}
		return name, nil
	})
	build := func() *msg.DeleteTopics {
		c := &msg.DeleteTopics{}
		for _, name := range o.allowed {
			c.Topics = append(c.Topics, &msg.DeletedTopic{Name: name})
		}
		return c
	}
	decide(b, client, from, q.TimeoutMillis, build, func(c *msg.DeleteTopics, err error) {
		done(o.complete(err, func(i int) error { return c.Topics[i].Err }))
	})
}

// CreatePartitions raises the number of partitions of topics, and waits for the new leaders. done is that of DeleteTopics.
func (b *Broker) CreatePartitions(client *auth.Client, from auth.Connection, q model.NewTopics, done func(model.TopicResults, error)) {
	image := b.o.Image()
	o := permit(q.Topics, func(t model.NewTopic) (string, error) {
		err := b.authorize(rights.AddPartitions, client, "create-partitions", t.Name)
		if err == nil && !q.ValidateOnly {
			err = b.chargePartitions(client, t.Name, AddedPartitions(image, t.Name, t.Partitions))
		}
		return t.Name, err
	})
	build := func() *msg.CreatePartitions {
		c := &msg.CreatePartitions{ValidateOnly: q.ValidateOnly}
		for _, t := range o.allowed {
			c.Topics = append(c.Topics, &msg.ExpandedTopic{Name: t.Name, Count: t.Partitions})
		}
		return c
	}
	timeout := changeTimeoutOrDefault(q.TimeoutMillis)
	b.DecideNewPartitions(b.author(client, from, q.TimeoutMillis), timeout, build, func(c *msg.CreatePartitions, err error) {
		results, err := o.complete(err, func(i int) error { return c.Topics[i].Err })
		if err == nil {
			results.Warning = c.Warning
		}
		done(results, err)
	})
}

// DecideNewPartitions is like DecideNewTopics.
func (b *Broker) DecideNewPartitions(client *auth.Client, timeout time.Duration, build func() *msg.CreatePartitions,
	done func(*msg.CreatePartitions, error)) {
	admin.DecideFor(b.o.Admin, client, timeout, build, func(q *msg.CreatePartitions, err error) {
		if err != nil || q.ValidateOnly {
			done(q, err)
			return
		}
		image := b.o.Image()
		var ids []msg.TopicID
		for _, t := range q.Topics {
			if found, ok := image.Topic(t.Name); ok && t.Err == nil {
				ids = append(ids, found.ID)
			}
		}
		b.AwaitLeaders(ids, func() { done(q, nil) })
	})
}

// AddedPartitions returns how many partitions a topic gains if it is to have count, which is what a client's quota is charged for.
func AddedPartitions(image *metadata.Image, topic string, count int32) int {
	t, exists := image.Topic(topic)
	if !exists {
		return 0
	}
	return max(int(count)-len(t.Partitions), 0)
}

// AlterConfigs changes the configs of topics. done is that of DeleteTopics.
func (b *Broker) AlterConfigs(client *auth.Client, from auth.Connection, q model.AlteredTopics, done func(model.TopicResults, error)) {
	o := permit(q.Topics, func(t model.AlteredTopic) (string, error) {
		if err := b.authorize(rights.AlterTopicConfigs, client, "alter-configs", t.Name); err != nil {
			return t.Name, err
		}
		return t.Name, rights.CheckConfigs(b.o.Authority, client, b.o.Admin.Image(), msg.TopicResource, t.Name, t.Set)
	})
	build := func() *msg.AlterConfigs {
		c := &msg.AlterConfigs{ValidateOnly: q.ValidateOnly}
		for _, t := range o.allowed {
			one := &msg.AlteredResource{Type: msg.TopicResource, Name: t.Name}
			for _, name := range slices.Sorted(maps.Keys(t.Set)) {
				value := t.Set[name]
				one.Ops = append(one.Ops, msg.ConfigOp{Kind: msg.ConfigSet, Name: name, Value: &value})
			}
			for _, name := range t.Delete {
				one.Ops = append(one.Ops, msg.ConfigOp{Kind: msg.ConfigDelete, Name: name})
			}
			c.Resources = append(c.Resources, one)
		}
		return c
	}
	decide(b, client, from, q.TimeoutMillis, build, func(c *msg.AlterConfigs, err error) {
		done(o.complete(err, func(i int) error { return c.Resources[i].Err }))
	})
}

// decide has the controller decide an authorized request of package model.
func decide[Q admin.Request](b *Broker, client *auth.Client, from auth.Connection, timeoutMillis int64, build func() Q,
	answer func(Q, error)) {
	admin.DecideFor(b.o.Admin, b.author(client, from, timeoutMillis), changeTimeoutOrDefault(timeoutMillis), build, answer)
}

// author returns who makes a change, and waits for it. The connection comes beside the client, which is nil without authentication.
//
// A node can't see that a NATS client has timed out. So without timeout_ms, retries end once a cut has outlasted an election.
func (b *Broker) author(client *auth.Client, from auth.Connection, timeoutMillis int64) *auth.Client {
	if from != nil && timeoutMillis <= 0 {
		from = &admin.UntilCutOff{Connection: from, WasCutOff: b.watchLongCut()}
	}
	return audit.Author(client).WithConnection(from)
}

// chargePartitions charges partitions that are created or deleted to the client's quota. It returns an error if that is used up.
func (b *Broker) chargePartitions(client *auth.Client, topic string, count int) error {
	if pause := b.o.Quotas.Reserve(client, quota.Mutations, float64(count)); pause > 0 {
		return msg.Errorf(kerr.ThrottlingQuotaExceeded,
			"changing %s: %s has used up its quota (controller_mutation_rate); nothing was changed, try again in %v", topic,
			client.Principal, pause.Round(time.Millisecond))
	}
	return nil
}

// outcome collects the results for the topics of a request, in its order. T is what the request has for each topic.
type outcome[T any] struct {
	results []model.TopicResult
	// allowed are the topics that the client may change, and at their positions in results.
	allowed []T
	at      []int
}

// permit rejects the topics that the client may not change.
func permit[T any](items []T, check func(T) (topic string, err error)) *outcome[T] {
	o := &outcome[T]{results: make([]model.TopicResult, len(items))}
	for i, item := range items {
		topic, err := check(item)
		o.results[i] = model.TopicResult{Name: topic, Error: model.ErrorOf(err)}
		if err == nil {
			o.allowed, o.at = append(o.allowed, item), append(o.at, i)
		}
	}
	return o
}

// complete returns the outcome for each topic, or the error for the whole request. of returns the error for one of the allowed topics.
func (o *outcome[T]) complete(whole error, of func(i int) error) (model.TopicResults, error) {
	if whole != nil {
		return model.TopicResults{}, whole
	}
	for i, at := range o.at {
		o.results[at].Error = model.ErrorOf(of(i))
	}
	return model.TopicResults{Topics: o.results}, nil
}
