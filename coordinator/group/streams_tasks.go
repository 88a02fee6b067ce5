package group

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// An assignment has tasks under keys that take the place of topic ids:
//
//	bytes 0 to 3    the index of the subtopology
//	bytes 4 to 15   zero for active tasks; for standby tasks, a hash of the member's process
//
// So the rule that a partition has one owner means that a task is active once in a group, and a standby once in a process.

func activeKey(subtopology int) (key msg.TopicID) {
	binary.BigEndian.PutUint32(key[:], uint32(subtopology))
	return key
}

func subtopologyOf(key msg.TopicID) int    { return int(binary.BigEndian.Uint32(key[:])) }
func asActive(key msg.TopicID) msg.TopicID { return activeKey(subtopologyOf(key)) }
func isActive(key msg.TopicID) bool        { return key == asActive(key) }

// thread is the additional state of a streams group's member. It is replaced, never changed.
type thread struct {
	msg.StreamsThread
	processHash [11]byte
}

func (t *thread) setProcess(id string) {
	sum := sha256.Sum256([]byte(id))
	t.Process, t.processHash = id, [11]byte(sum[:])
}

// asStandby returns the key of the same tasks as standbys of this thread.
func (t *thread) asStandby(key msg.TopicID) msg.TopicID {
	key[4] = 1
	copy(key[5:], t.processHash[:])
	return key
}

// with returns the thread after a heartbeat.
func (t thread) with(q *msg.HeartbeatStreams) *thread {
	if q.Epoch == 0 {
		t.TopologyEpoch, t.Endpoint = q.Topology.Epoch, nil
	}
	if q.Epoch == 0 || q.Process != nil {
		t.setProcess(cmp.Or(orEmpty(q.Process), t.Process))
	}
	t.Endpoint = cmp.Or(q.Endpoint, t.Endpoint)
	if q.Tags != nil {
		t.Tags = q.Tags
	}
	if q.Offsets != nil {
		t.Offsets = q.Offsets
	}
	if q.EndOffsets != nil {
		t.EndOffsets = q.EndOffsets
	}
	return &t
}

func (t *thread) measure() int {
	n := len(t.Process)
	if t.Endpoint != nil {
		n += len(t.Endpoint.Host)
	}
	for key, value := range t.Tags {
		n += entryOverhead + len(key) + len(value)
	}
	for _, reported := range [][]msg.TaskOffset{t.Offsets, t.EndOffsets} {
		for _, o := range reported {
			n += entryOverhead + len(o.Subtopology)
		}
	}
	return n
}

func (k *streams) assignedAs(_ *core, topic string) (msg.TopicID, bool) {
	i, known := k.topology.byInput[topic]
	return activeKey(i), known
}

// goal lets a member keep a standby until it gets the task as an active one, so that it never closes the state. It leaves out the
// standbys that were meant for an earlier process of a static member.
func (k *streams) goal(m *consumerMember) assignment {
	target := k.target[m.id]
	promoted := m.assigned.where(func(t msg.TopicID, p int32) bool { return !isActive(t) && target.has(asActive(t), p) })
	return target.with(promoted).where(func(t msg.TopicID, _ int32) bool { return isActive(t) || t == m.thread.asStandby(t) })
}

func (k *streams) free(m *consumerMember, t msg.TopicID, p int32) bool {
	if !k.consumer.free(m, m.thread.asStandby(t), p) {
		return false
	}
	runner := k.members.get(k.owners[asActive(t)][p])
	return runner == nil || runner == m || !isActive(t) && runner.thread.processHash != m.thread.processHash
}

// changeRoles makes an active task a standby, or the reverse, in one step. Kafka Streams then keeps its stores open.
func (k *streams) changeRoles(m *consumerMember, assigned, revoking assignment) assignment {
	next := assigned.where(func(t msg.TopicID, p int32) bool { return isActive(t) || !assigned.has(asActive(t), p) })
	demoted := k.goal(m).where(func(t msg.TopicID, p int32) bool { return revoking.has(asActive(t), p) && k.free(m, t, p) })
	return next.with(demoted)
}

// checkTasks rejects tasks that don't exist, unless the member has them from before a topic was replaced.
func (k *streams) checkTasks(m *consumerMember, reported msg.TaskRoles) error {
	if k.layout.obstacle != nil {
		return nil
	}
	for _, tasks := range slices.Concat(reported.Active, reported.Standby, reported.Warmup) {
		i, known := k.topology.byID[tasks.Subtopology]
		if !known {
			return invalid(fmt.Sprintf("Subtopology %.255s does not exist in the topology.", tasks.Subtopology))
		}
		n, key := k.layout.tasks[i], activeKey(i)
		for _, p := range tasks.Partitions {
			if (p < 0 || p >= n) && !k.owns(m, key, p) && !k.owns(m, m.thread.asStandby(key), p) {
				return invalid(fmt.Sprintf("Task %d for subtopology %s is invalid. Number of tasks for this subtopology: %d", p,
					tasks.Subtopology, n))
			}
		}
	}
	return nil
}

func (k *streams) owns(m *consumerMember, key msg.TopicID, p int32) bool {
	return k.owners[key][p] == m.id
}

// asPartitions converts the tasks that a member reports. A standby that it has yet to promote counts as the active task,
// since that is what keeps the other members of its process away from the state.
func (k *streams) asPartitions(m *consumerMember, reported msg.TaskRoles) []msg.AssignedTopic {
	owned := map[msg.TopicID][]int32{}
	for n, tasks := range slices.Concat(reported.Active, reported.Standby) {
		i, known := k.topology.byID[tasks.Subtopology]
		if !known {
			continue
		}
		active, standby := activeKey(i), m.thread.asStandby(activeKey(i))
		for _, p := range tasks.Partitions {
			key := standby
			if n < len(reported.Active) || k.owns(m, active, p) && !k.owns(m, standby, p) {
				key = active
			}
			owned[key] = append(owned[key], p)
		}
	}
	all := []msg.AssignedTopic{}
	for key, partitions := range owned {
		all = append(all, msg.AssignedTopic{Topic: key, Partitions: partitions})
	}
	return all
}

// asTasks converts an assignment for a response.
func (k *streams) asTasks(a assignment) (roles msg.TaskRoles) {
	for _, key := range a.topics() {
		list := &roles.Standby
		if isActive(key) {
			list = &roles.Active
		}
		if i := subtopologyOf(key); i < len(k.topology.Subtopologies) {
			*list = append(*list, msg.Tasks{Subtopology: k.topology.Subtopologies[i].ID, Partitions: a[key]})
		}
	}
	return roles
}

// inputsOf returns the partitions that tasks read.
func (k *streams) inputsOf(c *core, all []msg.Tasks) (inputs []msg.AssignedTopic) {
	for _, tasks := range all {
		for _, name := range k.topology.inputs[k.topology.byID[tasks.Subtopology]] {
			t, exists := c.image.Topic(name)
			if !exists {
				continue
			}
			if n, _ := slices.BinarySearch(tasks.Partitions, int32(len(t.Partitions))); n > 0 {
				inputs = append(inputs, msg.AssignedTopic{Topic: t.ID, Name: name, Partitions: tasks.Partitions[:n:n]})
			}
		}
	}
	return inputs
}
