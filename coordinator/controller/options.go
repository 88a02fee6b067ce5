package controller

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// Founding is the data that a cluster is founded with. It is the same on every founder.
type Founding struct {
	ClusterID string
	// Secret authenticates the nodes to each other on the bus.
	Secret string
	// Quorum is the initial membership of the metadata log's group. All of them are voters.
	Quorum []metadata.Quorum
	// Configs are the first broker configs of all nodes.
	Configs map[string]string
	// Users returns the credentials of the first users; nil if there are none. It is called once, as that takes a while.
	Users func() []msg.ScramCredential
	// Restoring is set if the cluster gets its users, like all else, from a restore point.
	Restoring bool
}

// Revisit makes the controller report a topic to the node once more, as moved, because the node could not act on the
// first report.
type Revisit msg.TopicID

// Bytes implements msg.Message.
func (Revisit) Bytes() int { return 0 }

// Options configures a node's controller actor.
type Options struct {
	// Node is this node's registration. It is sent to the leading controller until the image has it.
	Node msg.Registration
	// Founding is used to found the cluster when the metadata log is empty and this node leads it. A node that has
	// joined an existing cluster sets only ClusterID.
	Founding Founding
	// Static holds this node's static broker configs. They supply num.partitions and other defaults.
	Static map[string]string
	// Access says how this node's clients authenticate.
	Access Access
	// Addresses returns where the cluster is now known to be: the addresses that this node advertises, without the hosts and ports that
	// nobody has chosen, and the peer addresses of the nodes that have linked to it since its start. It may be nil.
	Addresses func() []msg.Endpoint
	// Memory is that of this node in bytes, or 0 if it is unknown.
	Memory int64
	// Log is the partition __cluster_metadata-0 on this node. It must accept batches of 8 MiB.
	Log msg.Partition
	// Random is the source of topic ids and of placements.
	Random interface{ Read([]byte) (int, error) }
	// Applied is called with each new image, in the controller's actor, before requests that wait for the image are
	// answered. It may start and stop partitions. After a start, the first image includes the whole log. If Applied
	// panics, it is called again, with the changes since the last image for which it returned.
	Applied func(*metadata.Image, metadata.Changes)

	// Planner is the actor of PlannerSpec. If it is nil, only operators move replicas.
	Planner msg.Target
	// Peers returns the address of another node's controller. It is nil if there are no other nodes.
	Peers func(node msg.NodeID) msg.Target
	// Partition returns the address of a partition on a node, for leadership transfers. If it is nil, none are
	// requested.
	Partition func(node msg.NodeID, tp msg.TopicPartition) msg.Target
	// Leadership returns the last known leader of a partition (see msg.Directory). It is nil if leadership isn't
	// tracked.
	Leadership func(tp msg.TopicPartition) (msg.Leadership, bool)
	// Refused, if set, is called in the controller's actor with the reason why the cluster refuses this node. The node
	// keeps trying, since an operator may remove the cause.
	Refused func(err error)
	// Renewed, if set, is called in the controller's actor when another node's controller has renewed this node's
	// lease.
	Renewed func(at time.Time)
	// Confirmed, if set, is called in the controller's actor about once per heartbeat, with a time before which nothing was
	// committed that Applied has not got.
	Confirmed func(at time.Time)
	// Stuck, if set, is told at each heartbeat whether a slow disk has kept committed metadata from Applied for as long as a lease lasts.
	Stuck func(bool)
	// Health is that of the nodes. If it is nil, none is sick.
	Health Health

	Settings
}

// Settings holds the controller's intervals and limits. Zero values select the defaults.
type Settings struct {
	// HeartbeatInterval is the interval at which a node renews its lease (default 1 s), SessionTimeout the duration of
	// a lease (default 6 s).
	HeartbeatInterval time.Duration
	SessionTimeout    time.Duration
	// ReplaceAfter is how long a node may be away before another one takes over its vote, or the replicas that are
	// being moved to it. Default 60 s.
	ReplaceAfter time.Duration
	// MaxMoves limits the concurrent partition moves that the controller starts on its own. Default 20.
	MaxMoves int
	// SnapshotRecords is the minimum number of log records between snapshots. Long answers in the log count as several. Default 10,000.
	SnapshotRecords int64
}

func (s Settings) withDefaults() Settings {
	orDuration := func(d *time.Duration, or time.Duration) {
		if *d == 0 {
			*d = or
		}
	}
	orDuration(&s.HeartbeatInterval, time.Second)
	orDuration(&s.SessionTimeout, 6*time.Second)
	orDuration(&s.ReplaceAfter, time.Minute)
	if s.MaxMoves == 0 {
		s.MaxMoves = 20
	}
	if s.SnapshotRecords == 0 {
		s.SnapshotRecords = 10_000
	}
	return s
}
