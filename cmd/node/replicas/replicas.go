package replicas

import (
	"errors"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/partitions"
	"github.com/troupe/troupe/partitions/replica"
)

// Host is the part of partitions.Host that a Set uses.
type Host interface {
	msg.Directory
	Start(replica.Spec) error
	Delete(id msg.TopicPartition, done func())
	All() []msg.TopicPartition
}

// Logs is the part of wal.Store that a Set uses.
type Logs interface {
	Logs() ([]string, error)
	Remove(name string) error
}

// Options configure a Set.
type Options struct {
	Node configs.Node
	// Directory is the id of this node's data directory.
	Directory string
	Host      Host
	Logs      Logs
	Log       zerolog.Logger
	// Revisit must make the controller call ApplyChanges again, with the topic in Changes.Moved.
	Revisit func(msg.TopicID)
}

// Set starts, configures and deletes the partitions on this node as the metadata image requires. Its methods are
// only called on the controller's step.
type Set struct {
	o Options
	// configs holds each configuration once, however many topics have it.
	configs map[msg.TopicConfig]*msg.TopicConfig
	// sentConfigs holds the configuration that was last sent to each topic's partitions.
	sentConfigs map[msg.TopicID]*msg.TopicConfig
	// assigned holds each topic in the state in which its partitions were last sent their members.
	assigned map[msg.TopicID]*metadata.Topic
	// directories holds, for each node, the directory in which its replicas were last expected.
	directories map[msg.NodeID]string
	// retentionHeld is set if configurations were sent without retention, since the cluster was restored and not adopted.
	retentionHeld bool
}

// New returns a Set that has started no partitions.
func New(o Options) *Set {
	return &Set{
		o: o, configs: map[msg.TopicConfig]*msg.TopicConfig{}, sentConfigs: map[msg.TopicID]*msg.TopicConfig{},
		assigned: map[msg.TopicID]*metadata.Topic{},
	}
}

// StartAll starts all partitions that the image places on this node. Then it removes the logs of partitions that the
// image does not place here, such as those of topics that were deleted while this node was down. The image must be up
// to date.
func (r *Set) StartAll(i *metadata.Image) {
	names, err := r.o.Logs.Logs() // without those that the partitions make for forks as soon as they run
	known := map[string]bool{msg.TopicPartition{Topic: msg.MetadataTopicID}.String(): true}
	for _, t := range i.Topics() {
		r.start(i, t)
		for p := range t.Partitions {
			if _, mine := r.replica(t, p); mine {
				known[msg.TopicPartition{Topic: t.ID, Partition: int32(p)}.String()] = true
			}
		}
	}
	r.noteLosses(i)
	if err != nil {
		r.o.Log.Error().Err(err).Msg("can't list the logs on disk; those of deleted topics stay until the next start")
		return
	}
	for _, name := range names {
		if known[name] {
			continue
		}
		if _, err := msg.ParseTopicPartition(name); err != nil {
			r.o.Log.Warn().Err(err).Msg("ignoring a log on disk whose name is not that of a partition")
			continue
		}
		r.o.Log.Info().Str("log", name).Msg("removing the log of a partition that this node no longer has")
		if err := r.o.Logs.Remove(name); err != nil {
			r.o.Log.Error().Err(err).Str("log", name).Msg("can't remove the log; the next start tries again")
		}
	}
}

// ApplyChanges applies the changes of a metadata batch, except for deletions.
func (r *Set) ApplyChanges(i *metadata.Image, c metadata.Changes) {
	if r.retentionHeld && i.Collector().RestoredFrom == "" {
		r.retentionHeld, c.Reconfigured = false, i.Topics()
	}
	for _, t := range c.Created {
		r.start(i, t)
	}
	for _, t := range c.Reconfigured {
		r.configure(i, t)
	}
	for _, t := range c.Moved {
		r.start(i, t)
		r.deleteMoved(t)
	}
	if c.Nodes {
		r.noteLosses(i)
	}
}

// deleteMoved deletes the replicas of a topic that have moved to other nodes. If a partition is to return in the
// meantime, it is started when the deletion is done.
func (r *Set) deleteMoved(t *metadata.Topic) {
	for p := range t.Partitions {
		id := msg.TopicPartition{Topic: t.ID, Partition: int32(p)}
		if _, mine := r.replica(t, p); mine {
			continue
		}
		if _, runs := r.o.Host.Partition(id); runs {
			r.o.Log.Info().Str("topic", t.Name).Int("partition", p).Msg("the partition has moved away; its replica here is deleted")
			r.o.Host.Delete(id, func() { r.o.Revisit(t.ID) })
		}
	}
}

const maxSharedConfigs = 1000

// configOf returns the configuration of a topic, which it shares with others.
func (r *Set) configOf(i *metadata.Image, t *metadata.Topic) *msg.TopicConfig {
	config := configs.Topic(r.o.Node.Topic(i, t.Name))
	if i.Collector().RestoredFrom != "" {
		config.RetentionTime, config.RetentionBytes, r.retentionHeld = -1, -1, true
	}
	shared, known := r.configs[config]
	if !known {
		if len(r.configs) >= maxSharedConfigs {
			clear(r.configs) // most may belong to no topic any more
		}
		shared = &config
		r.configs[config] = shared
	}
	return shared
}

// start starts those partitions of a topic on this node that do not run yet.
func (r *Set) start(i *metadata.Image, t *metadata.Topic) {
	if t.ID == msg.MetadataTopicID {
		return
	}
	config := r.configOf(i, t)
	r.sentConfigs[t.ID] = config
	before := r.assigned[t.ID]
	r.assigned[t.ID] = t
	for p := range t.Partitions {
		own, mine := r.replica(t, p)
		if !mine {
			continue
		}
		id := msg.TopicPartition{Topic: t.ID, Partition: int32(p)}
		partition, runs := r.o.Host.Partition(id)
		if before != nil && before.Has(id.Partition) && before.Partitions[p].Restart != t.Partitions[p].Restart {
			r.o.Log.Warn().Str("topic", t.Name).Int("partition", p).Msg("an operator starts a lost partition empty")
			if runs { // a replica of the lost group
				r.o.Host.Delete(id, func() { r.o.Revisit(t.ID) })
				continue
			}
		}
		if !runs {
			spec := replica.Spec{ID: id, Topic: t.Name, Self: own.RaftID, TopicConfig: config,
				Beginning: t.Partitions[p].Beginning, FirstTerm: uint64(t.Partitions[p].Restart.Epoch)}
			for _, founder := range t.Partitions[p].Founders {
				spec.Voters = append(spec.Voters, replica.Voter{Node: founder.Node, RaftID: founder.RaftID})
			}
			if err := r.o.Host.Start(spec); errors.Is(err, partitions.ErrDeleting) {
				continue // the callback in deleteMoved starts it later
			} else if err != nil {
				r.o.Log.Error().Err(err).Str("topic", t.Name).Int32("partition", id.Partition).Msg("can't start a partition")
				continue
			}
			partition, _ = r.o.Host.Partition(id)
		} else if before != nil && p < len(before.Partitions) && before.Partitions[p].Equal(t.Partitions[p]) {
			continue // another partition of the topic moves
		}
		r.assign(i, partition, &t.Partitions[p], own.RaftID)
	}
}

// assign sends a replica the members of its group, and its own raft id.
func (r *Set) assign(i *metadata.Image, partition msg.Partition, p *metadata.Partition, self uint64) {
	a := &msg.Assign{Self: self, Gone: goneReplicas(i, p)}
	if p.Moving() {
		a.Move = p.Move
	}
	for _, m := range p.Members() {
		a.Members = append(a.Members, msg.Placed{Node: m.Node, RaftID: m.RaftID})
	}
	// A replica that has stopped in the meantime gets them when it is started again.
	_ = partition.Post(a)
}

// configure sends a topic's configuration to its partitions if it has changed. A change of the cluster's defaults lists
// every topic, whether it is affected or not.
func (r *Set) configure(i *metadata.Image, t *metadata.Topic) {
	config := r.configOf(i, t)
	if r.sentConfigs[t.ID] == config || t.ID == msg.MetadataTopicID {
		return
	}
	r.sentConfigs[t.ID] = config
	for p := range t.Partitions {
		partition, runs := r.o.Host.Partition(msg.TopicPartition{Topic: t.ID, Partition: int32(p)})
		if !runs {
			continue
		}
		if err := partition.Post(&msg.Configure{Config: config}); err != nil && !errors.Is(err, msg.ErrStopped) {
			r.o.Log.Error().Err(err).Str("topic", t.Name).Int("partition", p).Msg("can't apply the new configuration of a partition")
		}
	}
}

// Remove deletes the partitions of deleted topics from this node.
func (r *Set) Remove(topics []*metadata.Topic) {
	for _, t := range topics {
		delete(r.sentConfigs, t.ID)
		delete(r.assigned, t.ID)
		for p := range t.Partitions {
			if _, mine := r.replica(t, p); mine {
				r.o.Host.Delete(msg.TopicPartition{Topic: t.ID, Partition: int32(p)}, nil)
			}
		}
	}
}

// replica returns this node's replica of a partition, including one that is being added or removed, as long as the
// group may have it. A replica in another data directory of this node does not count. If a lost replica is being
// replaced on this node, the newer one is returned whatever members the group has, as the lost one must never vote
// again.
func (r *Set) replica(t *metadata.Topic, p int) (found metadata.Replica, ok bool) {
	part := &t.Partitions[p]
	for _, replicas := range [][]metadata.Replica{part.Replicas, part.Target, part.Dropped} {
		for _, own := range replicas {
			if own.Node == r.o.Node.ID && own.Directory == r.o.Directory && own.RaftID > found.RaftID {
				found, ok = own, true
			}
		}
	}
	return found, ok
}
