package broker

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
)

// DescribeGroupConfigs returns the configs that were set for a group, which need not exist yet.
func (b *Broker) DescribeGroupConfigs(client *auth.Client, q model.NamedGroup, done func(model.GroupConfigs, error)) {
	switch err := rights.DescribeGroupConfigs.Check(b.o.Authority, client, q.Group); {
	case err != nil:
		done(model.GroupConfigs{}, err)
	case q.Group == "":
		done(model.GroupConfigs{}, msg.Errorf(kerr.InvalidRequest, "describing the configs of a group: name the group"))
	default:
		done(model.GroupConfigs{Configs: b.o.Image().Overrides(msg.GroupResource, q.Group)}, nil)
	}
}

// AlterGroupConfigs changes the configs of a group, which need not exist yet.
func (b *Broker) AlterGroupConfigs(client *auth.Client, from auth.Connection, q model.AlteredGroup, done func(struct{}, error)) {
	err := rights.AlterGroupConfigs.Check(b.o.Authority, client, q.Group)
	if err == nil {
		err = rights.CheckQueueChange(b.o.Authority, client, b.o.Admin.Image(), msg.GroupResource, q.Group)
	}
	if err == nil {
		err = rights.CheckConfigs(b.o.Authority, client, b.o.Admin.Image(), msg.GroupResource, q.Group, q.Set)
	}
	if err == nil && (q.Group == "" || len(q.Set)+len(q.Delete) == 0) {
		err = msg.Errorf(kerr.InvalidRequest, "altering the configs of a group: name the group, and configs to set or to delete")
	}
	if err != nil {
		done(struct{}{}, err)
		return
	}
	build := func() *msg.AlterConfigs {
		one := &msg.AlteredResource{Type: msg.GroupResource, Name: q.Group}
		for _, name := range slices.Sorted(maps.Keys(q.Set)) {
			one.Ops = append(one.Ops, msg.ConfigOp{Kind: msg.ConfigSet, Name: name, Value: new(q.Set[name])})
		}
		for _, name := range q.Delete {
			one.Ops = append(one.Ops, msg.ConfigOp{Kind: msg.ConfigDelete, Name: name})
		}
		return &msg.AlterConfigs{Resources: []*msg.AlteredResource{one}, By: rights.DeadLetterPrincipal(b.o.Authority, client)}
	}
	decide(b, client, from, 0, build, func(c *msg.AlterConfigs, err error) {
		if err == nil {
			err = c.Resources[0].Err
		}
		done(struct{}{}, err)
	})
}
