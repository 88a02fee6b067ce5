package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/collector"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/mirror/kinds"
	"github.com/troupe/troupe/wal/objects"
)

// ClusterOptions describe the restore of a cluster.
type ClusterOptions struct {
	// From may be zero if another node has it. Store is the whole store.
	From  Source
	Store objects.Store
	// Skip names the topics that are left out.
	Skip []string
	// AllowGaps restores what remains of partitions with lost objects. ReadOnly does not wait for a claim.
	AllowGaps, ReadOnly bool
	// Directory is the id of the node's data directory.
	Directory string
	// CheckAccess returns an error if the node is more open than the one that wrote points.Root.Access.
	CheckAccess func(access string, image *metadata.Image) error
}

// Cluster is a node's part in the restore of its cluster.
type Cluster struct {
	r      *Restorer
	o      ClusterOptions
	shown  progress
	total  atomic.Int64 // topics
	store  *objects.Bound
	point  *Point
	topics []*metadata.Topic
	damage map[string][]Damage // by topic
}

// Cluster returns the restore of a cluster with msg.CollectorState.Restoring.
func (r *Restorer) Cluster(o ClusterOptions) *Cluster { return &Cluster{r: r, o: o} }

// Progress describes how far the restore is, and what it waits for. It may be called during Run.
func (c *Cluster) Progress() string {
	text := "restoring the cluster: checking the restore point"
	if total := c.total.Load(); total > 0 {
		text = fmt.Sprintf("restoring the cluster: %d of %d topics, %d of %d MiB downloaded", c.shown.topics.Load(), total,
			c.shown.downloaded.Load()>>20, c.shown.bytes.Load()>>20)
	}
	if failure := c.shown.waitingFor(); failure != "" {
		text += "; retrying: " + failure
	}
	return text
}

func (c *Cluster) state() msg.CollectorState { return c.r.o.Admin.Image().Collector() }

// Run returns when the cluster is restored, by this node or another one.
func (c *Cluster) Run(ctx context.Context) error {
	for _, step := range []func(context.Context) error{c.bind, c.awaitClaim, c.awaitNodes, c.writeRecords, c.restoreTopics, c.complete} {
		err := c.r.retry(ctx, &c.shown, func() error {
			if !c.state().Restoring {
				return nil
			}
			return step(ctx)
		})
		if id := c.state().RestoredFrom; err != nil && id != "" {
			return fmt.Errorf("restoring the cluster from point %s (for another one, empty all data directories): %w", id, err)
		} else if err != nil {
			return fmt.Errorf("restoring the cluster: %w", err)
		}
	}
	return nil
}

// bind reads and checks the point, and has the cluster take it. Until then, a mistake is corrected by a restart with other flags.
func (c *Cluster) bind(ctx context.Context) error {
	image, from := c.r.o.Admin.Image(), c.o.From
	bound := image.Collector().RestoredFrom
	if bound != "" {
		from = Source{image.StorageID(), At(bound)}
	} else if from.Storage == "" {
		return errors.New("this node has no --restore-from, and no other one has chosen a point")
	}
	if c.point == nil || bound != "" && c.point.ID != bound {
		point, err := c.read(ctx, from)
		if err == nil {
			err = c.check(ctx, point)
		}
		if err != nil {
			return err
		}
		c.point = point
	}
	if bound != "" {
		return nil
	}
	return cmp.Or(c.send(ctx, msg.RestoreCluster{Access: c.point.root.Access}), errPending)
}

func (c *Cluster) read(ctx context.Context, from Source) (_ *Point, err error) {
	if c.store, err = from.Open(ctx, c.o.Store); err != nil {
		return nil, err
	}
	// The collector starts as soon as the cluster is bound, and would pause for seconds if the node had yet to find the marker.
	if err := c.r.o.Store.Verify(ctx, from.Storage); err != nil {
		return nil, err
	}
	among := choice{flag: "--restore-from " + from.Storage + "@"}
	declared, err := among.list(ctx, c.store, from.At)
	if err != nil {
		return nil, err
	}
	newest := declared[len(declared)-1]
	if !c.o.From.At.selects(newest.ID, newest.Time) {
		return nil, msg.Errorf(kerr.InvalidConfig, "--restore-from asks for %s, but the restore has begun already", c.o.From.At)
	}
	return among.choose(ctx, c.store, declared)
}

func (c *Cluster) check(ctx context.Context, p *Point) error {
	if err := c.o.CheckAccess(p.root.Access, p.image); err != nil {
		return msg.Errorf(kerr.InvalidConfig, "%v", err)
	}
	for _, name := range c.o.Skip {
		if _, exists := p.image.Topic(name); !exists {
			return msg.Errorf(kerr.InvalidConfig, "--restore-skip names topic %q, which point %s does not have", name, p.ID)
		}
	}
	c.topics = slices.DeleteFunc(p.Topics(), func(t *metadata.Topic) bool { return slices.Contains(c.o.Skip, t.Name) })
	damage, err := p.checkListed(ctx, c.store, c.topics...)
	if err != nil {
		return err
	}
	var lost []string
	c.damage = map[string][]Damage{}
	for _, d := range damage {
		c.damage[d.Topic] = append(c.damage[d.Topic], d)
		if !c.o.AllowGaps {
			lost = append(lost, d.Topic)
		}
		c.r.o.Log.Error().Stringer("cause", d).Msg("the restore point has lost records, which can't be read after a restore")
	}
	if lost != nil {
		return msg.Errorf(kerr.InvalidRecord, "point %s has missing or corrupt objects: choose one that passes `troupe storage points "+
			"--verify`; %s; to leave topics out, with %s", p.ID, c.gapsRemedy(), c.skipFlag(slices.Compact(lost)...))
	}
	return nil
}

func (c *Cluster) send(ctx context.Context, q msg.RestoreCluster) error {
	q.Storage, q.Point, q.Directory = c.point.image.StorageID(), c.point.ID, c.o.Directory
	_, err := decide(ctx, c.r.o.Admin, func() *msg.RestoreCluster { return new(q) })
	return err
}

// awaitClaim succeeds once a living original will delete nothing of the point: it looks for claims after the point has expired.
func (c *Cluster) awaitClaim(ctx context.Context) error {
	claims, err := collector.ListClaims(ctx, c.store)
	if err != nil {
		return err
	}
	if !claims.HasOwn(c.state()) && !c.o.ReadOnly {
		return errors.New("the cluster's claim is not in the store yet, which needs the permission to write; if the store is " +
			"read-only, start all nodes with --restore-read-only")
	}
	_, err = At(c.point.ID).List(ctx, c.store)
	return err
}

// awaitNodes keeps the first node that is up from getting all partitions.
func (c *Cluster) awaitNodes(context.Context) error {
	image := c.r.o.Admin.Image()
	for _, member := range image.Quorum() {
		if _, registered := image.Node(member.Node); !registered {
			return fmt.Errorf("node %d has not registered yet", member.Node)
		}
	}
	return nil
}

// recordsPerRequest keeps a request below the controller's limits.
const recordsPerRequest = 200

func (c *Cluster) writeRecords(ctx context.Context) error {
	records, err := c.records(ctx)
	if err != nil {
		return err
	}
	for some := range slices.Chunk(records, recordsPerRequest) {
		var q msg.RestoreCluster
		for _, r := range some {
			encoded := metadata.Encode(r)
			q.Records = append(q.Records, [2]string{string(encoded.Key), string(encoded.Value)})
		}
		if err := c.send(ctx, q); err != nil {
			return err
		}
	}
	return nil
}

func (c *Cluster) restoreTopics(ctx context.Context) error {
	var all, first, last []*topicRestore
	remedy := c.gapsRemedy()
	for _, source := range c.topics {
		t := &topicRestore{Restorer: c.r, point: c.point, source: source, id: source.ID, name: source.Name, ofCluster: true,
			configs: c.point.configsOf(source, kinds.Restore), allowGaps: c.o.AllowGaps, shown: &c.shown,
			skipFlag: c.skipFlag(source.Name), gapsRemedy: remedy}
		t.planSalvage(c.damage[source.Name])
		if c.point.excludes(source) {
			t.id[len(t.id)-1]++ // its offsets begin at 0, so what groups have stored for the old id must not apply
			c.r.o.Log.Warn().Str("topic", t.name).Msg("the topic was excluded from restore points, and begins empty")
		}
		c.shown.bytes.Add(t.bytes())
		all = append(all, t)
	}
	if slices.ContainsFunc(all, (*topicRestore).refersToStore) {
		c.r.o.Log.Warn().Msg(unreadObjects)
	}
	placeTogether(all...)
	for _, t := range all {
		if t.source.Internal {
			last = append(last, t)
		} else {
			first = append(first, t)
		}
	}
	c.total.Store(int64(len(c.topics)))
	for _, some := range [][]*topicRestore{first, last} {
		err := inParallel(ctx, len(some), func(ctx context.Context, i int) error {
			defer some[i].reportUnsalvaged()
			return some[i].run(ctx)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// complete is repeated until the image shows its effect.
func (c *Cluster) complete(ctx context.Context) error {
	return cmp.Or(c.send(ctx, msg.RestoreCluster{Complete: true}), errPending)
}
