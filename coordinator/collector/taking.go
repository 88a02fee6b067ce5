package collector

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/points"
	"github.com/troupe/troupe/wal/remote"
)

// uploadsAtOnce is the number of partitions that a node is asked to upload at a time. It also bounds the idle ones that it opens at once.
const uploadsAtOnce = 256

// taking is one attempt to take a restore point.
type taking struct {
	random uint64
	// step is the latest one. Its failure ends the attempt, unlike that of a claim in between.
	step *step
	// listed is set once the store has responded. previous has the declaration of the newest point, until that is read.
	listed   bool
	previous []points.Declaration
	barrier  *barrier
	point    msg.RestorePoint
	// image is the first one after the barrier, and partitions are those of it that the point has.
	image      *metadata.Image
	partitions []msg.TopicPartition
	// pending are the partitions that each node has yet to upload.
	pending  map[msg.NodeID][]msg.TopicPartition
	uploaded int
	// failed are the uploads that have failed in the last step.
	failed   []msg.UploadedPartition
	unpinned bool
	failure  error
}

// beginPoint cancels a stalled round, since its reports could omit a manifest that the point shares. One that only reads is paused.
func (c *core) beginPoint() {
	if c.stalled {
		c.round = nil
	}
	c.taking, c.stalled = &taking{random: hash(c.newToken())}, false
	if c.entries == nil {
		c.entries = map[msg.TopicPartition]msg.PointPartition{}
	}
}

// nextOfPoint returns the next step of the attempt.
func (c *core) nextOfPoint(now time.Time, image *metadata.Image) *step {
	t := c.taking
	if t.failure == nil && t.barrier != nil && t.image == nil {
		t.failure = t.takeImage(image)
	}
	for _, result := range t.failed {
		t.failure = cmp.Or(t.failure, t.judge(result, image))
	}
	t.failed = nil
	switch {
	case len(t.pending) > 0:
		t.step = c.uploadSome()
	case t.barrier != nil && !t.unpinned:
		t.unpinned = true
		t.step = only(unpin{t.random, slices.Compact(slices.Sorted(maps.Values(t.barrier.leaders)))})
	case t.failure != nil:
		c.abandonPoint(now)
		return nil
	case !t.listed:
		t.step = c.findPrevious()
	case len(t.previous) > 0:
		t.step = c.readPrevious()
	case t.barrier == nil:
		t.point = msg.RestorePoint{ID: points.NewID(now, uint32(t.random)), Time: now.UnixMilli(), Cluster: image.ClusterID()}
		t.barrier = newBarrier(t.random, image)
		t.step = only(t.barrier)
	case t.point.RootSize == 0:
		t.step = c.writeRoot()
	default:
		// The version fences this: no other collector has marked since the attempt began, so none has taken its objects for garbage.
		state := c.state
		state.Declaring = t.point
		t.step = c.change(commit{state: state}, func() { c.taking = nil })
	}
	return t.step
}

// only returns a step that needs nothing after its effect.
func only(effect any) *step { return &step{effect, func(time.Time) error { return nil }} }

// fail takes the failure of the attempt's step.
func (t *taking) fail(err error) {
	if _, reads := t.step.effect.(readPoint); reads && remote.IsLost(err) {
		return // all records are uploaded again
	}
	t.failure, t.pending = cmp.Or(t.failure, err), nil
}

func (c *core) abandonPoint(now time.Time) {
	c.notePointFailure(c.taking.failure)
	s := &c.schedule
	c.taking, s.endedAt, s.backoff = nil, now, min(max(2*s.backoff, firstPointBackoff), lastPointBackoff)
}

// findPrevious also keeps a store that is down from costing a pause of commits. A point that is not declared any more is no base: the
// metadata may have been rolled back.
func (c *core) findPrevious() *step {
	t := c.taking
	return &step{listPoints{&t.previous}, func(time.Time) error {
		t.listed = true
		unneeded := func(d points.Declaration) bool { return len(c.entries) > 0 || d.ID != c.state.Point.ID }
		t.previous = slices.DeleteFunc(t.previous, unneeded)
		return nil
	}}
}

func (c *core) readPrevious() *step {
	var root *points.Root
	declared := c.taking.previous[0]
	c.taking.previous = nil
	return &step{readPoint{declared: declared, visit: func(_ msg.RestorePoint, read *points.Root) { root = read }}, func(time.Time) error {
		for _, entry := range root.Partitions {
			c.entries[entry.ID] = entry
		}
		return nil
	}}
}

// newBarrier orders the partitions so that what refers to something reports before it: offsets, then records, then schemas.
func newBarrier(point uint64, image *metadata.Image) *barrier {
	var coordinators, offsets, records, schemas []msg.TopicPartition
	for _, topic := range image.Topics() {
		list := &records
		switch {
		case topic.Name == msg.TransactionsTopic:
			list = &coordinators
		case !configs.InPoints(image, topic.Name):
			continue
		case topic.Name == msg.OffsetsTopic:
			list = &offsets
		case topic.Name == msg.SchemasTopic:
			list = &schemas
		}
		for p := range topic.Partitions {
			*list = append(*list, msg.TopicPartition{Topic: topic.ID, Partition: int32(p)})
		}
	}
	return &barrier{point: point, coordinators: coordinators, stages: [][]msg.TopicPartition{offsets, records, schemas},
		leaders: map[msg.TopicPartition]msg.NodeID{}}
}

func (b *barrier) partitions() []msg.TopicPartition {
	return slices.Concat(b.coordinators, slices.Concat(b.stages...))
}

func (b *barrier) byLeader(partitions []msg.TopicPartition) map[msg.NodeID][]msg.TopicPartition {
	grouped := map[msg.NodeID][]msg.TopicPartition{}
	for _, id := range partitions {
		grouped[b.leaders[id]] = append(grouped[b.leaders[id]], id)
	}
	return grouped
}

// takeImage fails if the image has a partition or a coordinator that the barrier has missed.
func (t *taking) takeImage(image *metadata.Image) error {
	needed := newBarrier(t.random, image)
	t.image, t.partitions = image, slices.Concat(needed.stages...)
	for _, id := range slices.Concat(needed.coordinators, t.partitions) {
		if _, reported := t.barrier.leaders[id]; !reported {
			return failureOf(image, id, errors.New("it was created while the others reported"))
		}
	}
	t.pending = t.barrier.byLeader(t.partitions)
	return nil
}

// failureOf adds a partition's name to an error, which may be nil.
func failureOf(image *metadata.Image, id msg.TopicPartition, err error) error {
	if err == nil {
		return nil
	}
	if _, exists := image.TopicByID(id.Topic); !exists {
		return fmt.Errorf("partition %s: its topic is being created or deleted", id)
	}
	return fmt.Errorf("%s: %w", describe(image, id), err)
}

// uploadSome starts or polls the first uploads of each node. After a failure, those that run may end, since the next attempt builds on
// them.
func (c *core) uploadSome() *step {
	t, requests := c.taking, map[msg.NodeID]*msg.UploadPoint{}
	for node, ids := range t.pending {
		q := &msg.UploadPoint{Point: t.random, Time: t.point.Time}
		for _, id := range ids[:min(len(ids), uploadsAtOnce)] {
			q.Earlier = append(q.Earlier, c.earlier(id))
		}
		requests[node] = q
	}
	return &step{uploadPoint{requests}, func(time.Time) error {
		ended := map[msg.TopicPartition]bool{}
		for _, node := range slices.Sorted(maps.Keys(requests)) {
			for _, result := range requests[node].Ended {
				ended[result.Entry.ID] = true
				c.takeUploaded(result)
			}
		}
		for node, ids := range t.pending {
			if t.failure != nil {
				ids = ids[:len(requests[node].Earlier)]
			}
			t.pending[node] = slices.DeleteFunc(ids, func(id msg.TopicPartition) bool { return ended[id] })
		}
		maps.DeleteFunc(t.pending, func(_ msg.NodeID, ids []msg.TopicPartition) bool { return len(ids) == 0 })
		return nil
	}}
}

// earlier returns the entry that a partition may build on. A compacted one begins anew once per retention, so that the values that
// compaction has erased leave the store, too.
func (c *core) earlier(id msg.TopicPartition) msg.PointPartition {
	e := c.entries[id]
	age := time.Duration(c.taking.point.Time-e.Origin.Since) * time.Millisecond
	hasLoss := max(c.lost[id], c.lostBefore[id]) >= e.Origin.Since
	if e.Remote == nil || e.Compacted > e.LogStart && age.Abs() >= c.schedule.Retention || hasLoss {
		return msg.PointPartition{ID: id}
	}
	return e
}

func (c *core) takeUploaded(result msg.UploadedPartition) {
	t, id := c.taking, result.Entry.ID
	if result.Failure == "" {
		c.entries[id] = result.Entry
		t.uploaded++
		return
	}
	if result.Lost {
		c.entries[id] = msg.PointPartition{}
	}
	t.failed = append(t.failed, result)
}

// judge returns the error of a failed upload, unless its topic was deleted. The point then lacks the topic, as the next one would.
func (t *taking) judge(result msg.UploadedPartition, latest *metadata.Image) error {
	id := result.Entry.ID
	if _, exists := latest.TopicByID(id.Topic); exists {
		return failureOf(latest, id, errors.New(result.Failure))
	}
	if _, has := t.image.TopicByID(id.Topic); !has {
		return nil
	}
	t.partitions = slices.DeleteFunc(t.partitions, func(p msg.TopicPartition) bool { return p.Topic == id.Topic })
	draft := t.image.Draft()
	err := draft.Apply(metadata.TopicDeleted{ID: id.Topic})
	t.image = draft.Image()
	return err
}

func (c *core) writeRoot() *step {
	t := c.taking
	p, entries := &t.point, make([]msg.PointPartition, len(t.partitions))
	p.Root, p.Partitions, p.Pause = remote.Key{Sequence: uint64(p.Time), Random: t.random}.String(), len(entries), t.barrier.pause
	for i, id := range t.partitions {
		entries[i] = c.entries[id]
		if id.Partition == 0 {
			p.Topics++
		}
		if objects := entries[i].Remote; objects != nil {
			p.Bytes += objects.Bytes
		}
	}
	return only(writeRoot{t.image, entries, p})
}

// declarePoint completes a committed point, also that of an earlier controller. No round runs until then, since the PUT of its
// declaration may take effect at any time.
func (c *core) declarePoint(now time.Time) *step {
	state := c.state
	if c.declared != state.Declaring.ID {
		return &step{declare{state.Declaring}, func(time.Time) error {
			c.declared = state.Declaring.ID
			return nil
		}}
	}
	state.Point, state.Declaring = state.Declaring, msg.RestorePoint{}
	return c.change(commit{state: state}, func() {
		s := &c.schedule
		s.endedAt, s.backoff, s.wanted = now, 0, 0
		c.entries = nil // the root has them
	})
}
