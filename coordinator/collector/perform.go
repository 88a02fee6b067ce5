package collector

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/objects"
	"github.com/troupe/troupe/wal/remote"
)

// running is a step whose parts run in parallel. The last one posts it to the actor.
type running struct {
	step *step
	join
}

func (*running) Bytes() int { return 0 }

// join calls done with the first error when all its parts have ended.
type join struct {
	done func(error)

	mu    sync.Mutex // also serializes the calls of an effect's visit
	parts int
	err   error
}

func (j *join) locked(f func()) {
	j.mu.Lock()
	defer j.mu.Unlock()
	f()
}

// begin adds a part, and returns the function that ends it.
func (j *join) begin() (end func(error)) {
	j.locked(func() { j.parts++ })
	return func(err error) {
		j.mu.Lock()
		defer j.mu.Unlock()
		j.err = cmp.Or(j.err, err)
		j.parts--
		if j.parts == 0 {
			j.done(j.err)
		}
	}
}

// perform starts a step's effect, and does not block.
func (o *Options) perform(r *running) {
	started := r.begin()
	job := func(f func() error) {
		end := r.begin()
		o.Go(func() { end(f()) })
	}
	switch e := r.step.effect.(type) {
	case commit:
		o.Alter(msg.AlterCollector{State: e.state, Covered: e.covered}, r.begin())
	case report:
		o.requestReports(r, e)
	case put:
		job(func() error { return o.Store.Put(o.Context, e.key, []byte(e.key)) })
	case list:
		job(func() error {
			return o.Store.List(o.Context, e.prefix, func(object objects.Info) error {
				e.visit(object)
				return nil
			})
		})
	case read:
		for _, manifest := range e.manifests {
			job(func() error { return o.auditManifest(r, e, manifest) })
		}
	case readEnds:
		for i, s := range e.suspects {
			job(func() (err error) {
				e.into[i], err = remote.EndOf(remote.From(o.Context, o.Store), s.stored)
				return err
			})
		}
	case remove:
		for _, key := range e.keys {
			job(func() error { return o.Store.Delete(o.Context, key) })
		}
	case writeResult:
		job(func() (err error) {
			put := func(key string, data []byte) error { return o.Store.Put(o.Context, key, data) }
			*e.stored, err = remote.WriteJSON(remote.From(o.Context, o.Store), put, resultMagic, e.stored.Key, e.result)
			return err
		})
	case readResult:
		job(func() error { return remote.ReadJSON(remote.From(o.Context, o.Store), resultMagic, e.stored, e.into) })
	default:
		o.performForPoints(r, job)
	}
	started(nil)
}

func (o *Options) readManifest(r *running, manifest remote.Ref, visit func(string)) error {
	for key, err := range remote.Keys(remote.From(o.Context, o.Store), manifest) {
		if err != nil {
			return err
		}
		r.locked(func() { visit(key) })
	}
	return nil
}

func (o *Options) requestReports(r *running, e report) {
	byLeader := map[msg.NodeID][]msg.TopicPartition{}
	for _, id := range e.partitions {
		if l, known := o.Directory.Leadership(id); known && l.Leader != msg.NoNode {
			byLeader[l.Leader] = append(byLeader[l.Leader], id)
		}
	}
	for _, node := range slices.Sorted(maps.Keys(byLeader)) {
		q, end := &msg.ReportObjects{Partitions: byLeader[node]}, r.begin()
		q.Done = func(err error) {
			if err == nil {
				for _, report := range q.Reports {
					r.locked(func() { e.visit(report) })
				}
			}
			end(nil) // the core names a partition that is missing
		}
		if err := o.At(node, msg.CollectorName).Post(q); err != nil {
			q.Refuse(err)
		}
	}
}
