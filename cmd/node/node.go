package node

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/network/descriptors"
	"github.com/troupe/troupe/actors/nodehealth"
	"github.com/troupe/troupe/cmd/node/certs"
	"github.com/troupe/troupe/cmd/node/health"
	"github.com/troupe/troupe/cmd/node/metrics"
	"github.com/troupe/troupe/cmd/node/objectstore"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/activity"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/http/registry"
	"github.com/troupe/troupe/gateway/quota"
	"github.com/troupe/troupe/gateway/schema/storage"
	"github.com/troupe/troupe/partitions/directories"
	"github.com/troupe/troupe/wal"
)

// Node is a running node. It is safe for concurrent use.
type Node struct {
	o       Options
	log     zerolog.Logger
	limited *loglimit.Limiter
	meter   *metrics.Meter
	health  *health.Checker // from the stage actorsStarted
	// image is the current metadata image, never nil.
	image atomic.Pointer[metadata.Image]
	store *wal.Store // of the first data directory
	// directories holds all data directories.
	directories  *directories.Set
	deps         dependencies
	authority    *auth.Authority
	audit        *audit.Log
	quotas       *quota.Quotas
	activity     *activity.Monitor
	expansion    *budget.Budget // memory for what requests expand to, in all protocols
	descriptors  *descriptors.Budget
	schemas      *registry.Store
	monitor      *nodehealth.Monitor
	certificates *certs.Set
	objects      *objectstore.Access

	listeners listeners
	member    membership
	network   network
	actors    localActors
	watchers  health.Watchers
	gateways  gateways
	startup   startup
	lifetime  lifetime
}

// Start starts a node and returns when it serves: its image is up to date, its listeners are open, and its partitions
// have leaders, except for those that have none after LeaderTimeout. If it fails or ctx ends, everything is stopped again.
func Start(ctx context.Context, o Options) (*Node, error) {
	if err := cmp.Or(o.Check(), clock.CheckShift()); err != nil {
		return nil, err
	}
	o = o.withDefaults()
	begun := o.Clock.Now()
	n, err := newNode(o)
	if err != nil {
		return nil, err
	}
	if err := n.start(ctx); err != nil {
		stop, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		return nil, errors.Join(err, n.Stop(stop))
	}
	took := o.Clock.Now().Sub(begun)
	n.meter.Started(took)
	n.log.Info().Str("cluster", n.member.identity.Load().Cluster).Dur("took_ms", took).
		Int("partitions", len(n.actors.host.All())).Msg("serving")
	n.warnOfOpenListeners()
	n.warnOfLockOut()
	return n, nil
}

// newNode returns a node that is not started.
func newNode(o Options) (*Node, error) {
	n := &Node{
		o: o, log: o.Log.With().Int32("node", o.ID).Logger(),
		startup: newStartup(), lifetime: newLifetime(), quotas: quota.New(o.Clock, o.Static),
		expansion: budget.NewMemory(expansionFor(o.Memory)), descriptors: descriptors.New(wal.SpareDescriptors()),
	}
	n.limited = loglimit.New(n.log, o.Clock)
	n.audit = audit.New(n.log, o.Clock)
	if o.LogQueue != nil {
		n.audit.UseQueue(o.LogQueue, o.AuditOutput)
	}
	n.image.Store(metadata.Empty())
	n.newMonitor()
	n.objects = n.newObjectStore()
	n.activity = n.newActivity()
	n.schemas = registry.NewStore(&storage.Log{
		Broker: n.gateways.broker.Load, Image: n.image.Load, Clock: n.o.Clock, Node: configs.Node{ID: o.ID, Static: n.static()},
	}, n.log)
	var err error
	n.authority, err = n.newAuthority()
	n.certificates = certs.NewSet(certs.Options{
		Shared: o.TLS, Static: o.Static, Opened: n.authority.WatchCAs, Clock: n.o.Clock, Log: n.log,
	})
	n.meter = n.newMeter()
	return n, err
}

func (n *Node) start(ctx context.Context) error {
	for _, step := range []func(context.Context) error{
		n.guardReloads,
		n.bindListeners, n.serveHTTP, n.watchProviders,
		n.openDirectory, n.readAddressChoices, n.watchTLSHosts, n.readUsers, n.openLinks, n.joinCluster, n.openBus, n.setDependencies,
		n.startActors, n.enableLinks, n.awaitImage, n.saveAddressChoices, n.checkMode, n.awaitClock,
		n.startRestorer, n.awaitRestore, n.objects.Await, n.addFirstUsers,
		n.applyDeclaredUsers, n.serveKafka, n.startClusterLinks, n.awaitRoutes, n.servePublishers, n.serveConsumers, n.serveLogins,
		n.announceListeners, n.startDiskBalancer, n.watchSeeds, n.awaitLeaders, n.watchForeignCalls,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// ClusterID returns the id of the cluster that the node belongs to.
func (n *Node) ClusterID() string { return n.member.identity.Load().Cluster }

// Image returns the node's current metadata image, never nil.
func (n *Node) Image() *metadata.Image { return n.image.Load() }
