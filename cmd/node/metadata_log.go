package node

import (
	"context"
	"fmt"
	"math"
	"runtime/debug"
	"slices"
	"strconv"
	"time"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/node/datadir"
	"github.com/troupe/troupe/cmd/node/replicas"
	"github.com/troupe/troupe/coordinator/bootstrap"
	"github.com/troupe/troupe/coordinator/controller"
	"github.com/troupe/troupe/coordinator/group"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/partitions"
	"github.com/troupe/troupe/partitions/replica"
)

// metadataPartition is the partition of the metadata log.
var metadataPartition = msg.TopicPartition{Topic: msg.MetadataTopicID}

// releaseMemory gives memory back after many partitions have become idle.
func (n *Node) releaseMemory() {
	n.actors.system.ReleaseMemory()
	if c := n.gateways.consumers.Load(); c != nil {
		c.ReleaseMemory()
	}
	debug.FreeOSMemory()
}

// startActors starts the actor system, the partition of the metadata log, and the controller that follows it.
func (n *Node) startActors(context.Context) error {
	id := n.member.identity.Load()
	n.actors.system = actors.NewSystem(actors.Options{Node: n.o.ID, Clock: n.o.Clock, Log: n.log, Dispatcher: n.o.Dispatcher,
		AssertionFailed: n.assertionFailed})
	if err := n.openMessenger(); err != nil {
		return err
	}
	n.actors.host = n.newHost()
	n.actors.schedulers = n.newSchedulers()
	n.actors.jobRetention = n.newJobRetention()
	n.actors.replicas = replicas.New(replicas.Options{
		Node: n.configs(), Directory: id.Directory, Host: n.actors.host, Logs: n.deps.logs, Log: n.log,
		Revisit: func(id msg.TopicID) {
			_ = n.actors.system.Lookup(controller.Name).Post(controller.Revisit(id)) // a stopped controller starts no partitions
		},
	})
	n.actors.coordinators = group.NewCoordinators(group.Options{
		Node: n.o.ID, Directory: n.actors.host, Image: n.image.Load, Static: n.o.Static, Random: n.o.Random,
		TrustsClock:  n.expiresOffsets,
		Transactions: n.router().AddToTransaction, At: n.actors.system.At, Room: n.room, Describable: n.describable,
	}, n.actors.system, n.log)
	n.authority.OnChange(n.actors.coordinators.AccessChanged)
	n.actors.transactions = n.newTransactionCoordinators()
	n.observeParts()
	n.startup.reachedStage.Store(int32(actorsStarted))
	n.startMonitor()
	if err := n.actors.host.Start(metadataSpec(id)); err != nil {
		return fmt.Errorf("starting the metadata log: %w", err)
	}
	log, ok := n.actors.host.Partition(metadataPartition)
	if !ok {
		return fmt.Errorf("the metadata log stopped as soon as it was started")
	}
	planner, err := n.startPlanner()
	if err != nil {
		return err
	}
	n.actors.controller, err = n.actors.system.Spawn(controller.Spec(controller.Options{
		Node: msg.Registration{
			ID: n.o.ID, Incarnation: n.member.incarnation, Directory: id.Directory, Rack: n.o.Rack, Listeners: n.endpoints(),
			Peer: n.peerAddress(), Routes: n.deps.routes, MinLevel: metadata.LowestLevel, MaxLevel: metadata.FeatureLevel,
		},
		Founding: controller.Founding{ClusterID: id.Cluster, Secret: id.Secret, Quorum: foundersOf(id), Configs: n.foundingConfigs(),
			Users: n.foundingCredentials, Restoring: n.o.restores()},
		Static: n.o.Static, Memory: n.o.Memory, Log: log, Random: n.o.Random, Applied: n.applyImage, Health: n.monitor, Planner: planner,
		Access: n.o.access(), Addresses: n.presentAddresses,
		Peers: func(node msg.NodeID) msg.Target { return n.actors.system.At(node, msg.ControllerName) },
		Partition: func(node msg.NodeID, id msg.TopicPartition) msg.Target {
			return n.actors.system.At(node, msg.PartitionName(id))
		},
		Leadership: n.actors.host.Leadership, Refused: n.setWaitReason,
		Renewed: func(at time.Time) { n.member.leaseRenewed.Store(&at) }, Confirmed: n.authority.Confirm, Stuck: n.authority.SetStuck,
	}))
	if err != nil {
		return fmt.Errorf("starting the controller: %w", err)
	}
	return nil
}

func (n *Node) newHost() *partitions.Host {
	return partitions.NewHostWithStore(partitions.HostOptions{
		System: n.actors.system, Node: n.o.ID, Log: n.log, Health: n.monitor,
		RetentionInterval: n.durationConfig("log.retention.check.interval.ms"),
		ProducerExpiry:    n.durationConfig("producer.id.expiration.ms"),
		IdleAfter:         n.o.IdleAfter,
		Block:             n.deps.block,
		MaxKeys:           n.maxKeys(),
		Memory:            n.partitionMemory,
		ReleaseMemory:     n.releaseMemory,
		Frames:            n.deps.frames,
		Farthest:          n.farthestRoundTrip,
		Degraded:          n.isDegraded,
		Objects:           n.objects.Bound,
		UploadMemory:      tieringMemory(n.o.Memory),
		FetchRate:         n.objects.Bound.Fetches.Rate,
		CacheMemory:       tieringMemory(n.o.Memory),
		Go:                n.o.Go,
		Transport:         n.deps.transport, Files: n.deps.files, Moved: n.reportMoved, Recovered: n.reportRecovered,
		Quarantined:       n.reportLostReplica,
		Transactions:      func(q *msg.AddToTransaction) { n.router().AddToTransaction(q) },
		LeadershipChanged: n.leadershipChanged, Published: n.deps.shown, RemoteLeadership: n.announcedLeadership,
		TailPosition: n.tailPosition,
	}, n.deps.store)
}

// isDegraded reports whether the files that this node fetches for a partition are a repair, and not for a move between healthy nodes.
func (n *Node) isDegraded(id msg.TopicPartition) bool {
	image := n.image.Load()
	t, known := image.TopicByID(id.Topic)
	if !known || int(id.Partition) >= len(t.Partitions) {
		return id == metadataPartition
	}
	return slices.ContainsFunc(t.Partitions[id.Partition].Replicas, func(r metadata.Replica) bool {
		at, ok := image.Node(r.Node)
		return r.Node == n.o.ID || !ok || at.Fenced || at.Directory != r.Directory
	})
}

// assertionFailed ends the process if the node's replica of the metadata log has halted while it serves clients that authenticate. It
// would never learn that their access was withdrawn. Other nodes keep serving, since a restart may meet the same bug.
func (n *Node) assertionFailed(actor string, failure error) {
	if report := n.deps.assertionFailed; report != nil {
		report(actor, failure)
	}
	if actor == msg.PartitionName(metadataPartition) && n.startup.isUpToDate() && n.authority.Authenticates() {
		n.log.Error().Err(failure).Msg("this node gets no more changes of users and ACLs; the node exits: start it again")
		n.endProcess(fmt.Errorf("the replica of the metadata log has halted: %w", failure))
	}
}

// foundersOf returns the first voters of the metadata log.
func foundersOf(id *bootstrap.Identity) []metadata.Quorum {
	var all []metadata.Quorum
	for _, f := range id.Founders {
		all = append(all, metadata.Quorum{Node: f.Node, Directory: f.Directory, RaftID: f.RaftID, Voter: true})
	}
	return all
}

// metadataSpec returns the spec of this node's replica of the metadata log. Its entries are only deleted by the
// controller, and are always synced to disk.
func metadataSpec(id *bootstrap.Identity) replica.Spec {
	config := configs.Topic(configs.Layers{})
	config.Delete, config.Compact, config.WriteCaching, config.LogAppendTime = true, false, false, false
	config.RetentionTime, config.RetentionBytes = -1, -1
	config.MinInsyncReplicas, config.MaxMessageBytes = 1, math.MaxInt32
	spec := replica.Spec{ID: metadataPartition, Topic: msg.MetadataTopic, Self: id.RaftID, TopicConfig: &config}
	for _, f := range id.Founders {
		spec.Voters = append(spec.Voters, replica.Voter{Node: f.Node, RaftID: f.RaftID})
	}
	return spec
}

// applyImage handles each new image, on the controller's step. New partitions are started before the image is
// published, and deleted partitions are stopped after it.
//
// Until the image has the registration of this start, it is replaying the past. What it contains may have been deleted
// since, so nothing is started from it.
func (n *Node) applyImage(i *metadata.Image, c metadata.Changes) {
	if i.Level() < metadata.ServingLevel {
		n.awaitServingLevel(i)
		return
	}
	n.enablePeerProtocols()
	n.monitorNodes(i)
	n.objects.ApplyConfigs(i)
	if self, registered := i.Node(n.o.ID); registered {
		n.actors.host.SetDraining(self.Draining || self.Leaving)
	}
	if n.startup.isUpToDate() {
		n.followImage(i, c)
	}
	if c.Nodes || c.Quorum {
		n.deps.updatePeers(i)
	}
	if !n.startup.isUpToDate() {
		n.startFromImage(i)
	}
}

// followImage applies the changes of an image to a node that is up to date.
func (n *Node) followImage(i *metadata.Image, c metadata.Changes) {
	n.actors.replicas.ApplyChanges(i, c)
	n.adaptRoutePatience()
	n.applyHostConfigs(i)
	n.actors.coordinators.Forget(c.Deleted)
	n.image.Store(i)
	n.authority.Apply(i)
	n.quotas.Apply(i)
	n.gateways.imageChanged(c)
	n.followCoordinators(i)
	n.startCollector(i)
	n.actors.schedulers.Follow(i, c.Created, c.Reconfigured, c.Deleted, c.Moved)
	n.actors.jobRetention.Follow(i, c.Created, c.Reconfigured, c.Deleted)
	n.actors.replicas.Remove(c.Deleted)
	n.forgetLeaders(c.Deleted)
}

// startFromImage starts all that an image asks for, if it has the registration of this start.
func (n *Node) startFromImage(i *metadata.Image) {
	self, registered := i.Node(n.o.ID)
	if !registered || self.Incarnation != n.member.incarnation {
		return
	}
	if i.ClusterID() != n.member.identity.Load().Cluster {
		n.startup.fail(fmt.Errorf("the metadata in %s is of cluster %s, but %s there names cluster %s; restore the file that belongs to "+
			"the metadata", n.o.Dir, i.ClusterID(), datadir.IdentityFile, n.member.identity.Load().Cluster))
		return
	}
	n.applyHostConfigs(i)
	n.actors.replicas.StartAll(i)
	n.adaptRoutePatience()
	n.image.Store(i)
	n.authority.Apply(i)
	n.authority.Confirm(n.o.Clock.Now())
	n.quotas.Apply(i)
	n.followCoordinators(i)
	n.startCollector(i)
	close(n.startup.upToDate)
	n.objects.Watch()
	n.actors.schedulers.Follow(i, i.Topics())
	n.actors.jobRetention.Follow(i, i.Topics())
}

// followCoordinators starts and stops the coordinators of groups and transactions, as their topics' replicas do.
func (n *Node) followCoordinators(i *metadata.Image) {
	n.actors.coordinators.Follow(i)
	n.actors.transactions.Follow(i)
}

func (n *Node) applyHostConfigs(i *metadata.Image) {
	n.applyTransferRate(i)
	n.applyCleanerConfigs(i)
	n.applyScrubberConfigs(i)
}

// applyTransferRate applies the configured limit to the copying of replicas.
func (n *Node) applyTransferRate(i *metadata.Image) {
	rate := configs.Resolve(msg.BrokerResource, "follower.replication.throttled.rate", n.configs().Broker(i))
	bytes := int64(0) // no limit
	if rate.Value != nil {
		bytes, _ = strconv.ParseInt(*rate.Value, 10, 64) // validated when it was set
	}
	n.actors.host.SetTransferRate(bytes)
}

// leadershipChanged is called for every partition on this node whose leadership has changed, on the partition's step.
func (n *Node) leadershipChanged(id msg.TopicPartition, s *msg.State) {
	n.network.announcer.LeadershipChanged(id, s)
	n.actors.schedulers.LeadershipChanged(id)
	n.gateways.leadershipChanged(n.o.ID, id, s)
}

// announcedLeadership returns what a partition's leader has last announced, without the replicas that were lost since.
func (n *Node) announcedLeadership(id msg.TopicPartition) (msg.Leadership, bool) {
	l, known := n.network.announcer.Table.Get(id)
	return n.image.Load().Current(id, l), known
}

// forgetLeaders removes deleted topics from the table of leaders.
func (n *Node) forgetLeaders(topics []*metadata.Topic) {
	for _, t := range topics {
		n.network.announcer.Table.Forget(t.ID, len(t.Partitions))
	}
}
