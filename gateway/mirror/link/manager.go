package link

import (
	"context"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/wal/record"
)

// Options configure a Manager.
type Options struct {
	Node  msg.NodeID
	Admin *admin.Client
	// Connect returns a client of this cluster that may write to linked topics.
	Connect func() (*kgo.Client, error)
	// Dial connects to a node of a source.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	Log  zerolog.Logger
	// Memory is that of importer.Options.
	Memory func(context.Context) record.Memory
	// Schedule, if it is set, runs the responses of Actor. In a simulation, only one goroutine may use actors.
	Schedule func(func())
}

// Manager runs this node's part of all links, and implements linkapi.Manager. It is safe for concurrent use.
type Manager struct {
	o       Options
	clock   clock.Clock
	changed chan struct{}
	// runners is replaced, and never changed.
	runners atomic.Pointer[map[string]*runner]
	// followed are the links as the runners have them: what an earlier version has started has ended.
	followed atomic.Pointer[[]*msg.ClusterLink]
	stop     context.CancelFunc
	work     sync.WaitGroup
}

// Start starts the links that the metadata has. Close ends them.
func Start(o Options) *Manager {
	m := &Manager{o: o, clock: o.Admin.Clock, changed: make(chan struct{}, 1)}
	m.runners.Store(&map[string]*runner{})
	m.followed.Store(new([]*msg.ClusterLink))
	ctx, stop := context.WithCancel(context.Background())
	m.stop = stop
	m.work.Go(func() { m.run(ctx) })
	return m
}

// Close stops copying, and waits for that until ctx ends.
func (m *Manager) Close(ctx context.Context) {
	m.stop()
	ended := make(chan struct{})
	go func() {
		m.work.Wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-ctx.Done():
	}
}

// Changed reports a new image. It does not block.
func (m *Manager) Changed() {
	select {
	case m.changed <- struct{}{}:
	default:
	}
}

// LeadershipChanged reports that this node has begun or ceased to lead a partition. It does not block.
func (m *Manager) LeadershipChanged(id msg.TopicPartition) {
	runners := *m.runners.Load()
	if len(runners) == 0 {
		return
	}
	image := m.image()
	t, known := image.TopicByID(id.Topic) // a new topic's partitions start before the image has it
	for name, r := range runners {
		if i := r.importer.Load(); i != nil && (!known || linkOf(image, t.Name) == name) {
			i.RefreshSoon()
		}
	}
}

func (m *Manager) image() *metadata.Image { return m.o.Admin.Image() }

func linkOf(image *metadata.Image, topic string) string {
	return msg.LinkOf(image.Overrides(msg.TopicResource, topic))
}

// coordinator returns the node that copies all but records.
func (m *Manager) coordinator() msg.NodeID {
	return m.leaderOf(msg.TopicPartition{Topic: msg.MetadataTopicID})
}

func (m *Manager) coordinates() bool { return m.coordinator() == m.o.Node }

func (m *Manager) leaderOf(id msg.TopicPartition) msg.NodeID {
	led, _ := m.o.Admin.Directory.Leadership(id)
	return led.Leader
}

func (m *Manager) run(ctx context.Context) {
	for ctx.Err() == nil {
		m.follow(ctx, m.image().Links())
		select {
		case <-ctx.Done():
		case <-m.changed:
		}
	}
	m.follow(ctx, nil)
}

// follow starts, restarts and stops runners.
func (m *Manager) follow(ctx context.Context, links []*msg.ClusterLink) {
	before, now := *m.runners.Load(), map[string]*runner{}
	for _, link := range links {
		r := before[link.Name]
		if r == nil || r.link.SourceCluster != link.SourceCluster || r.prefix != link.Settings.Prefix {
			r = &runner{manager: m, prefix: link.Settings.Prefix, log: m.o.Log.With().Str("link", link.Name).Logger()}
		}
		if now[link.Name] = r; r.link != link {
			r.restart(ctx, link)
		}
	}
	for name, r := range before {
		if now[name] != r {
			r.halt()
		}
	}
	if !maps.Equal(before, now) {
		m.runners.Store(&now)
	}
	m.followed.Store(&links)
}

// Actor is the actor that reports on this node's part of links to the other nodes.
func (m *Manager) Actor() actors.Spec {
	return actors.Spec{Name: msg.LinksName, New: func() actors.Actor { return reporter{m} }}
}

type reporter struct{ manager *Manager }

func (reporter) Started(*actors.Context) error { return nil }
func (reporter) Idle(*actors.Context)          {}
func (reporter) Stopped(*actors.Context)       {}

// Receive implements actors.Actor.
func (r reporter) Receive(c *actors.Context, m msg.Message) {
	q, ok := m.(*msg.AskLink)
	if !ok {
		c.Log().Error().Type("message", m).Msg("unexpected message to the actor of cluster links")
		return
	}
	go func() {
		err := r.manager.report(q)
		if schedule := r.manager.o.Schedule; schedule != nil {
			schedule(func() { q.Answer(err) })
		} else {
			q.Answer(err)
		}
	}()
}

func (m *Manager) report(q *msg.AskLink) error {
	r := (*m.runners.Load())[q.Name]
	if q.Trial {
		return r.prepareSwitchover()
	}
	if q.Ends != nil {
		return r.copyOffsets(q.Ends)
	}
	if r != nil && !q.Brief {
		q.Report = r.report()
	}
	for _, link := range *m.followed.Load() {
		if link.Name == q.Name {
			q.Report.Version = link.Version
		}
	}
	return nil
}

// reports are what the nodes say of a link. silent has those that have not responded.
type reports struct {
	byNode map[msg.NodeID]msg.LinkReport
	silent map[msg.NodeID]error
}

// gather asks all nodes that are alive.
func (m *Manager) gather(q msg.AskLink) reports {
	all := reports{map[msg.NodeID]msg.LinkReport{}, map[msg.NodeID]error{}}
	var mu sync.Mutex
	var requests sync.WaitGroup
	for _, n := range slices.DeleteFunc(slices.Clone(m.image().Nodes()), func(n *metadata.Node) bool { return n.Fenced }) {
		requests.Go(func() {
			report, err := m.o.Admin.AskLink(n.ID, q)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				all.silent[n.ID] = err
			} else {
				all.byNode[n.ID] = report
			}
		})
	}
	requests.Wait()
	return all
}

// place is a partition, by the name of its topic in the source.
type place struct {
	topic     string
	partition int32
}

// progress returns the most recent that any node knows of each partition.
func (r reports) progress() map[place]msg.CopyProgress {
	all := map[place]msg.CopyProgress{}
	for _, report := range r.byNode {
		for _, c := range report.Partitions {
			at := place{c.Topic, c.Partition}
			if known, ok := all[at]; !ok || known.Stale && !c.Stale || known.Stale == c.Stale && c.Next > known.Next {
				all[at] = c
			}
		}
	}
	return all
}
