package delay

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/validate"
)

// The schedulers of a node share its memory equally, and each gets at least a small part.
const (
	// maxScheduled bounds the pending records that are in memory, with 24 bytes each.
	maxScheduled, leastScheduled = 1 << 20, 1 << 10
	// maxCopyBytes bounds the copies that are read ahead. One scheduler has no use for more than enoughCopyBytes.
	maxCopyBytes, leastCopyBytes, enoughCopyBytes = 64 << 20, 64 << 10, 16 << 20
	// maxLargeBytes bounds, for one staging topic, the records in flight that were too large to be read ahead. They are not in the node's
	// budget: a transaction can take long, and its append may need that budget.
	maxLargeBytes = 64 << 20
)

// Options configure Schedulers.
type Options struct {
	Node msg.NodeID
	// Image returns the cluster metadata as this node knows it, and Directory has the node's partitions.
	Image     func() *metadata.Image
	Directory msg.Directory
	// Broker returns nil while the node is starting.
	Broker  func() *broker.Broker
	Configs *validate.Configs
	System  *actors.System
	Log     zerolog.Logger
	// Memory is the node's budget for what batches expand to.
	Memory *budget.Budget
	// TrustsClock reports whether records may be delivered. If it is nil, they may.
	TrustsClock func() bool
}

// Schedulers runs a scheduler for each staging partition that a node leads. It has no actor until the cluster has a staging topic.
type Schedulers struct {
	o Options
	// staging has the names of the staging topics. The map is replaced, never changed. supervisor is set before it has an entry.
	staging    atomic.Pointer[map[msg.TopicID]string]
	supervisor actors.Ref
	// count is the length of running.
	count atomic.Int64
	// large is the budget for maxLargeBytes.
	large *budget.Budget
	// rounds and peerDownAt are for handover.go.
	rounds     rounds
	peerDownAt atomic.Pointer[time.Time]

	mu      sync.Mutex
	running map[msg.TopicPartition]*lead
	totals  map[msg.TopicID]*totals
	started int
}

// lead is what outlasts a restart of a partition's scheduler.
type lead struct {
	id     msg.TopicPartition
	topic  string
	actor  actors.Ref
	totals *totals
	gauges gauges
}

// New returns a node's schedulers.
func New(o Options) *Schedulers {
	all := &Schedulers{o: o, large: budget.New(2 * maxLargeBytes), running: map[msg.TopicPartition]*lead{},
		totals: map[msg.TopicID]*totals{}}
	all.staging.Store(&map[msg.TopicID]string{})
	return all
}

// Follow is called on one goroutine at a time, after an image was published, with the topics that may have been created, reconfigured
// or deleted since the previous one.
func (all *Schedulers) Follow(image *metadata.Image, changed ...[]*metadata.Topic) {
	staging, touched := maps.Clone(*all.staging.Load()), false
	for _, t := range slices.Concat(changed...) {
		_, was := staging[t.ID]
		_, exists := image.TopicByID(t.ID)
		overrides := image.Overrides(msg.TopicResource, t.Name)
		is := exists && configs.DelayTarget(overrides) != "" && overrides[msg.StoredBatchesConfig] != "true"
		if delete(staging, t.ID); is {
			staging[t.ID] = t.Name
		}
		touched = touched || was || is
	}
	if !touched {
		return
	}
	if all.supervisor == (actors.Ref{}) {
		ref, err := all.o.System.Spawn(actors.Spec{Name: "delay-schedulers", New: func() actors.Actor { return supervisor{all} }})
		if err != nil { // the node is stopping
			return
		}
		all.supervisor = ref
	}
	all.staging.Store(&staging)
	_ = all.supervisor.Post(topicsChanged{}) // fails only while the node is stopping
}

// LeadershipChanged is called when a partition of this node has another leader. It does not block.
func (all *Schedulers) LeadershipChanged(id msg.TopicPartition) {
	if _, stages := (*all.staging.Load())[id.Topic]; stages {
		_ = all.supervisor.Post(leaderChanged(id)) // fails only while the node is stopping
	}
}

// share returns a scheduler's part of the node's memory.
func (all *Schedulers) share() (records, copyBytes int) {
	n := max(1, int(all.count.Load()))
	return max(maxScheduled/n, leastScheduled), min(max(maxCopyBytes/n, leastCopyBytes), enoughCopyBytes)
}

type (
	topicsChanged struct{}
	leaderChanged msg.TopicPartition
)

func (topicsChanged) Bytes() int { return 0 }
func (leaderChanged) Bytes() int { return 0 }

// supervisor is the actor that starts and stops schedulers.
type supervisor struct{ *Schedulers }

func (supervisor) Started(*actors.Context) error { return nil }
func (supervisor) Idle(*actors.Context)          {}
func (supervisor) Stopped(*actors.Context)       {}

func (s supervisor) Receive(c *actors.Context, m msg.Message) {
	if s.o.Broker() == nil {
		c.After(pollInterval, m)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	staging := *s.staging.Load()
	if id, one := m.(leaderChanged); one {
		s.update(msg.TopicPartition(id), staging[id.Topic])
		return
	}
	ids := slices.Collect(maps.Keys(s.running))
	for id := range staging {
		if t, exists := s.o.Image().TopicByID(id); exists {
			ids = append(ids, broker.PartitionsOf(t)...)
		}
	}
	slices.SortFunc(ids, msg.TopicPartition.Compare) // for the simulator
	for _, id := range ids {
		s.update(id, staging[id.Topic])
	}
	maps.DeleteFunc(s.totals, func(id msg.TopicID, _ *totals) bool { return staging[id] == "" })
}

// update starts or stops the scheduler of a partition, which may be idle. topic is "" unless it is a staging topic. The caller holds mu.
func (s supervisor) update(id msg.TopicPartition, topic string) {
	p, hosted := s.o.Directory.Partition(id)
	wanted := topic != "" && hosted && p.View().State().Leads(s.o.Node)
	switch l := s.running[id]; {
	case l != nil && !wanted:
		s.o.System.Stop(l.actor, nil)
		delete(s.running, id)
	case l == nil && wanted:
		s.start(id, topic)
	}
	s.count.Store(int64(len(s.running)))
}

func (s supervisor) start(id msg.TopicPartition, topic string) {
	if s.totals[id.Topic] == nil {
		s.totals[id.Topic] = &totals{topic: topic}
	}
	l := &lead{id: id, topic: topic, totals: s.totals[id.Topic]}
	s.started++ // the previous scheduler may still have its name
	var err error
	l.actor, err = s.o.System.Spawn(actors.Spec{
		Name: fmt.Sprintf("delay-scheduler-%s-%d-%d", topic, id.Partition, s.started),
		New:  func() actors.Actor { return newScheduler(s.Schedulers, l) },
	})
	if err == nil { // else the node is stopping
		s.running[id] = l
	}
}
