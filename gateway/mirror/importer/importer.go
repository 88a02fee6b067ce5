package importer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/time/rate"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/wal/record"
)

// Options say what to copy, and from where to where.
type Options struct {
	// Source connects to the cluster to copy from. Each lane has connections of its own, and calls it on its goroutine.
	Source func(context.Context, ...kgo.Opt) (*kgo.Client, error)
	Target *kgo.Client
	// Timeout is how long to wait for a response.
	Timeout time.Duration
	// Selected reports whether to copy a topic. Internal ones are never copied.
	Selected func(topic string) bool
	// Requested are the names, and the patterns of path.Match, for which the user expects topics. None stands for all topics.
	Requested []string
	// ExcludesGroup reports whether to leave out the offsets of a group. It may be nil.
	ExcludesGroup func(group string) bool
	// ReplicationFactor is that of new topics, -1 for the cluster's default.
	ReplicationFactor int16
	// BytesPerSecond limits the speed, 0 is no limit.
	BytesPerSecond int
	// Offsets, ACLs, Quotas and Users say whether to copy these, too. Only a link can copy users.
	Offsets, ACLs, Quotas, Users bool
	// Say is called with what is worth a line, such as that a topic was created.
	Say func(string)
	// AcceptLoss lets an import begin and finish although records would be lost or misread (losses.go).
	AcceptLoss bool
	// FinalEnds, if it is set, has the offsets at which the selected topics must finish, while another import continues with the others.
	FinalEnds map[string][]int64
	// Link is nil for an import.
	Link *Link
	// Memory is nil for no limit.
	Memory Memory
	// Clock is nil for that of the machine.
	Clock clock.Clock
}

// Memory returns what pays for the batches that one goroutine decodes.
type Memory func(context.Context) record.Memory

func (m Memory) begin(ctx context.Context) record.Memory {
	if m == nil {
		return nil
	}
	return m(ctx)
}

// Importer copies one cluster. Create it with New.
type Importer struct {
	Options
	source, target *kadm.Client
	sourceClient   *kgo.Client
	sourceCluster  string
	identity       identity
	targetCluster  string
	from, to       *cluster
	unsupported    map[kmsg.Key]error // requests that the source lacks
	ledger         *ledger
	sourceLedger   *ledger // that of the source's links, if sourceHasLinks
	moves          *ledger // that of the links here
	movedGroups    atomic.Pointer[Ownership]
	sourceHasLinks atomic.Bool
	verdicts       atomic.Pointer[verdicts]
	listed         atomic.Pointer[time.Time] // when the last refresh began that has created all that was missing here
	limit          *rate.Limiter
	stale          chan struct{} // leaders have changed
	speed          meter

	// lanes are those that were started, by dealLanes. deals counts the reasons for them to look for their partitions. slots is their
	// number for each node of the source, and fetchSize that of their responses.
	lanes            map[laneKey]bool
	dealLanes        func()
	deals            atomic.Int64
	slots, fetchSize atomic.Int32

	pending    atomic.Pointer[snapshot] // offsets that wait for records
	committing kafkaclient.Mutex
	committed  time.Time            // when the offsets were read that were committed last
	renewed    map[string]time.Time // when the offsets of groups were last renewed
	starts     shareStarts

	// groups is what the source has last said of its groups. deniedConfigs has the times for wasDenied.
	groups        atomic.Pointer[groupOffsets]
	deniedConfigs sync.Map

	copyingRules kafkaclient.Mutex
	untrimmedAt  time.Time // when sync has last found no copy that starts later than its original

	mu       sync.Mutex
	topics   map[string]*topic
	serial   int32              // of the next partition
	problems map[string]problem // what goes wrong now, by what it concerns
	said     map[string]bool
	warnings map[string][]string // by subject
}

// topic is a topic that is being copied.
type topic struct {
	name       string
	partitions []*partition
	*shared
}

// shared is what lanes need of a topic.
type shared struct {
	places atomic.Pointer[places]
	over   atomic.Bool // it is not copied any more
}

func targetOf(o *Options) *cluster {
	return &cluster{name: "this cluster", isOwn: true, timeout: o.Timeout, clock: o.Clock}
}

// unconnected returns an Importer that can only use this cluster.
func unconnected(o Options) *Importer {
	o.Clock = cmp.Or(o.Clock, clock.System())
	var saying sync.Mutex
	say := o.Say
	o.Say = func(text string) {
		saying.Lock()
		defer saying.Unlock()
		say(text)
	}
	i := &Importer{Options: o, target: kadm.NewClient(o.Target), stale: make(chan struct{}, 1), topics: map[string]*topic{},
		problems: map[string]problem{}, said: map[string]bool{}, warnings: map[string][]string{}, lanes: map[laneKey]bool{}}
	i.from = &cluster{name: "the source", timeout: o.Timeout, clock: o.Clock}
	i.to = targetOf(&o)
	i.ledger = &ledger{topic: importLedger, cluster: i.to, client: o.Target, replicas: o.ReplicationFactor}
	i.moves = &ledger{topic: linkLedger, cluster: i.to, client: o.Target, replicas: o.ReplicationFactor}
	if o.BytesPerSecond > 0 {
		i.limit = rate.NewLimiter(rate.Limit(o.BytesPerSecond), o.BytesPerSecond)
	}
	if o.Link != nil {
		i.ledger, i.from.ofLink = i.moves, true
	}
	return i
}

// New connects to the source.
func New(ctx context.Context, o Options) (*Importer, error) {
	i := unconnected(o)
	client, err := o.Source(ctx, kgo.WithHooks(&i.identity))
	if err != nil {
		return nil, err
	}
	i.identity.heard.Clear()
	i.sourceClient, i.source = client, kadm.NewClient(client)
	for _, admin := range []*kadm.Client{i.source, i.target} {
		admin.SetTimeoutMillis(int32(o.Timeout.Milliseconds()))
	}
	if o.Link != nil {
		i.sourceLedger = &ledger{topic: linkLedger, cluster: i.from, client: client}
	}
	if err = i.checkClusters(ctx); err == nil {
		err = i.checkVersions(ctx)
	}
	if err != nil {
		i.Close()
		return nil, err
	}
	return i, nil
}

// Close closes the connections to the source.
func (i *Importer) Close() { i.source.Close() }

func (i *Importer) checkClusters(ctx context.Context) error {
	from, err := i.source.BrokerMetadata(ctx)
	if err != nil {
		return fmt.Errorf("listing the source's nodes: %w", err)
	}
	to, err := i.target.BrokerMetadata(ctx)
	if err != nil {
		return fmt.Errorf("listing this cluster's nodes: %w", err)
	}
	if from.Cluster == to.Cluster {
		return fmt.Errorf("the source and the target are the same cluster, %s", from.Cluster)
	}
	if i.Link != nil && i.Link.SourceCluster != "" && from.Cluster != i.Link.SourceCluster {
		return otherCluster(from.Cluster, i.Link.SourceCluster)
	}
	i.sourceCluster, i.targetCluster = from.Cluster, to.Cluster
	return nil
}

// refreshEvery is how often to look for new topics, partitions and leaders.
const refreshEvery = 5 * time.Second

// intervals returns how often to refresh, and to copy offsets, ACLs and quotas. A link runs for ever, so it spends a fixed share of its
// time on that, however many topics there are.
func (i *Importer) intervals() (refresh, sync time.Duration) {
	if i.Link == nil {
		return refreshEvery, syncEvery
	}
	const perTopic, perPartition = 20 * time.Millisecond, 2 * time.Millisecond
	i.mu.Lock()
	defer i.mu.Unlock()
	for _, t := range i.topics {
		refresh += perTopic + time.Duration(len(t.partitions))*perPartition
	}
	refresh = max(refresh, refreshEvery)
	return refresh, refresh / 2
}

// Copy creates the topics, copies their records, and follows the source until the context ends. If finish is set, it ends when the
// source has nothing new for a while, and opens the topics to producers. An error of the first look at the clusters ends an import, too,
// and another cluster at the source's address always ends the call. Other errors are problems that Status lists.
func (i *Importer) Copy(ctx context.Context, finish bool) error {
	auditing, err := i.Source(ctx)
	if err != nil {
		return err
	}
	defer auditing.Close()
	ctx, stop := context.WithCancel(ctx)
	var work sync.WaitGroup
	defer work.Wait()
	defer stop()
	i.dealLanes = func() { i.openLanes(ctx, &work) }
	if i.Link != nil {
		i.problem(topicsProblem, i.refresh(ctx, false))
		work.Go(func() { i.watchGaps(ctx) })
	} else if anything, err := i.begin(ctx, finish); !anything {
		return err
	}
	work.Go(func() { (&auditor{i, auditing}).run(ctx) })
	work.Go(func() { i.warnOfUncarried(ctx) })
	return i.follow(ctx, finish)
}

// begin takes an import's first look at the clusters, and reports whether there is anything to copy.
func (i *Importer) begin(ctx context.Context, finish bool) (anything bool, err error) {
	if err := i.checkRequested(ctx, finish); err != nil {
		return false, err
	}
	if err := i.checkStart(ctx, finish); err != nil {
		return false, err
	}
	if i.ACLs {
		if err := i.CheckACLMode(ctx); err != nil {
			return false, err
		}
	}
	if err := i.refresh(ctx, true); err != nil {
		return false, err
	}
	if len(i.copied()) == 0 {
		i.Say("nothing to copy: the import of all topics is finished")
		return false, nil
	}
	return true, nil
}

const topicsProblem = "the clusters' topics"

// follow does everything but the work on records.
func (i *Importer) follow(ctx context.Context, finish bool) error {
	var synced time.Time
	end := ending{importer: i}
	for refreshed := i.Clock.Now(); ctx.Err() == nil; {
		refreshEvery, syncEvery := i.intervals()
		if i.Clock.Now().Sub(synced) >= syncEvery {
			i.sync(ctx)
			synced = i.Clock.Now()
		}
		if err := i.identity.mismatch.Load(); err != nil {
			return *err
		}
		if !i.coordinates() {
			i.pending.Store(nil)
			i.problem("committing offsets", nil)
		}
		if i.pending.Load() != nil {
			i.problem("committing offsets", i.commitSnapshot(ctx))
		}
		if finish {
			if done, err := end.advance(ctx); done || err != nil {
				return err
			}
		}
		due := make(chan struct{})
		timer := i.Clock.AfterFunc(time.Second, func() { close(due) })
		select {
		case <-ctx.Done():
		case <-i.stale:
			clock.Sleep(ctx, i.Clock, refreshEvery/20-i.Clock.Now().Sub(refreshed))
			refreshed = time.Time{}
		case <-due:
		}
		timer.Stop()
		if i.Clock.Now().Sub(refreshed) >= refreshEvery && ctx.Err() == nil {
			i.problem(topicsProblem, i.refresh(ctx, false))
			refreshed = i.Clock.Now()
		}
	}
	return nil
}

// RefreshSoon has the leaders looked up again.
func (i *Importer) RefreshSoon() {
	select {
	case i.stale <- struct{}{}:
	default:
	}
}

// sayOnce says something unless it was said before.
func (i *Importer) sayOnce(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	i.mu.Lock()
	known := i.said[text]
	i.said[text] = true
	i.mu.Unlock()
	if !known {
		i.Say(text)
	}
}

// copied returns the topics that are being copied, sorted by name.
func (i *Importer) copied() []topic {
	i.mu.Lock()
	defer i.mu.Unlock()
	all := make([]topic, 0, len(i.topics))
	for _, t := range i.topics {
		all = append(all, *t)
	}
	slices.SortFunc(all, func(a, b topic) int { return strings.Compare(a.name, b.name) })
	return all
}
