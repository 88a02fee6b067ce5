package group

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// heartbeatStreams is heartbeatConsumer for a streams group. It checks its own size and memory, which depend on what the group has.
func (c *core) heartbeatStreams(q *msg.HeartbeatStreams) error {
	if err := checkStreamsHeartbeat(q); err != nil {
		return err
	}
	g, err := c.findStreams(q)
	if err != nil {
		return err
	}
	if q.Epoch < 0 {
		return c.leaveStreams(g, q)
	}
	t, err := c.topologyFor(g, q)
	if err != nil {
		return err
	}
	if q.Describable != nil && slices.ContainsFunc(t.topics, func(topic string) bool { return !q.Describable(topic) }) {
		return msg.Errorf(kerr.TopicAuthorizationFailed, "A member needs the Describe permission on all topics of the group's topology.")
	}
	next, err := c.admitThread(g, t, q)
	if err != nil {
		return err
	}
	if _, is := kindAs[*streams](g); !is {
		if g, err = c.beginStreams(g, q.Group, t); err != nil {
			return err
		}
	}
	return g.kind.(*streams).advance(c, g, next, q)
}

// checkStreamsHeartbeat applies Kafka's rules for the fields of a heartbeat.
func checkStreamsHeartbeat(q *msg.HeartbeatStreams) error {
	if strings.TrimSpace(q.MemberID) == "" {
		return invalid("MemberId can't be empty.")
	}
	if err := checkMemberFields(&q.HeartbeatConsumer); err != nil {
		return err
	}
	for i, tasks := range [][]msg.Tasks{q.Tasks.Active, q.Tasks.Standby, q.Tasks.Warmup} {
		if q.Epoch == 0 && (tasks == nil || len(tasks) > 0) {
			return invalid([]string{"Active", "Standby", "Warmup"}[i] + "Tasks must be empty when (re-)joining.")
		}
		if (tasks == nil) != (q.Tasks.Active == nil) {
			return invalid("If one task-type is non-null, all must be non-null.")
		}
	}
	switch {
	case q.Epoch == 0 && q.Topology == nil:
		return invalid("Topology must be non-null when (re-)joining.")
	case q.Epoch == 0:
		return checkTopologyFields(q.Topology)
	case q.Topology != nil:
		return invalid("Topology can only be provided when (re-)joining.")
	}
	return nil
}

// findStreams returns the group that a heartbeat is for. For a member that joins, that may be nil or an empty classic group.
func (c *core) findStreams(q *msg.HeartbeatStreams) (*group, error) {
	g, exists := c.find(q.Group)
	switch {
	case !exists && q.Epoch < 0:
		return nil, msg.Errorf(kerr.GroupIDNotFound, "Group %s not found.", q.Group)
	case !exists && q.Epoch > 0:
		return nil, msg.Errorf(kerr.GroupIDNotFound, "Streams group %s not found.", q.Group)
	case !exists, g.kind.typeName() == typeStreams, q.Epoch == 0 && g.kind.typeName() == typeClassic && g.kind.empty():
		return g, nil
	}
	return nil, msg.Errorf(kerr.GroupIDNotFound, "Group %s is not a streams group.", q.Group)
}

// topologyFor returns the topology that a group has after a heartbeat. As in Kafka, that is the one of its first member for good.
func (c *core) topologyFor(g *group, q *msg.HeartbeatStreams) (*topology, error) {
	k, is := kindAs[*streams](g)
	switch {
	case !is:
		encoded := encodeTopology(q.Topology)
		if len(encoded) > maxTopologyBytes {
			return nil, msg.Errorf(kerr.UnknownServerError, "The topology takes %d bytes, and the limit is %d. Split the application.",
				len(encoded), maxTopologyBytes)
		}
		if err := c.checkRecordSize("the topology", len(encoded)); err != nil {
			return nil, err
		}
		return readTopology(encoded)
	case q.Topology == nil, q.Topology.Epoch < k.topology.Epoch, bytes.Equal(encodeTopology(q.Topology), k.topology.encoded):
		return k.topology, nil
	}
	return nil, invalid("Topology updates are not supported yet.")
}

// describesThread reports whether a heartbeat can change what is stored of its thread.
func describesThread(q *msg.HeartbeatStreams) bool {
	return q.Epoch == 0 || q.Process != nil || q.Endpoint != nil || q.Tags != nil
}

// admitThread returns the sender's thread after a heartbeat, if it can be stored and there is memory for all that the heartbeat adds.
func (c *core) admitThread(g *group, t *topology, q *msg.HeartbeatStreams) (*thread, error) {
	before, growth := &thread{}, g.growthByHeartbeat(&q.HeartbeatConsumer)
	if k, is := kindAs[*streams](g); !is {
		growth += t.bytes
	} else if m := k.sender(&q.HeartbeatConsumer); m != nil {
		before = m.thread
	} else if q.Epoch > 0 {
		_, err := k.validate(q.MemberID, q.InstanceID)
		return nil, err
	}
	next := before.with(q)
	if describesThread(q) {
		encoded := next.encode()
		if len(encoded) > maxThreadBytes || readThread(encoded) == nil {
			return nil, invalid(fmt.Sprintf("ProcessId, UserEndpoint and ClientTags must be UTF-8, and take at most %d bytes.",
				maxThreadBytes))
		}
	}
	// Offsets are only hints for the assignor. Without room for more, a running application continues with the earlier ones.
	if q.Offsets != nil || q.EndOffsets != nil {
		if c.reserve(q.Group, growth+next.measure()-before.measure(), kerr.GroupMaxSizeReached) == nil {
			return next, nil
		}
		next.Offsets, next.EndOffsets = before.Offsets, before.EndOffsets
	}
	if describesThread(q) {
		growth += next.measure() - before.measure()
	}
	return next, c.reserve(q.Group, growth, kerr.GroupMaxSizeReached)
}

// maxThreadBytes limits the process id, endpoint and client tags of a member together. All members get its endpoint.
const maxThreadBytes = 4096

// beginStreams makes a streams group without members, from an empty classic group or from nil.
func (c *core) beginStreams(g *group, id string, t *topology) (_ *group, err error) {
	if g != nil {
		g.kind.writeTombstones(c, g)
		// An event can make the memory be measured again, and that must include the topology.
		defer c.addEvent(g, protocolChanged, "", 0, "the group was empty, and continues with the streams protocol")
	} else if g, err = c.createForClient(id); err != nil {
		return nil, err
	}
	k := &streams{consumer: newConsumer(), topology: t}
	k.epoch, k.targetEpoch, g.kind = firstEpoch, firstEpoch, k // members are in the target's epoch during the initial delay
	k.epochBegan = c.now
	c.write(record.Record{Key: keyOf(topologyKey, id), Value: t.encoded})
	c.write(consumerRecord(g))
	c.write(targetRecord(g))
	return g, nil
}

// advance applies a heartbeat to its member, and moves that towards the target.
func (k *streams) advance(c *core, g *group, next *thread, q *msg.HeartbeatStreams) error {
	k.refresh(c, g)
	beat, wasEmpty := q.HeartbeatConsumer, k.empty()
	if q.Epoch == 0 {
		beat.Owned = []msg.AssignedTopic{}
	} else if q.Tasks.Active != nil {
		beat.Owned = k.asPartitions(k.sender(&beat), q.Tasks)
	}
	m, err := c.findOrAddMember(g, &beat)
	if err != nil {
		return err
	}
	if err := k.checkTasks(m, q.Tasks); err != nil { // one that was just added has none
		return err
	}
	if wasEmpty {
		k.gathers, k.nextTargetAt = true, c.now.Add(k.config.initialDelay)
	}
	if q.Shutdown {
		k.requestShutdown(c, g, m.id)
	}
	k.updateMember(c, g, m, next, q)
	before := m.assigned
	if err = c.computeTarget(g); err == nil {
		c.reconcile(g, m, ownedBy(&beat))
	}
	c.renewConsumerSession(g, m, c.timesOf(g).sessionTimeout)
	if err == nil {
		k.respond(c, g, m, !before.equal(m.assigned), q)
	}
	return err
}

// updateMember is subscribe for a member with a thread.
func (k *streams) updateMember(c *core, g *group, m *consumerMember, next *thread, q *msg.HeartbeatStreams) {
	before, epoch := m.thread, k.epoch
	m.thread = next
	c.subscribe(g, m, &q.HeartbeatConsumer, before == nil)
	if before == nil || !describesThread(q) || bytes.Equal(before.encode(), next.encode()) {
		return
	}
	c.write(memberRecord(g.id, m))
	k.endpoints = endpoints{}
	if k.epoch == epoch && (before.Process != next.Process || !maps.Equal(before.Tags, next.Tags)) {
		c.raiseEpoch(g, m.id+" has another process or other client tags than before")
	}
}

// requestShutdown tells all members to stop, until the group is empty.
func (k *streams) requestShutdown(c *core, g *group, member string) {
	if k.shutdownBy == "" && !k.empty() {
		k.shutdownBy = member
		c.addEvent(g, shutdownRequested, member, 0, "all members are told to stop, until the group is empty")
	}
}

// leaveStreams is leaveConsumer for a streams group.
func (c *core) leaveStreams(g *group, q *msg.HeartbeatStreams) error {
	k := g.kind.(*streams)
	if q.Shutdown { // also from a thread whose session has expired, as in Kafka
		k.requestShutdown(c, g, q.MemberID)
	}
	if err := c.leaveMember(g, &q.HeartbeatConsumer); err != nil {
		return err
	}
	if m := k.members.get(q.MemberID); m == nil {
		k.handleLoss(c, g)
	} else if m.state == memberUnrevoked { // it is static, and has closed its tasks
		c.setAssignment(g, m, m.epoch, memberUnreleased, m.assigned, assignment{})
	}
	return nil
}
