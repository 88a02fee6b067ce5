package collector

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/points"
	"github.com/troupe/troupe/wal/remote"
)

// performForPoints starts the effects of restore points.
func (o *Options) performForPoints(r *running, job func(func() error)) {
	switch e := r.step.effect.(type) {
	case listPoints:
		job(func() (err error) {
			*e.into, err = points.List(o.Context, o.Store)
			return err
		})
	case readPoint:
		job(func() error { return o.readPoint(e) })
	case *barrier:
		o.runBarrier(e, r.begin())
	case uploadPoint:
		for _, node := range slices.Sorted(maps.Keys(e.requests)) {
			o.send(node, msg.CollectorName, e.requests[node], r.begin())
		}
	case unpin:
		for _, node := range e.nodes {
			o.send(node, msg.CollectorName, &msg.UploadPoint{Point: e.point}, func(error) {}) // pins also expire
		}
	case writeRoot:
		job(func() error {
			root := points.NewRoot(e.image, o.Node, e.partitions)
			root.Access = o.Access
			ref, err := root.Write(o.Context, o.Store, e.point.Root)
			e.point.RootSize = ref.Size
			return err
		})
	case declare:
		job(func() error { return points.Declare(o.Context, o.Store, e.point) })
	}
}

func (o *Options) readPoint(e readPoint) error {
	get := remote.From(o.Context, o.Store)
	point, err := e.declared.Read(get)
	if err != nil {
		return e.audit.losePoint(points.Prefix+e.declared.ID, true, err)
	}
	root, err := points.ReadRoot(get, point)
	if err != nil {
		return e.audit.losePoint(point.Root, e.audit == nil || e.audit.listed(point.Root), err)
	}
	e.visit(point, root)
	return nil
}

type request interface {
	msg.Request
	Slot() *msg.Completion
}

func (o *Options) send(node msg.NodeID, actor string, q request, done func(error)) {
	q.Slot().Done = func(err error) {
		if err != nil {
			err = fmt.Errorf("node %d: %w", node, err)
		}
		done(err)
	}
	if err := o.At(node, actor).Post(q); err != nil {
		q.Refuse(err)
	}
}

// runBarrier holds commits, has the stages report, and releases commits whatever has happened. It is one effect, so that nothing else of
// the collector can prolong the pause.
func (o *Options) runBarrier(b *barrier, done func(error)) {
	image := o.Image()
	for _, id := range b.partitions() {
		leader, lives := leaderOf(image, o.Directory, id)
		if !lives {
			done(leaderlessError(image, id))
			return
		}
		b.leaders[id] = leader
	}
	release := func(failure error) {
		o.askCoordinators(b, msg.HoldCommits{Point: b.point, Release: true}, func(err error) { done(cmp.Or(failure, err)) })
	}
	o.askCoordinators(b, msg.HoldCommits{Point: b.point}, func(err error) { o.pinStages(b, b.stages, err, release) })
}

func (o *Options) askCoordinators(b *barrier, each msg.HoldCommits, done func(error)) {
	all := &join{done: done}
	started := all.begin()
	for _, id := range b.coordinators {
		q, end := new(each), all.begin()
		o.send(b.leaders[id], msg.TransactionCoordinator(id.Partition), q, func(err error) {
			all.locked(func() { b.pause = max(b.pause, q.Held) })
			end(err)
		})
	}
	started(nil)
}

// pinStages has each stage end before the next begins. failure is the result of what came before.
func (o *Options) pinStages(b *barrier, stages [][]msg.TopicPartition, failure error, done func(error)) {
	if failure != nil || len(stages) == 0 {
		done(failure)
		return
	}
	all := &join{done: func(err error) { o.pinStages(b, stages[1:], err, done) }}
	started, byLeader := all.begin(), b.byLeader(stages[0])
	for _, node := range slices.Sorted(maps.Keys(byLeader)) {
		for some := range slices.Chunk(byLeader[node], reportsAtOnce) {
			o.send(node, msg.CollectorName, &msg.PinPartitions{Point: b.point, Partitions: some}, all.begin())
		}
	}
	started(nil)
}
