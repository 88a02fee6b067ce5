package group

import (
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// respond fills in the response to a heartbeat. changed means that it has changed the member's tasks.
func (k *streams) respond(c *core, g *group, m *consumerMember, changed bool, q *msg.HeartbeatStreams) {
	q.NewMemberID, q.NewEpoch, q.Interval = m.id, m.epoch, k.nextHeartbeat(c, g, m)
	q.Statuses, q.Missing = k.statuses(m), k.layout.missing
	if changed || q.Tasks.Active != nil { // a member also reports its tasks when it has missed a response
		q.NewTasks = new(k.asTasks(m.assigned))
	}
	if k.endpoints.groupEpoch != k.epoch || changed && m.thread.Endpoint != nil {
		before := k.endpoints.bytes
		k.endpoints = k.listEndpoints(c)
		c.charge(g, max(k.endpoints.bytes-before, 0))
	}
	q.NewEndpointsEpoch = k.endpoints.epoch
	if q.EndpointsEpoch != k.endpoints.epoch {
		q.Endpoints = k.endpoints.list
	}
}

// statuses returns what a member has to know beside its tasks, in Kafka's words and order.
func (k *streams) statuses(m *consumerMember) (all []msg.StreamsStatus) {
	add := func(code int8, format string, args ...any) { all = append(all, *status(code, format, args...)) }
	if own := m.thread.TopologyEpoch; own < k.topology.Epoch {
		add(msg.StaleTopology, "The member's topology epoch %d is behind the group's topology epoch %d.", own, k.topology.Epoch)
	}
	if k.gathers {
		add(msg.AssignmentDelayed, "Assignment delayed due to the configured initial rebalance delay.")
	} else if k.epoch > k.targetEpoch {
		add(msg.AssignmentDelayed, "Assignment delayed due to the configured assignment interval.")
	}
	if k.layout.obstacle != nil {
		all = append(all, *k.layout.obstacle)
	}
	if k.shutdownBy != "" {
		add(msg.ShutdownApplication, "Streams group member %.255s encountered a fatal error and requested a shutdown for the entire "+
			"application.", k.shutdownBy)
	}
	lacking := slices.DeleteFunc(slices.Clone(k.config.tags), func(tag string) bool {
		_, has := m.thread.Tags[tag]
		return has
	})
	if len(lacking) > 0 {
		add(msg.MissingClientTags, "Missing required client tags for rack-aware standby assignment: [%.1000s]. Configure them via "+
			"'client.tag.<tagKey>' in your Streams config.", strings.Join(lacking, ", "))
	}
	return all
}

// nextHeartbeat returns how long a member should wait before its next heartbeat (see consumer_pace.go). Tasks go where their state is,
// not to the first member that asks, so a change takes until the last one has. That is soonest if all ask at the same time, and right
// after a delayed target is due or a silent member expires.
func (k *streams) nextHeartbeat(c *core, g *group, m *consumerMember) time.Duration {
	normal, short := c.timesOf(g).heartbeat, k.shortInterval(minWaitingInterval)
	switch obstacle := k.layout.obstacle; {
	case short >= normal:
		return normal
	case obstacle != nil && obstacle.Code == msg.MissingSourceTopics: // Kafka Streams waits for them for two intervals
		return normal
	case k.epoch > k.targetEpoch:
		return min(normal, k.nextTargetAt.Sub(c.now)+short)
	case m.state == memberUnreleased:
		return short
	}
	turn := time.Duration(crc32.ChecksumIEEE([]byte(g.id))) * time.Millisecond % normal
	return min(k.untilTurn(turn, c.now, normal), max(k.deadline().Sub(c.now), 0)+short)
}

// endpoints says which instance serves queries for which partitions.
type endpoints struct {
	list []msg.EndpointPartitions
	// epoch is a checksum of the list, and 0 if that is empty. A counter would start again when another coordinator takes over.
	epoch int32
	// groupEpoch is the one in which the list was made, and bytes its memory.
	groupEpoch int32
	bytes      int
}

func (k *streams) listEndpoints(c *core) endpoints {
	e := endpoints{list: []msg.EndpointPartitions{}, groupEpoch: k.epoch}
	var w writer
	topic := func(t msg.AssignedTopic) {
		w.raw(t.Topic[:])
		writeArray(&w, t.Partitions, w.int32)
	}
	for _, m := range k.members.list {
		if m.thread.Endpoint == nil {
			continue
		}
		tasks := k.asTasks(m.assigned)
		one := msg.EndpointPartitions{Endpoint: *m.thread.Endpoint, Active: k.inputsOf(c, tasks.Active),
			Standby: k.inputsOf(c, tasks.Standby)}
		w.compact(one.Endpoint.Host)
		w.int16(int16(one.Endpoint.Port))
		writeArray(&w, one.Active, topic)
		writeArray(&w, one.Standby, topic)
		e.list, e.bytes = append(e.list, one), e.bytes+entryOverhead*(1+len(one.Active)+len(one.Standby))
	}
	e.epoch = int32(crc32.ChecksumIEEE(w) >> 1)
	return e
}
