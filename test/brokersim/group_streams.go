package brokersim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
)

// streamsWork is the work of a plan that has a streams group.
const streamsWork = "stream-threads"

// StreamThreads makes the members the threads of a Kafka Streams application with the streams protocol (KIP-1071). Two places share a
// process. Each partition is a stateful task with one standby.
func StreamThreads() GroupOption { return speaking(streaming) }

func (m *member) process() int { return (m.place + 1) / 2 }

// sendAsThread translates a heartbeat and its response. Partitions are active tasks, so all checkers of groups apply to those.
func (k *consumerClient) sendAsThread(q *msg.HeartbeatConsumer, answered, done func(error)) {
	s := &msg.HeartbeatStreams{HeartbeatConsumer: *q}
	s.Topics, s.Owned = nil, nil
	if q.Owned != nil {
		s.Tasks = msg.TaskRoles{Active: asTasks(k.owned()), Standby: asTasks(k.standbys), Warmup: asTasks(nil)}
	}
	if q.Epoch == 0 {
		table := msg.Subtopology{Sources: []string{k.topic.name}, Changelogs: []msg.TopologyTopic{{Name: k.topic.name}}}
		s.Process, s.Topology = new(fmt.Sprint(k.process())), &msg.Topology{Subtopologies: []msg.Subtopology{table}}
	}
	k.ask(s, requestTimeout, func(_ *node, err error) {
		q.NewMemberID, q.NewEpoch, q.Interval = s.NewMemberID, s.NewEpoch, s.Interval
		if s.NewTasks != nil {
			q.Assignment = &[]msg.AssignedTopic{{Topic: k.topic.partitions[0].Topic, Partitions: taskNumbers(s.NewTasks.Active)}}
		}
		answered(err)
	}, func(err error) {
		if err == nil && s.NewTasks != nil && !slices.Equal(k.standbys, taskNumbers(s.NewTasks.Standby)) {
			k.standbys, k.changed = taskNumbers(s.NewTasks.Standby), true
		}
		done(err)
	})
}

func asTasks(partitions []int32) []msg.Tasks {
	if len(partitions) == 0 {
		return []msg.Tasks{}
	}
	return []msg.Tasks{{Partitions: partitions}}
}

func taskNumbers(all []msg.Tasks) (partitions []int32) {
	for _, tasks := range all {
		partitions = append(partitions, tasks.Partitions...)
	}
	return partitions
}

// unsettledStandbys describes the tasks that don't have exactly one standby in another process, if there is one.
func (g *Group) unsettledStandbys(to *strings.Builder) {
	processes, holders := map[int]bool{}, make([][]int, len(g.topic.partitions))
	for _, m := range g.members {
		if m.speaks == streaming && !m.life.dead {
			processes[m.process()] = true
			for _, p := range append(m.owned(), m.client.(*consumerClient).standbys...) {
				holders[p] = append(holders[p], m.process())
			}
		}
	}
	for p, in := range holders {
		if len(in) != min(len(processes), 2) || len(in) == 2 && in[0] == in[1] {
			fmt.Fprintf(to, "\ngroup %s: task %d is in the processes %v, of %d", g.name, p, in, len(processes))
		}
	}
}
