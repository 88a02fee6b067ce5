package audit

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/redact"
)

const createTopic = "create-topic"

// describe emits the changes of a request: none if it only reads or validates, or is what consumers send. err is the error of the whole
// request. An actor may then still be setting those of the items, so they are not read.
func describe(request any, err error, emit func(Change)) {
	switch q := request.(type) {
	case *msg.CreateTopics:
		for _, t := range unless(q.ValidateOnly, q.Topics) {
			emit(newTopic(t, errorOf(err, &t.Err)))
		}
	case *msg.DeleteTopics:
		for _, t := range q.Topics {
			emit(Change{Action: "delete-topic", Resource: Topic, Name: cmp.Or(t.Name, t.ID.String()), Err: errorOf(err, &t.Err)})
		}
	case *msg.CreatePartitions:
		for _, t := range unless(q.ValidateOnly, q.Topics) {
			emit(Change{Action: "add-partitions", Resource: Topic, Name: t.Name, Err: errorOf(err, &t.Err)}.With("partitions=%d", t.Count))
		}
	case *msg.AlterConfigs:
		for _, r := range unless(q.ValidateOnly, q.Resources) {
			emit(alterConfigs(r, errorOf(err, &r.Err)))
		}
	case *msg.AlterAssignments:
		for _, p := range q.Partitions {
			emit(reassign(p, errorOf(err, &p.Err)))
		}
	case *msg.SetReplicationFactor:
		emit(Change{Action: "set-replication-factor", Resource: Topic, Name: q.Topic, Err: err}.With("replication_factor=%d", q.Factor))
	case *msg.ChangeNode:
		emit(Change{Action: nodeActions[q.Change], Resource: Node, Name: strconv.Itoa(int(q.Node)), Err: err})
	case *msg.BalanceCluster:
		emit(Change{Action: "balance", Resource: Cluster, Err: err})
	case *msg.DeleteGroup:
		emit(Change{Action: "delete-group", Resource: Group, Name: q.Group, Err: err})
	case *msg.CommitOffsets:
		emit(setOffsets(q.Group, q.Offsets, err))
	case *msg.ResetShares:
		emit(setOffsets(q.Group, q.Offsets, err))
	case *msg.DeleteOffsets:
		emit(withOffsets("delete-offsets", q.Group, q.Offsets, err, partitionOf))
	case *msg.DeleteShares:
		emit(withOffsets("delete-offsets", q.Group, q.Topics, err, func(o *msg.CommittedOffset) string { return o.Topic }))
	default:
		describeAccess(request, err, emit)
	}
}

var nodeActions = map[msg.NodeChange]string{
	msg.DrainNode: "drain-node", msg.UndrainNode: "undrain-node", msg.DecommissionNode: "decommission-node",
}

// unless returns the items of a request, or none if it only validates them.
func unless[T any](validateOnly bool, items []T) []T {
	if validateOnly {
		return nil
	}
	return items
}

// errorOf returns the error of the whole request, or else that of an item.
func errorOf(whole error, item *error) error {
	if whole != nil {
		return whole
	}
	return *item
}

func newTopic(t *msg.NewTopic, err error) Change {
	c := Change{Action: createTopic, Resource: Topic, Name: t.Name, Err: err}
	if err == nil { // the controller has filled in the defaults
		c = c.With("partitions=%d", t.Partitions).With("replication_factor=%d", t.ReplicationFactor)
	}
	for _, name := range slices.Sorted(maps.Keys(t.Configs)) {
		c = c.With("%s=%s", name, shown(msg.TopicResource, name, t.Configs[name]))
	}
	return c
}

// WithConfigs adds the configs of a topic to the details.
func (c Change) WithConfigs(set map[string]string) Change {
	for _, name := range slices.Sorted(maps.Keys(set)) {
		c = c.With("%s=%s", name, shown(msg.TopicResource, name, new(set[name])))
	}
	return c
}

func alterConfigs(r *msg.AlteredResource, err error) Change {
	c := Change{Action: "alter-configs", Resource: kmsg.ConfigResourceType(r.Type).String(), Name: r.Name, Err: err}
	switch r.Type {
	case msg.GroupResource:
		c.Resource = Group
	case msg.BrokerResource:
		if c.Resource = Node; r.Name == "" {
			c.Resource = Cluster
		}
	}
	if r.Replace {
		c.Action = "replace-configs"
	}
	for _, op := range r.Ops {
		switch value := shown(r.Type, op.Name, op.Value); op.Kind {
		case msg.ConfigDelete:
			c = c.With("%s (deleted)", op.Name)
		case msg.ConfigAppend:
			c = c.With("%s+=%s", op.Name, value)
		case msg.ConfigSubtract:
			c = c.With("%s-=%s", op.Name, value)
		default:
			c = c.With("%s=%s", op.Name, value)
		}
	}
	return c
}

// shown returns what a line has of a config's value. An unknown name may be the misspelled one of a password.
func shown(t msg.ResourceType, name string, value *string) string {
	switch key, known := configs.Lookup(t, name); {
	case !known || key.Sensitive:
		return redact.Hidden
	case value == nil:
		return ""
	default:
		return redact.URLs(*value)
	}
}

func reassign(p *msg.Reassignment, err error) Change {
	c := Change{Action: "reassign-partition", Resource: Topic, Name: p.Topic, Err: err}.With("partition=%d", p.Partition)
	if p.Replicas == nil {
		c.Action = "cancel-reassignment"
		return c
	}
	return c.With("replicas=%v", p.Replicas)
}

func setOffsets(group string, offsets []msg.CommittedOffset, err error) Change {
	return withOffsets("set-offsets", group, offsets, err, func(o *msg.CommittedOffset) string {
		return partitionOf(o) + "=" + strconv.FormatInt(o.Offset, 10)
	})
}

func withOffsets(action, group string, offsets []msg.CommittedOffset, err error, detail func(*msg.CommittedOffset) string) Change {
	c := Change{Action: action, Resource: Group, Name: group, Err: err}
	for i := range offsets {
		c = c.Part(errorOf(err, &offsets[i].Err), "%s", detail(&offsets[i]))
	}
	return c
}

func partitionOf(o *msg.CommittedOffset) string {
	return o.Topic + ":" + strconv.Itoa(int(o.Partition))
}
