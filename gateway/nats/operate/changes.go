package operate

import (
	"maps"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/broker/model"
)

func (r *request) createTopics() {
	var q model.NewTopics
	if !r.read(&q) {
		return
	}
	o := permit(q.Topics, func(t model.NewTopic) (string, error) { return t.Name, r.checkCreate(t.Name) })
	build := func() *msg.CreateTopics {
		c := &msg.CreateTopics{ValidateOnly: q.ValidateOnly}
		for _, t := range o.allowed {
			n := &msg.NewTopic{Name: t.Name, Partitions: t.Partitions, ReplicationFactor: t.ReplicationFactor,
				Configs: map[string]*string{}}
			if n.Partitions == 0 {
				n.Partitions = -1
			}
			if n.ReplicationFactor == 0 {
				n.ReplicationFactor = -1
			}
			for name, value := range t.Configs {
				n.Configs[name] = &value
			}
			c.Topics = append(c.Topics, n)
		}
		return c
	}
	admin.Decide(r.api.o.Admin, r.timeout(q.TimeoutMillis), build, func(c *msg.CreateTopics, err error) {
		if err != nil {
			r.fail(err)
			return
		}
		var created []msg.TopicID
		for i, t := range c.Topics {
			one := &o.results[o.at[i]]
			one.Error = model.ErrorOf(t.Err)
			if t.Err == nil {
				one.Partitions, one.ReplicationFactor = t.Partitions, t.ReplicationFactor
			}
			if t.Err == nil && !q.ValidateOnly {
				one.ID = t.ID.String()
				created = append(created, t.ID)
			}
		}
		r.api.whenOpen(created, func() { r.respond(model.TopicResults{Topics: o.results}) })
	})
}

func (r *request) deleteTopics() {
	var q model.Names
	if !r.read(&q) {
		return
	}
	o := permit(q.Names, func(name string) (string, error) { return name, r.checkDelete(name) })
	build := func() *msg.DeleteTopics {
		c := &msg.DeleteTopics{}
		for _, name := range o.allowed {
			c.Topics = append(c.Topics, &msg.DeletedTopic{Name: name})
		}
		return c
	}
	admin.Decide(r.api.o.Admin, r.timeout(q.TimeoutMillis), build, func(c *msg.DeleteTopics, err error) {
		answer(r, o, err, func(i int) error { return c.Topics[i].Err })
	})
}

func (r *request) createPartitions() {
	var q model.NewTopics
	if !r.read(&q) {
		return
	}
	o := permit(q.Topics, func(t model.NewTopic) (string, error) { return t.Name, r.check(msg.AlterOperation, t.Name) })
	build := func() *msg.CreatePartitions {
		c := &msg.CreatePartitions{ValidateOnly: q.ValidateOnly}
		for _, t := range o.allowed {
			c.Topics = append(c.Topics, &msg.ExpandedTopic{Name: t.Name, Count: t.Partitions})
		}
		return c
	}
	admin.Decide(r.api.o.Admin, r.timeout(q.TimeoutMillis), build, func(c *msg.CreatePartitions, err error) {
		answer(r, o, err, func(i int) error { return c.Topics[i].Err })
	})
}

func (r *request) alterConfigs() {
	var q model.AlteredTopics
	if !r.read(&q) {
		return
	}
	o := permit(q.Topics, func(t model.AlteredTopic) (string, error) {
		return t.Name, r.check(msg.AlterConfigsOperation, t.Name)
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
	admin.Decide(r.api.o.Admin, r.timeout(q.TimeoutMillis), build, func(c *msg.AlterConfigs, err error) {
		answer(r, o, err, func(i int) error { return c.Resources[i].Err })
	})
}

// answer answers with the outcome for each topic, or with an error for the whole request. of returns the error for one of the
// allowed topics.
func answer[T any](r *request, o *outcome[T], whole error, of func(i int) error) {
	if whole != nil {
		r.fail(whole)
		return
	}
	for i, at := range o.at {
		o.results[at].Error = model.ErrorOf(of(i))
	}
	r.respond(model.TopicResults{Topics: o.results})
}
