package group

import (
	"cmp"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/statelog"
)

// Options configures the coordinators of a node.
type Options struct {
	Node msg.NodeID
	// Directory finds the replicas of the offsets topic on this node.
	Directory msg.Directory
	// Image returns the cluster's image as this node knows it. It must be safe for concurrent use.
	Image func() *metadata.Image
	// Static holds this node's static broker configs.
	Static map[string]string
	// Random is the source of member ids.
	Random interface{ Read([]byte) (int, error) }
	// Transactions sends a request to the coordinator of its transactional id, on whichever node that is. It must not
	// block. The request is always answered, on any goroutine.
	Transactions func(*msg.AddToTransaction)
	// At locates the actors that know the ends of logs. If it is nil, lags are not measured.
	At msg.Locate
	// Room returns why nothing more can be written to the disk of a partition on this node, or nil if n more bytes can.
	Room func(id msg.TopicPartition, n int) error
	// TrustsClock reports whether offsets and groups may expire. If it is nil, they may.
	TrustsClock func() bool
	// Describable returns a function that reports whether a member may describe a topic, and so whether its pattern may match it.
	// If it is nil, all may. Call AccessChanged when its results change.
	Describable func(principal, groups, host string) func(topic string) bool

	losses  *Losses
	reports *backlogReports
}

// Coordinators runs one coordinator for each replica of the offsets topic on this node.
type Coordinators struct {
	statelog.Coordinators
	Losses  *Losses
	reports *backlogReports
	// followed is the image of the last Follow.
	followed *metadata.Image
}

// NewCoordinators returns the coordinators of a node. Follow starts them.
func NewCoordinators(o Options, system *actors.System, logger zerolog.Logger) *Coordinators {
	o.losses, o.reports = &Losses{}, &backlogReports{all: map[*cores][]Backlog{}}
	return &Coordinators{Coordinators: statelog.Coordinators{Options: o.statelog(), System: system, Logger: logger}, Losses: o.losses,
		reports: o.reports}
}

// Follow starts and stops coordinators, and notifies them of new queues, of which no request may tell them. Options.Image must return
// this image already, or a later one. Calls must not overlap.
func (s *Coordinators) Follow(image *metadata.Image) {
	s.Coordinators.Follow(image)
	if names := findChangedQueues(cmp.Or(s.followed, image), image); len(names) > 0 {
		s.Notify(names)
	}
	s.followed = image
}

// Forget notifies the coordinators of deleted topics. It must be called before this node sees another topic under one
// of their names.
func (s *Coordinators) Forget(deleted []*metadata.Topic) {
	var topics deletedTopics
	for _, t := range deleted {
		topics = append(topics, deletedTopic{t.Name, t.ID})
	}
	if len(topics) > 0 {
		s.Notify(topics)
	}
}

// AccessChanged notifies the coordinators that Options.Describable may have other results. It is safe for concurrent use.
func (s *Coordinators) AccessChanged() { s.Notify(accessChanged{}) }

func (o Options) statelog() statelog.Options {
	return statelog.Options{
		Names: statelog.Names{Topic: msg.OffsetsTopic, Actor: msg.GroupCoordinator, Coordinator: "the group's coordinator",
			States: "groups", Change: "what the group has agreed on"},
		Node: o.Node, Directory: o.Directory, Image: o.Image, Send: o.send, Admit: o.admit,
		Cores: func(partition int32, started time.Time) statelog.Cores {
			return &cores{Options: o, partition: partition, started: started}
		},
	}
}

// admit refuses what clients add to the log while the disk is full.
func (o Options) admit(id msg.TopicPartition, q statelog.Request) error {
	switch q := q.(type) {
	case *msg.CommitOffsets, *msg.JoinGroup, *msg.LoadShares, *msg.SaveShares, *msg.ResetShares:
	case *msg.HeartbeatShare:
		if q.Epoch != 0 {
			return nil
		}
	case *msg.HeartbeatStreams:
		return o.admit(id, &q.HeartbeatConsumer)
	case *msg.HeartbeatConsumer:
		if q.Epoch != 0 {
			return nil // it is not joining, and most heartbeats write nothing
		}
	default:
		return nil
	}
	return o.Room(id, max(q.Bytes(), 1))
}

// send asks transaction coordinators and the leaders of logs what a core wants to know.
func (o Options) send(m msg.Message, results msg.Target) {
	switch q := m.(type) {
	case *msg.AddToTransaction:
		q.Done = func(err error) {
			_ = results.Post(registered{q, err}) // a coordinator that has stopped has refused the commits that wait
		}
		o.Transactions(q)
	case *msg.ReadHorizons:
		o.readHorizons(q, results)
	case *msg.ReadLogs:
		o.readLogs(q, results)
	case *msg.ReadDeletions:
		o.readDeletions(q, results)
	case *msg.ReadTimestamps:
		o.readTimestamps(q, results)
	}
}

// cores makes the cores of one coordinator.
type cores struct {
	Options
	partition int32 // of the offsets topic
	deletions deletions
	// started is the time from which on this coordinator is notified of deleted topics.
	started time.Time
}

// New implements statelog.Cores.
func (s *cores) New(_ int32, now time.Time) statelog.Core {
	s.deletions.begin()
	c := newCore(s.Random)
	c.now, c.lags.enabled, c.patterns.describable = now, s.At != nil, s.Describable
	c.lags.backlogs = backlogs{enabled: true, timestamps: map[msg.LogOffset]*timestamp{}}
	return &logCore{core: c, cores: s}
}

// Notify implements statelog.Cores.
func (s *cores) Notify(m msg.Message, serving statelog.Core) (known bool) {
	c, serves := serving.(*logCore)
	switch m := m.(type) {
	case deletedTopics:
		if s.deletions.add(m); serves {
			c.forgetTopics(s.deletions.last())
		}
	case changedQueues:
		if serves {
			c.followOwnQueues(m)
			for _, name := range m {
				c.resumeQueue(name)
			}
		}
	case accessChanged:
		if serves {
			c.forgetAccess()
		}
	default:
		return false
	}
	return true
}

// logCore is a core with what it needs to know about its node.
type logCore struct {
	*core
	cores *cores
	// lost and expiring are its parts of the node's Losses.
	lost, expiring int64
	// report is what it has published.
	report *[]Backlog
}

// TakeEffects implements statelog.Core.
func (c *logCore) TakeEffects() statelog.Effects {
	c.publishLosses(c.retention.lost, c.retention.expiring+c.unstarted.retention.expiring)
	c.publishBacklogs()
	return c.core.TakeEffects()
}

// Stop implements statelog.Core.
func (c *logCore) Stop(err error) {
	c.retention.expiring, c.unstarted.retention.expiring, c.lags.backlogs = 0, 0, backlogs{}
	c.publishBacklogs()
	c.publishLosses(c.lost, 0)
	c.core.Stop(err)
}

func (c *logCore) publishLosses(lost, expiring int64) {
	if lost != c.lost || expiring != c.expiring {
		c.cores.losses.Lost.Add(lost - c.lost)
		c.cores.losses.Expiring.Add(expiring - c.expiring)
		c.lost, c.expiring = lost, expiring
	}
}

// Tick implements statelog.Core.
func (c *logCore) Tick(now time.Time) {
	c.expirySuspended = c.cores.TrustsClock != nil && !c.cores.TrustsClock()
	c.core.Tick(now)
}

// Observe implements statelog.Core.
func (c *logCore) Observe(image *metadata.Image) {
	c.observe(image, settingsOf(image, c.cores.Node, c.cores.Static))
}

// FinishLoading implements statelog.Core.
func (c *logCore) FinishLoading(now time.Time) {
	c.finishLoading(now)
	c.forgetTopics(c.cores.deletions.all())
	c.forgetMissedDeletions(c.cores.started)
	c.followOwnQueues(c.image.Resources(msg.GroupResource))
}

func (c *logCore) followOwnQueues(names []string) {
	offsets, exists := c.image.Topic(msg.OffsetsTopic)
	for _, name := range names {
		if exists && msg.GroupPartition(name, len(offsets.Partitions)) == c.cores.partition {
			c.followQueue(name)
		}
	}
}
