package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// topicRestore creates one topic with the records of source.
type topicRestore struct {
	*Restorer
	point     *Point
	source    *metadata.Topic
	id        msg.TopicID
	name      string
	configs   map[string]string
	ofCluster bool
	// skipFlag leaves the topic out of a cluster, and gapsRemedy gets the cluster past a loss.
	skipFlag, gapsRemedy string
	allowGaps            bool
	// salvaged has the losses of tiered partitions that are downloaded, since only a log's own files can have gaps.
	salvaged  map[int32]Damage
	shown     *progress
	placement *placement

	placed [][]msg.NodeID
	// epoch is msg.FoundLogs.Epoch. All nodes that restore a cluster take that of the first founder, so the replicas begin with the same.
	epoch int32
	// logs has a complete log of each partition, as of the last attempt.
	logs []msg.FoundedLog
	// downloaded is this topic's part of shown.downloaded.
	downloaded int64
}

// staysInStore reports whether the records are not downloaded, except for those of salvaged partitions.
func (t *topicRestore) staysInStore() bool {
	return t.point.isTiered(t.source) && configs.Tiered(t.configs)
}

// refersToStore reports whether a partition has records that are not downloaded.
func (t *topicRestore) refersToStore() bool {
	return slices.ContainsFunc(t.point.partitions[t.source.ID], func(p msg.PointPartition) bool {
		return hasRecords(&p) && !t.downloads(p.ID.Partition)
	})
}

func (t *topicRestore) downloads(number int32) bool {
	_, salvaged := t.salvaged[number]
	return salvaged || !t.staysInStore()
}

// planSalvage takes the damage of the topic.
func (t *topicRestore) planSalvage(damage []Damage) {
	t.salvaged = map[int32]Damage{}
	for _, d := range damage {
		if t.allowGaps && d.Restorable && t.staysInStore() {
			t.salvaged[d.Partition] = d
		}
	}
}

// unsalvaged returns the losses that the created topic has in the store despite planSalvage. That happens if an earlier start without gaps
// has created it, or a node of release 0.6.
func (t *topicRestore) unsalvaged() (left []Damage) {
	created, exists := t.o.Admin.Image().TopicByID(t.id)
	for _, number := range slices.Sorted(maps.Keys(t.salvaged)) {
		if exists && created.Partitions[number].Beginning.Last == 1 { // no frames
			left = append(left, t.salvaged[number])
		}
	}
	return left
}

// bytesOf returns what each replica of a partition downloads.
func (t *topicRestore) bytesOf(number int) int64 {
	if p := t.point.partition(t.source.ID, int32(number)); hasRecords(&p) && t.downloads(int32(number)) {
		return p.Remote.Bytes
	}
	return 0
}

func (t *topicRestore) bytes() (n int64) {
	for number := range t.source.Partitions {
		n += t.bytesOf(number)
	}
	return n
}

// config returns the configuration that the topic will have.
func (t *topicRestore) config() msg.TopicConfig {
	layers := t.o.Admin.Configs.Topic(t.o.Admin.Image(), "")
	layers.Own = t.configs
	return configs.Topic(layers)
}

// run returns when this node's image has the topic.
func (t *topicRestore) run(ctx context.Context) error {
	var known int32
	for _, p := range t.point.partitions[t.source.ID] {
		known = max(known, p.Origin.Epoch)
	}
	t.epoch = msg.EpochAfterLoss(known, t.o.Admin.Clock.Now())
	err := t.retry(ctx, t.shown, func() error {
		if t.isDone() {
			return nil
		}
		err := t.attempt(ctx)
		switch {
		case t.isDone():
			return nil
		case err == nil || t.mayBeCreated(err):
			return errPending
		}
		return t.explain(err)
	})
	if err == nil {
		t.show(t.bytes())
		t.shown.topics.Add(1)
	}
	return err
}

func (t *topicRestore) isDone() bool {
	return t.isCreated(t.id) || t.ofCluster && !t.o.Admin.Image().Collector().Restoring
}

// mayBeCreated reports whether the controller has a topic of this name, and this node's image has yet to show if it is the restored one.
func (t *topicRestore) mayBeCreated(err error) bool {
	known, exists := t.o.Admin.Image().Topic(t.name)
	return errors.Is(err, kerr.TopicAlreadyExists) && (!exists || known.ID == t.id)
}

func (t *topicRestore) show(downloaded int64) {
	t.shown.downloaded.Add(downloaded - t.downloaded)
	t.downloaded = downloaded
}

// attempt creates the topic if all its logs are there.
func (t *topicRestore) attempt(ctx context.Context) error {
	if t.placed == nil {
		q, err := t.request(ctx, nil)
		if err != nil {
			return err
		}
		t.placed, err = t.placement.place(ctx, t, q.Placed)
		if err != nil {
			return err
		}
	}
	prepared, err := t.prepare(ctx)
	if err != nil {
		return err
	}
	if t.staysInStore() && !t.ofCluster {
		// All marks up to prepared.Marks have kept the objects of a point that is still declared. The controller rejects later ones.
		if _, err := At(t.point.ID).List(ctx, t.o.Store); err != nil {
			return withRemedy(err, "choose another point with --at", kerr.ResourceNotFound)
		}
	}
	_, err = t.request(ctx, prepared)
	return err
}

func (t *topicRestore) factor() int16 {
	factor := 0
	for _, p := range t.source.Partitions {
		factor = max(factor, len(p.Members()))
	}
	return cmp.Or(t.source.WantedFactor, int16(factor))
}

func (t *topicRestore) request(ctx context.Context, prepared *msg.PreparedTopic) (*msg.RestoreTopic, error) {
	topic := msg.NewTopic{ID: t.id, Name: t.name, Partitions: int32(len(t.source.Partitions)), Assignment: t.placed, Prepared: prepared,
		ReplicationFactor: t.factor(), Configs: map[string]*string{}}
	for key, value := range t.configs {
		topic.Configs[key] = &value
	}
	q, err := decide(ctx, t.o.Admin, func() *msg.RestoreTopic { return &msg.RestoreTopic{Topic: topic, OfCluster: t.ofCluster} })
	if !t.ofCluster {
		err = withRemedy(err, "replace a config of the point with --set KEY=VALUE", kerr.InvalidConfig, kerr.PolicyViolation)
		err = withRemedy(err, "choose another name with --as", kerr.TopicAlreadyExists, kerr.InvalidTopicException, kerr.PolicyViolation)
	}
	return q, err
}

// prepare asks the living nodes for their logs, and returns errPending until all have them. The others copy them later.
func (t *topicRestore) prepare(ctx context.Context) (*msg.PreparedTopic, error) {
	image := t.o.Admin.Image() // before the responses: a node that restarts after its own deletes its logs
	prepared := &msg.PreparedTopic{Incarnations: map[msg.NodeID]string{}, Marks: image.Collector().Marks, AutoFactor: t.source.AutoFactor}
	byNode := map[msg.NodeID][]int32{}
	for number, nodes := range t.placed {
		founders := slices.DeleteFunc(slices.Clone(nodes), func(n msg.NodeID) bool { return !image.Alive(n) })
		if len(founders) == 0 || slices.ContainsFunc(nodes, func(n msg.NodeID) bool { _, known := image.Node(n); return !known }) {
			t.placed = nil
			return nil, fmt.Errorf("partition %d was placed on nodes that are gone: %v", number, nodes)
		}
		for _, node := range founders {
			byNode[node] = append(byNode[node], int32(number))
		}
		prepared.Partitions = append(prepared.Partitions, msg.PreparedPartition{Founders: founders})
	}
	var downloaded int64
	var pending error
	complete := make([]msg.FoundedLog, len(t.placed))
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		registered, _ := image.Node(node)
		prepared.Incarnations[node] = registered.Incarnation
		logs, err := t.askFounder(ctx, node, byNode[node])
		if err != nil {
			return nil, t.explainFounder(fmt.Errorf("node %d: %w", node, err))
		}
		for _, number := range byNode[node] {
			p := &prepared.Partitions[number]
			p.Beginning = msg.Beginning{Last: logs[number].Last, End: t.point.partition(t.source.ID, number).End}
			downloaded += min(logs[number].Downloaded, t.bytesOf(int(number))) / int64(len(p.Founders))
			if p.Last == 0 {
				pending = errPending
				continue
			}
			if other := complete[number]; other.Last != 0 && (other.Last != p.Last || !slices.Equal(other.Gaps, logs[number].Gaps)) {
				return nil, msg.Errorf(kerr.InvalidRecord, "the replicas of partition %d have got different records, since the store has "+
					"lost or regained objects meanwhile, or the nodes run different releases: begin again", number)
			}
			complete[number] = logs[number]
		}
	}
	t.logs = complete
	t.show(downloaded)
	return prepared, pending
}

// askFounder makes one request for the partitions that stay in the store, and one for those that are downloaded.
func (t *topicRestore) askFounder(ctx context.Context, node msg.NodeID, partitions []int32) (map[int32]msg.FoundedLog, error) {
	logs := map[int32]msg.FoundedLog{}
	for _, tiered := range []bool{true, false} {
		some := slices.DeleteFunc(slices.Clone(partitions), func(number int32) bool { return t.downloads(number) == tiered })
		if len(some) == 0 {
			continue
		}
		q := &msg.FoundLogs{Point: t.point.RestorePoint, Source: t.source.ID, Topic: t.id, Partitions: some, Tiered: tiered,
			SegmentBytes: t.config().SegmentBytes, Epoch: t.epoch, AllowGaps: t.allowGaps}
		if err := call(ctx, t.o.Admin.At(node, msg.FounderName), q); err != nil {
			return nil, err
		}
		t.epoch = cmp.Or(q.Logs[0].Epoch, t.epoch)
		for i, number := range some {
			logs[number] = q.Logs[i]
		}
	}
	return logs, nil
}
