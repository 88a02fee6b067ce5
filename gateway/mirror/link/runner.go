package link

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/importer"
)

// runner is this node's part of one link. It outlasts the link's versions, so that the lag is still known after a change.
type runner struct {
	manager *Manager
	log     zerolog.Logger
	prefix  string
	// link, cancel and work belong to the manager's goroutine.
	link   *msg.ClusterLink
	cancel context.CancelFunc
	work   sync.WaitGroup

	importer atomic.Pointer[importer.Importer] // nil while none runs
	// schemaWarnings is nil unless the clusters have separate registries.
	schemaWarnings atomic.Pointer[[]string]

	mu sync.Mutex
	// last is the report of the last importer, from the time lastAt.
	last   msg.LinkReport
	lastAt time.Time
	// problems are those beside the importer's, by what they concern.
	problems map[string]string
	returned map[string]returnedTopic
	// unknownSince has the topics of which the lag of a partition led here is unknown, for metrics.
	unknownSince map[string]time.Time
}

// retryPause is the time between two attempts to reach the source.
const retryPause = time.Second

func (r *runner) restart(ctx context.Context, link *msg.ClusterLink) {
	r.halt()
	r.link = link
	r.mu.Lock()
	r.problems = map[string]string{}
	maps.DeleteFunc(r.returned, func(name string, _ returnedTopic) bool {
		return link.Topics[r.prefix+name].State != msg.TopicFailedOver
	})
	r.mu.Unlock()
	ctx, r.cancel = context.WithCancel(ctx)
	r.work.Go(func() { r.rewindAll(ctx, link) })
	r.work.Go(func() { r.watchCertificate(ctx, link) })
	r.work.Go(func() { r.renewOffsets(ctx, link) })
	r.work.Go(func() { r.setGroupsBack(ctx, link) })
	if link.Paused && !link.FailedOver {
		return
	}
	r.work.Go(func() { r.watchSource(ctx, link) })
	if link.FailedOver {
		return
	}
	r.work.Go(func() { r.watchSchemas(ctx, link) })
	r.work.Go(func() {
		for ok := true; ok; ok = clock.Sleep(ctx, r.manager.clock, retryPause) {
			if err := r.copy(ctx, link); ctx.Err() == nil {
				r.setProblem("source", err)
			}
		}
	})
}

func (r *runner) halt() {
	if r.cancel != nil {
		r.cancel()
		r.work.Wait()
	}
}

// copy runs an importer until ctx ends, unless none can be started.
func (r *runner) copy(ctx context.Context, link *msg.ClusterLink) error {
	i, closeAll, err := r.manager.newImporter(ctx, link, r.log)
	if err != nil {
		return err
	}
	defer closeAll()
	r.setProblem("source", nil)
	r.importer.Store(i)
	err = i.Copy(ctx, false)
	last := r.report()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last, r.lastAt = last, r.manager.clock.Now()
	r.importer.Store(nil)
	return err
}

// newImporter connects to both clusters. closeAll closes the connections.
func (m *Manager) newImporter(ctx context.Context, link *msg.ClusterLink, log zerolog.Logger) (_ *importer.Importer, closeAll func(),
	err error) {
	o, err := m.importerOptions(link, log)
	if err != nil {
		return nil, nil, err
	}
	i, err := importer.New(ctx, o)
	if err != nil {
		o.Target.Close()
		return nil, nil, err
	}
	return i, func() { i.Close(); o.Target.Close() }, nil
}

// withStandby connects to this cluster for the time of use.
func (m *Manager) withStandby(link *msg.ClusterLink, use func(*importer.Standby) error) error {
	o, err := m.importerOptions(link, zerolog.Nop())
	if err != nil {
		return err
	}
	defer o.Target.Close()
	return use(importer.NewStandby(o))
}

// importerOptions connects to this cluster. The caller closes Target.
func (m *Manager) importerOptions(link *msg.ClusterLink, log zerolog.Logger) (_ importer.Options, err error) {
	s := link.Settings
	o := filterOf(&s).Options()
	selects := o.Selected
	o.Selected = func(topic string) bool {
		return selects(topic) && stateOf(m.image(), link, s.Prefix+topic) == "" && !m.movesBack(s.Prefix+topic)
	}
	o.Source, o.Timeout, o.BytesPerSecond = m.connector(link), requestTimeout, int(s.BytesPerSecond)
	o.ReplicationFactor, o.Memory = replicationFactor(&s), m.o.Memory
	if s.Prefix != "" { // they are about other names
		o.ACLs, o.Quotas, o.Users = false, false, false
	}
	for _, t := range link.Topics { // the output of a job may be in a topic that is not copied yet
		o.Offsets = o.Offsets && t.State != msg.TopicRewinding
	}
	o.Say = func(text string) { log.Info().Msg(text) }
	o.Link = &importer.Link{Name: link.Name, Prefix: s.Prefix, SourceCluster: link.SourceCluster, Node: int32(m.o.Node),
		Coordinates: m.coordinates, Encrypted: link.Credentials.TLS, Users: userStore{m},
		Filter: filterOf(&s), Rewound: map[string][]int64{},
		OffsetsRetention: func() time.Duration { return m.o.Admin.Configs.OffsetsRetention(m.image()) },
		Progress: func() []msg.CopyProgress {
			return slices.Collect(maps.Values(m.gather(msg.AskLink{Name: link.Name}).progress()))
		},
		Opened: func() []string {
			image := m.image()
			return slices.DeleteFunc(namesOf(image.Topics()), func(name string) bool {
				return !importer.IsOpened(image.Overrides(msg.TopicResource, name), link.SourceCluster)
			})
		},
		Copies: func() (names []string) {
			for _, t := range copiesOf(m.image(), link) {
				names = append(names, strings.TrimPrefix(t.Name, s.Prefix))
			}
			return names
		}}
	for _, f := range link.Forks {
		o.Link.Rewound[strings.TrimPrefix(f.Topic, s.Prefix)] = f.From
	}
	o.Clock = m.clock
	o.Target, err = m.o.Connect()
	return o, err
}

func filterOf(s *msg.LinkSettings) importer.Filter {
	return importer.Filter{Topics: s.Topics, Excluded: s.Excluded, ExcludedGroups: s.ExcludedGroups, Skip: s.Skip}
}

func replicationFactor(s *msg.LinkSettings) int16 {
	if s.ReplicationFactor == 0 {
		return -1
	}
	return s.ReplicationFactor
}

// setProblem remembers what goes wrong with something, or that it works again.
func (r *runner) setProblem(with string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil {
		delete(r.problems, with)
		return
	}
	if _, known := r.problems[with]; !known {
		r.log.Warn().Err(err).Msg("a cluster link can't advance, and keeps trying: see `troupe link status`")
	}
	r.problems[with] = err.Error()
}

// report returns what the present importer knows, and of other partitions what the last one knew.
func (r *runner) report() msg.LinkReport {
	var report msg.LinkReport
	i := r.importer.Load()
	if i != nil {
		report = i.Report()
	}
	report.Coordinates = r.manager.coordinates()
	if warnings := r.schemaWarnings.Load(); warnings != nil {
		report.Warnings = append(report.Warnings, *warnings...)
	}
	known := map[place]bool{}
	for _, c := range report.Partitions {
		known[place{c.Topic, c.Partition}] = true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.last.Partitions {
		if c.Stale = true; c.Behind >= 0 {
			c.Behind += r.manager.clock.Now().Sub(r.lastAt)
		}
		if _, exists := r.manager.image().Topic(r.prefix + c.Topic); exists && !known[place{c.Topic, c.Partition}] {
			report.Partitions = append(report.Partitions, c)
		}
	}
	if report.TopicsAge == nil && r.last.TopicsAge != nil {
		report.TopicsAge = new(*r.last.TopicsAge + r.manager.clock.Now().Sub(r.lastAt))
	}
	if report.Failures == nil && report.Coordinates {
		report.Failures, report.Skipped = r.last.Failures, r.last.Skipped
	}
	report.Problems = slices.AppendSeq(report.Problems, maps.Values(r.problems))
	report.Returned = map[string]msg.ReturnedTopic{}
	for topic, t := range r.returned {
		if t.reachable && report.Coordinates {
			report.Returned[topic] = t.ReturnedTopic
		}
	}
	return report
}

// finalOffsetsTimeout is less than the timeout of requests between nodes.
const finalOffsetsTimeout = 8 * time.Second

// copyOffsets copies all kinds of state beside records for the last time. The runner may be nil.
func (r *runner) copyOffsets(ends map[string][]int64) error {
	if r == nil {
		return errNotRunning
	}
	i := r.importer.Load()
	if i == nil {
		return errNotRunning
	}
	ctx, cancel := context.WithTimeout(context.Background(), finalOffsetsTimeout)
	defer cancel()
	return i.Settle(ctx, ends)
}

// prepareSwitchover checks the link's permissions, and leaves other obstacles to the switchover itself. It also starts a refresh, or the
// producers would stay paused until the next one finds the source's new partitions. The runner may be nil.
func (r *runner) prepareSwitchover() error {
	if r == nil {
		return nil
	}
	i := r.importer.Load()
	if i == nil {
		return nil
	}
	i.RefreshSoon()
	ctx, cancel := context.WithTimeout(context.Background(), finalOffsetsTimeout)
	defer cancel()
	if err := i.CheckPermissions(ctx); err != nil {
		return rejected("the switchover would lose what the link can't copy; grant that, or leave it out with `troupe link create "+
			"--replace --skip`:\n%v", err)
	}
	return nil
}

var errNotRunning = errors.New("the link is not connected to its source")
