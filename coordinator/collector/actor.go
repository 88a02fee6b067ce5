package collector

import (
	"context"
	"encoding/hex"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/wal/objects"
)

// Options are what a node gives its collector.
type Options struct {
	Node      configs.Node
	Image     func() *metadata.Image
	Directory msg.Directory
	At        msg.Locate
	// Alter sends a request to the controller, and calls done when it has failed, or when Image shows the change.
	Alter func(q msg.AlterCollector, done func(error))
	// Store is called in jobs that Go starts, until Context ends.
	Store   objects.Store
	Go      func(job func())
	Context context.Context
	Random  io.Reader
	// Puts returns the number of this node's writes to the store.
	Puts func() int64
	// TrustsClock reports whether restore points may expire.
	TrustsClock func() bool
	// Access is points.Root.Access.
	Access string
	// Publish gets the metrics whenever they may have changed.
	Publish func(Stats)
	// Marked, if it is set, gets the result of each round.
	Marked func(isGarbage func(key string) bool)
}

// Spec returns a node's collector. Start it once the cluster has a storage id.
func Spec(o Options) actors.Spec {
	return actors.Spec{Name: msg.CollectorName, New: func() actors.Actor { return &actor{Options: o} }}
}

type actor struct {
	Options
	core core
	// running is the step that is being carried out, or nil.
	running *running
	// suspended, failure and pointFailures are what was last logged.
	suspended, failure string
	pointFailures      int64
	// pinned is nil unless a restore point is being taken. process is msg.PointOrigin.Process, from the first one on.
	pinned  *pinned
	process string
}

type tick struct{}

func (tick) Bytes() int { return 0 }

func (a *actor) Started(c *actors.Context) error {
	a.core.newToken = func() string {
		var token [8]byte
		if _, err := io.ReadFull(a.Random, token[:]); err != nil {
			c.Fail(err)
		}
		return hex.EncodeToString(token[:])
	}
	c.After(0, tick{})
	return nil
}

func (*actor) Idle(*actors.Context)      {}
func (a *actor) Stopped(*actors.Context) { a.unpinAll() }

// Receive implements actors.Actor.
func (a *actor) Receive(c *actors.Context, m msg.Message) {
	switch m := m.(type) {
	case *msg.ReportObjects:
		a.report(m, c.Now())
	case *msg.TakePoint:
		m.Answer(a.takePoint(m, c.Now()))
	case *msg.PinPartitions:
		a.pinAll(c, m)
	case *msg.UploadPoint:
		a.uploadAll(c, m)
	case continuation:
		m()
	case tick:
		a.tickPinned(c.Now())
		a.core.schedule.PointSchedule = a.Node.PointSchedule(a.Image())
		a.core.grace = configs.GarbageGraceOf(a.Node.Broker(a.Image()))
		c.After(min(a.core.retryPause(), time.Second), tick{})
		a.advance(c)
	case *running:
		if m == a.running { // and not one of an earlier incarnation
			a.finish(c)
			a.advance(c)
		}
	default:
		c.Log().Error().Type("message", m).Msg("unexpected message to the garbage collector")
	}
}

// led returns the state of a partition if this node holds its lease, or nil.
func (a *actor) led(id msg.TopicPartition, now time.Time) *msg.State {
	if p, hosted := a.Directory.Partition(id); hosted {
		if s := p.View().State(); s.ServesAsLeader(a.Node.ID, now) {
			return s
		}
	}
	return nil
}

// report reads published views, so idle partitions stay closed.
func (a *actor) report(q *msg.ReportObjects, now time.Time) {
	for _, id := range q.Partitions {
		s := a.led(id, now)
		if s == nil {
			continue
		}
		r := msg.ObjectReport{ID: id, Epoch: s.Epoch, End: new(s.HighWatermark)}
		if t := s.Tier; t != nil {
			r.Manifest, r.ManifestSize, r.Upload = t.Remote.Manifest, t.Remote.ManifestSize, t.Upload
			r.Epochs = t.Remote.Epochs[max(0, len(t.Remote.Epochs)-reportedEpochs):]
		}
		q.Reports = append(q.Reports, r)
	}
	q.Answer(nil)
}

func (a *actor) takePoint(q *msg.TakePoint, now time.Time) error {
	if a.led(msg.TopicPartition{Topic: msg.MetadataTopicID}, now) == nil {
		return msg.Errorf(kerr.NotController, "taking a restore point: node %d is not the controller; try again", a.Node.ID)
	}
	return a.core.request(q, now, a.Image())
}

func (a *actor) advance(c *actors.Context) {
	switch {
	case a.running != nil:
	case a.led(msg.TopicPartition{Topic: msg.MetadataTopicID}, c.Now()) == nil:
		a.core.standBy()
	default:
		if len(a.Image().Nodes()) == 1 { // the nodes of a larger cluster notice each other's older disks
			a.core.puts = a.Puts()
		}
		if s := a.core.next(c.Now(), a.Image()); s != nil {
			r, self := &running{step: s}, c.Self()
			r.done = func(error) { _ = self.Post(r) } // a stopped actor needs no result
			a.running = r
			a.perform(r)
		}
	}
	a.Publish(a.core.statsAt(c.Now()))
	reason := a.Image().Collector().Suspended
	if reason != "" && reason != a.suspended {
		c.Log().Error().Str("reason", reason).Msg("the deletion of objects is suspended; resolve the cause, then run `troupe storage adopt`")
	}
	a.suspended = reason
	if a.pointFailures != a.core.stats.PointFailures {
		a.pointFailures = a.core.stats.PointFailures
		c.Log().Warn().Str("reason", a.core.schedule.failure).Msg("can't take a restore point")
	}
}

func (a *actor) finish(c *actors.Context) {
	before, newest, losses := a.core.garbage, a.core.state.Point, a.core.stats.PointLosses
	a.core.schedule.trustsClock = a.TrustsClock()
	err := a.core.finish(a.running.step, a.running.err, c.Now())
	_, inherited := a.running.step.effect.(readResult)
	a.running = nil
	if err != nil && err.Error() != a.failure {
		a.failure = err.Error()
		c.Log().Warn().Err(err).Msg("can't collect the object store's garbage; trying again")
	}
	if found := a.core.stats.PointLosses - losses; found > 0 {
		c.Log().Error().Int64("partitions", found).Msg("restore points have lost objects; see " + corruptPointsHelp)
	}
	if p := a.core.state.Point; p != newest {
		c.Log().Info().Str("point", p.ID).Int("partitions", p.Partitions).Dur("pause_ms", p.Pause).Msg("took a restore point")
	}
	if garbage := a.core.garbage; garbage != before && !inherited {
		a.failure = ""
		c.Log().Info().Int("objects", len(garbage.objects)).Int("due", len(a.core.doomed)).Msg("marked the object store's garbage")
		if a.Marked != nil {
			a.Marked(garbage.has)
		}
	}
}
