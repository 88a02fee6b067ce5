package restore

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/remote"
)

const (
	// abandonedAge is how long after the last request logs are deleted for which no topic was created. The request to create it has
	// failed long before that.
	abandonedAge = 5 * time.Minute
	// failurePause is the time after which a failed read or log is tried again.
	failurePause = 2 * time.Second
)

// founder is the actor msg.FounderName. Goroutines do its work, since that blocks in the store and on the disk.
type founder struct{ r *Restorer }

// Founder returns the actor msg.FounderName. Spawn it after the node has deleted the logs that its image lacks.
func (r *Restorer) Founder() actors.Spec {
	return actors.Spec{Name: msg.FounderName, New: func() actors.Actor { return founder{r} }}
}

func (founder) Started(*actors.Context) error { return nil }
func (founder) Idle(*actors.Context)          {}
func (founder) Stopped(*actors.Context)       {}

func (f founder) Receive(c *actors.Context, m msg.Message) {
	q := m.(*msg.FoundLogs)
	q.Answer(f.r.foundLogs(q, c.Now()))
}

// founding is the making of a topic's logs on this node. Restorer.mu guards asked, logs and their fields.
type founding struct {
	order   msg.FoundLogs
	point   *sharedPoint
	ctx     context.Context
	cancel  func()
	workers sync.WaitGroup
	asked   time.Time
	logs    map[int32]*foundedLog
}

type foundedLog struct {
	msg.FoundedLog
	failure error
}

// sharedPoint is read once for all topics that are restored from it at the same time.
type sharedPoint struct {
	mu    sync.Mutex
	point *Point
}

func (s *sharedPoint) read(get remote.Get, declared msg.RestorePoint) (_ *Point, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.point == nil {
		s.point, err = readRoot(get, declared)
	}
	return s.point, err
}

var errCreated = errors.New("the topic was created or abandoned meanwhile")

func (r *Restorer) foundLogs(q *msg.FoundLogs, now time.Time) (failure error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f := r.foundings[q.Topic]
	if r.isCreated(q.Topic) || f != nil && f.ctx.Err() != nil {
		return errCreated
	}
	if f == nil {
		f = r.beginFounding(q)
	}
	f.asked = now
	for _, number := range q.Partitions {
		log := f.logs[number]
		if log == nil {
			log = &foundedLog{FoundedLog: msg.FoundedLog{Epoch: f.order.Epoch}}
			f.logs[number] = log
			order := f.order
			order.Tiered = q.Tiered
			f.workers.Go(func() { r.foundLog(f, &order, number, log) })
		}
		q.Logs = append(q.Logs, log.FoundedLog)
		if isFinal(log.failure) {
			return msg.Errorf(kerr.InvalidRecord, "partition %d: %v", number, log.failure)
		} else if log.failure != nil {
			failure = cmp.Or[error](failure, msg.Errorf(kerr.KafkaStorageError, "partition %d: %v", number, log.failure))
		}
	}
	return failure
}

func (r *Restorer) isCreated(topic msg.TopicID) bool {
	_, exists := r.o.Admin.Image().TopicByID(topic)
	return exists
}

// beginFounding is called with mu held.
func (r *Restorer) beginFounding(q *msg.FoundLogs) *founding {
	f := &founding{order: *q, point: &sharedPoint{}, logs: map[int32]*foundedLog{}}
	f.ctx, f.cancel = context.WithCancel(r.o.Context)
	for _, other := range r.foundings {
		if other.order.Point == q.Point {
			f.point = other.point
		}
	}
	r.foundings[q.Topic] = f
	go r.endFounding(f)
	return f
}

// endFounding waits until the topic is created or abandoned, and deletes the logs that no replica uses.
func (r *Restorer) endFounding(f *founding) {
	for clock.Sleep(f.ctx, r.o.Admin.Clock, time.Second) {
		r.locked(func() {
			if r.isCreated(f.order.Topic) || r.o.Admin.Clock.Now().Sub(f.asked) > abandonedAge {
				f.cancel()
			}
		})
	}
	if r.o.Context.Err() != nil { // the next start deletes them
		return
	}
	f.workers.Wait()
	for number, log := range f.logs {
		id := msg.TopicPartition{Topic: f.order.Topic, Partition: number}
		if _, hosted := r.o.Directory.Partition(id); hosted || log.Last == 0 {
			continue
		}
		if err := r.inSlot(r.o.Context, func() error { return r.o.Logs.Remove(id.String()) }); err != nil {
			r.o.Log.Warn().Err(err).Stringer("partition", id).Msg("can't remove an unused log of a restore; the next start tries again")
		}
	}
	r.locked(func() { delete(r.foundings, f.order.Topic) })
}

func (r *Restorer) locked(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func (r *Restorer) inSlot(ctx context.Context, f func() error) error {
	select {
	case r.slots <- struct{}{}:
		defer func() { <-r.slots }()
		return f()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// persist repeats a step of a log until it succeeds or fails for good, and shows its failure meanwhile.
func (r *Restorer) persist(f *founding, log *foundedLog, step func() error) error {
	for pause := firstPause; f.ctx.Err() == nil; pause = min(2*pause, failurePause) {
		err := step()
		if err == nil || isFinal(err) {
			r.locked(func() { log.failure = nil })
			return err
		}
		r.locked(func() { log.failure = err })
		clock.Sleep(f.ctx, r.o.Admin.Clock, pause)
	}
	return f.ctx.Err()
}

func (r *Restorer) foundLog(f *founding, order *msg.FoundLogs, number int32, log *foundedLog) {
	// An outage of the store must not discard what was downloaded.
	get := func(key string, at, size int64) ([]byte, error) {
		data := make([]byte, size)
		err := r.persist(f, log, func() error { return r.o.Store.Get(f.ctx, key, at, data) })
		r.locked(func() { log.Downloaded += size })
		return data, err
	}
	err := r.persist(f, log, func() error {
		return r.inSlot(f.ctx, func() error {
			r.locked(func() { log.Downloaded = 0 })
			made, err := r.writeLog(f, order, number, get)
			r.locked(func() { log.Last, log.Gaps, log.Hidden = made.Last, made.Gaps, made.Hidden })
			return err
		})
	})
	r.locked(func() { log.failure = err })
}

func (r *Restorer) writeLog(f *founding, order *msg.FoundLogs, number int32, get remote.Get) (none msg.FoundedLog, _ error) {
	point, err := f.point.read(remote.From(f.ctx, r.o.Store), f.order.Point)
	if err != nil {
		return none, err
	}
	id := msg.TopicPartition{Topic: f.order.Topic, Partition: number}
	d := &download{get: get, PointPartition: new(point.partition(f.order.Source, number)), taken: time.UnixMilli(point.Time)}
	plan, err := d.planLog(order)
	if err != nil {
		return none, err
	}
	state := plan.State
	// If the topic was created without this node, its replica here may have a log by now. No log is opened between this check and the
	// installation.
	plan.State = func(last, term uint64) ([]byte, error) {
		if _, hosted := r.o.Directory.Partition(id); hosted {
			return nil, errCreated
		}
		return state(last, term)
	}
	last, err := r.o.Logs.Found(id.String(), plan)
	if err != nil {
		return none, err
	}
	source, _ := point.image.TopicByID(f.order.Source)
	for _, gap := range d.gaps {
		r.o.Log.Error().Str("gap", describeGap(source.Name, number, gap)).Msg("a partition is restored with a gap")
	}
	for _, hidden := range d.hidden {
		r.o.Log.Error().Str("hidden", describeHidden(source.Name, number, hidden)).Msg("a gap has aborted a transaction")
	}
	return msg.FoundedLog{Last: last, Gaps: d.gaps, Hidden: d.hidden}, nil
}
