package link

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/admin"
)

// A rewind takes from a topic the records that the other cluster lacks. No log is ever truncated: the topic is forked as it is, deleted,
// and forked back at the shared offsets. Each step is recognized by its result, so any coordinator can go on after any other.

// rewindPause is the time between two attempts. The partitions of a fork need a moment to elect their leaders.
const rewindPause = 100 * time.Millisecond

// rewindAll rewinds the link's topics while this node coordinates. It ends by changing the link, which restarts the runner.
func (r *runner) rewindAll(ctx context.Context, link *msg.ClusterLink) {
	due := maps.Clone(link.Topics)
	maps.DeleteFunc(due, func(_ string, t msg.LinkTopic) bool { return t.State != msg.TopicRewinding })
	began := r.manager.clock.Now()
	for ok := len(due) > 0; ok; ok = clock.Sleep(ctx, r.manager.clock, rewindPause) {
		if !r.manager.coordinates() {
			r.setProblem("rewind", nil)
			continue
		}
		next := *link
		next.Topics = maps.Clone(link.Topics)
		next.Forks = slices.DeleteFunc(slices.Clone(link.Forks), func(f msg.LinkFork) bool { return !r.manager.has(f.Fork) })
		var failed error
		for name, t := range due {
			if err := r.manager.rewind(ctx, link, name, &t); err != nil {
				failed = fmt.Errorf("rewinding %s: %w", name, err)
				continue
			}
			delete(next.Topics, name)
			next.Forks = append(next.Forks, msg.LinkFork{Topic: name, Fork: t.Fork, From: t.Shared})
		}
		late := r.manager.clock.Now().Sub(began) > requestTimeout
		if failed == nil || late && len(next.Topics) < len(link.Topics) {
			failed = errors.Join(failed, r.manager.alter(ctx, msg.AlterLink{Link: next}))
		}
		if late && ctx.Err() == nil {
			r.setProblem("rewind", failed)
		}
	}
}

func (m *Manager) has(topic string) bool {
	_, exists := m.image().Topic(topic)
	return exists
}

// keptForEver are the configs with which a fork loses no record.
var keptForEver = map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"}

func (m *Manager) rewind(ctx context.Context, link *msg.ClusterLink, name string, t *msg.LinkTopic) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if original, exists := m.image().TopicByID(t.ID); exists {
		if !m.has(t.Fork) {
			closed := admin.ForkTopic{Source: name, Name: t.Fork, Configs: keptForEver, AcceptLoss: true} // it looks like a copy
			if _, err := m.o.Admin.Fork(ctx, closed); err != nil {
				return err
			}
		}
		if err := m.checkKept(original, t.Fork); err != nil {
			return err
		}
		if err := m.deleteTopic(t.ID); err != nil {
			return err
		}
	}
	if now, exists := m.image().Topic(name); exists && now.ID == t.ID {
		return errors.New("this node does not know yet that it is deleted")
	} else if exists {
		return nil
	}
	configs := copyConfigs(link, t.Origin)
	for key, value := range t.Configs {
		if _, own := configs[key]; !own || msg.LinkOf(t.Configs) == link.Name { // an undo has noted the whole link.path
			configs[key] = value
		}
	}
	if t.Shared != nil && m.has(t.Fork) {
		_, err := m.o.Admin.Fork(ctx, admin.ForkTopic{Source: t.Fork, Name: name, Ends: slices.Clone(t.Shared), BetweenTransactions: true,
			Configs: configs, OnlyConfigs: true})
		if !errors.Is(err, kerr.OffsetOutOfRange) { // otherwise retention or compaction has passed the point
			return err
		}
	}
	replicas := replicationFactor(&link.Settings)
	if fork, exists := m.image().Topic(t.Fork); exists { // it has the replicas of the topic
		replicas = int16(len(fork.Partitions[0].Replicas))
	}
	return m.createEmpty(name, replicas, configs)
}

// checkKept returns nil if a fork has all records of a topic, on all of its replicas.
func (m *Manager) checkKept(original *metadata.Topic, forkName string) error {
	fork, exists := m.image().Topic(forkName)
	if !exists || slices.ContainsFunc(fork.Partitions, func(p metadata.Partition) bool { return p.Moving() }) {
		return fmt.Errorf("not all replicas of its fork %s have the records yet", forkName)
	}
	positions, err := m.positions([]*metadata.Topic{original, fork})
	if err != nil {
		return err
	}
	if !slices.Equal(endsOf(positions[0]), endsOf(positions[1])) {
		return fmt.Errorf("topic %s does not end where it does; delete that topic, and it is forked again", forkName)
	}
	return nil
}

func (m *Manager) deleteTopic(id msg.TopicID) error {
	build := func() *msg.DeleteTopics { return &msg.DeleteTopics{Topics: []*msg.DeletedTopic{{ID: id}}} }
	q, err := admin.Await(m.o.Admin, decisionTimeout, build)
	if err == nil {
		err = q.Topics[0].Err
	}
	return err
}

// createEmpty creates a topic to which the link adds the other partitions.
func (m *Manager) createEmpty(name string, replicas int16, configs map[string]string) error {
	build := func() *msg.CreateTopics {
		t := &msg.NewTopic{Name: name, Partitions: 1, ReplicationFactor: replicas, Configs: map[string]*string{}}
		for key, value := range configs {
			t.Configs[key] = &value
		}
		return &msg.CreateTopics{Topics: []*msg.NewTopic{t}}
	}
	q, err := admin.Await(m.o.Admin, decisionTimeout, build)
	if err == nil {
		err = q.Topics[0].Err
	}
	return err
}
