package group

import (
	"github.com/troupe/troupe/actors/msg"
)

func (*streams) typeName() string         { return typeStreams }
func (*streams) protocolTypeName() string { return typeStreams }

func (k *streams) stateName() string {
	if !k.empty() && k.layout.obstacle != nil {
		return "NotReady"
	}
	return k.consumer.stateName()
}

// describe describes the group like a consumer group whose members have the input partitions of their active tasks.
func (k *streams) describe(c *core, q *msg.DescribeGroup) {
	k.consumer.describe(c, q)
	q.State, q.ProtocolType, q.Assignor = k.stateName(), typeStreams, stickyAssignor
	for i := range q.Members {
		d := &q.Members[i]
		d.Assigned, d.Target = k.activeInputs(c, k.members.get(d.ID).assigned), k.activeInputs(c, k.target[d.ID])
	}
}

func (k *streams) activeInputs(c *core, a assignment) []msg.AssignedTopic {
	return k.inputsOf(c, k.asTasks(a).Active)
}

// describeStreams adds the topology and the tasks. Internal topics have their partition counts once tasks can be assigned.
func (c *core) describeStreams(q *msg.DescribeStreams) error {
	q.Streams = true
	if err := c.describe(&q.DescribeGroup); err != nil {
		return err
	}
	k := c.groups[q.Group].kind.(*streams)
	q.Topology.Epoch = k.topology.Epoch
	for _, s := range k.topology.Subtopologies {
		if k.layout.obstacle == nil {
			s.RepartitionSources, s.Changelogs = k.layout.sized(s.RepartitionSources), k.layout.sized(s.Changelogs)
		}
		q.Topology.Subtopologies = append(q.Topology.Subtopologies, s)
	}
	for _, d := range q.Members {
		m := k.members.get(d.ID)
		q.Threads = append(q.Threads,
			msg.DescribedThread{StreamsThread: m.thread.StreamsThread, Assigned: k.asTasks(m.assigned), Target: k.asTasks(k.target[m.id])})
	}
	return nil
}

func (k *streams) assignments(c *core) []memberPartitions {
	all := make([]memberPartitions, len(k.members.list))
	for i, m := range k.members.list {
		all[i] = memberPartitions{m.id, m.clientID, m.clientHost, m.lastSeen, nil}
		for _, t := range k.activeInputs(c, m.assigned) {
			all[i].topics = append(all[i].topics, ownedTopic{t.Name, t.Partitions})
		}
	}
	return all
}

func (k *streams) reads(_ *core, topic string) bool {
	_, isInput := k.topology.byInput[topic]
	return isInput && !k.empty()
}
