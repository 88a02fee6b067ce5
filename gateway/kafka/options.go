package kafka

import (
	"io"
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/descriptors"
	"github.com/troupe/troupe/actors/network/leaders"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/activity"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/quota"
	"github.com/troupe/troupe/gateway/validate"
)

// Options configure a Server.
type Options struct {
	// Node is the id of this node.
	Node msg.NodeID
	// Broker has what all protocols share.
	Broker *broker.Broker
	// Image returns the cluster's metadata as known to this node. It must be safe to call from any goroutine.
	Image func() *metadata.Image
	// Directory finds the partitions that this node hosts, and the known leaders of all partitions.
	Directory msg.Directory
	// Leaders waits for leaders of partitions, as Directory knows them.
	Leaders *leaders.Watch
	// At locates actors on any node: partitions, and the controllers, which decide about topics, configs and producer
	// ids.
	At    msg.Locate
	Clock clock.Clock
	// Lost reports whether the link to another node was lost, and since when. If nil, there are no other nodes.
	Lost func(msg.NodeID) (since time.Time, lost bool)
	// Reaches reports whether this node can reach another one. Silent reports whether it can't any more, although the
	// other node may still be running: its process is not known to have ended. If nil, there are no other nodes.
	Reaches, Silent func(msg.NodeID) bool
	// Quiet reports whether a partition of this node is idle, so that clients are not likely to wait for it. If nil, none
	// is.
	Quiet func(msg.TopicPartition) bool
	// FallsBehind reports whether a node's disk or network is sick, so that its followers may stand still. It may be nil.
	FallsBehind func(msg.NodeID) bool
	// Overloaded reports whether a node is late because work queues for its processors. It may be nil.
	Overloaded func(msg.NodeID) bool
	// LogDirs are the node's data directories. If nil, DescribeLogDirs reports none.
	LogDirs LogDirs
	// Static are the broker configs from flags, environment and config file.
	Static map[string]string
	// Authority verifies logins, and decides what clients may do. If nil, all may do everything.
	Authority *auth.Authority
	// Quotas limit what clients use. If nil, there are none.
	Quotas *quota.Quotas
	// Activity counts what clients do. It may be nil.
	Activity *activity.Monitor
	// Expansion is the node's memory for what requests expand to. If nil, the server has 256 MiB of its own.
	Expansion *budget.Budget
	Log       zerolog.Logger
	// SetLogLevel changes the level of Log. If nil, the level is fixed.
	SetLogLevel func(zerolog.Level)
	// Report returns the response to model.ReportTag. It may be nil.
	Report func(withFiles bool, sees func(topic string) bool) []byte
	// Random is the source of fetch session ids.
	Random io.Reader
	// Schemas is the schema registry, for topics that accept only registered schemas. If nil, they accept all.
	Schemas validate.Schemas
	// SchemaPage returns the response to model.SchemasTag. It may block, and may be nil.
	SchemaPage func(a *auth.Authority, c *auth.Client, cursor []byte) []byte
	// Registerer registers the metrics. If nil, they are not exported.
	Registerer prometheus.Registerer
	// Descriptors counts the connections, and limits them. It may be nil.
	Descriptors *descriptors.Share
	Limits      Limits
}

// LogDirs are a node's data directories.
type LogDirs interface {
	// Status returns the state of each directory.
	Status() []LogDir
	// Place returns where this node has its replica of a partition, or will create it.
	Place(msg.TopicPartition) LogPlace
	// Move starts moving a replica to the directory with a path, or chooses the directory in which it will be created. The
	// errors are LOG_DIR_NOT_FOUND and KAFKA_STORAGE_ERROR.
	Move(id msg.TopicPartition, path string) error
}

// LogDir is the state of a data directory.
type LogDir struct {
	Path string
	// Offline is set if the directory has failed.
	Offline bool
	// Total is the size of its disk, Usable how much of that is free, in bytes. They are -1 if unknown.
	Total, Usable int64
}

// LogPlace is where a replica is. Path is "" if its directory is missing.
type LogPlace struct {
	Path string
	// Next is the directory to which it is being moved, or "". Copied is how many bytes are there.
	Next   string
	Copied int64
}

// Limits bound the resources that clients can take. A zero field means its default, which each comment states.
type Limits struct {
	// MaxRequestBytes is the maximum size of a frame, socket.request.max.bytes: 100 MiB.
	MaxRequestBytes int
	// BytesInFlight bounds the requests of one principal that are read and not yet answered: 64 MiB. All principals together have
	// less than twice as much, and one request at a time may exceed it.
	BytesInFlight int
	// FetchBytes bounds the records that are read and not yet written to a socket, in the same way: 64 MiB.
	FetchBytes int
	// FetchMaxBytes bounds the records in one fetch answer, fetch.max.bytes: 55 MiB.
	FetchMaxBytes int
	// Connections bounds the number of connections (max.connections), and ConnectionsPerIP the number from one
	// address: unlimited.
	Connections      int
	ConnectionsPerIP int
	// IdleTimeout is how long a connection may be idle before it is closed, connections.max.idle.ms: 10 minutes. If
	// negative, idle connections are not closed.
	IdleTimeout time.Duration
	// StallTimeout is how long a connection may stop in the middle of a frame or of a reply before it is closed, as
	// it holds memory that others may need: 30 s. While others do wait for memory, it also bounds how long the first
	// MiB of a frame may take, and then each doubling of its size.
	StallTimeout time.Duration
	// FetchSessions is the maximum number of incremental fetch sessions, max.incremental.fetch.session.cache.slots:
	// 1000.
	FetchSessions int
}

func (l Limits) withDefaults() Limits {
	orInt := func(p *int, v int) {
		if *p == 0 {
			*p = v
		}
	}
	orInt(&l.MaxRequestBytes, 100<<20)
	orInt(&l.BytesInFlight, 64<<20)
	orInt(&l.FetchBytes, 64<<20)
	orInt(&l.FetchMaxBytes, 55<<20)
	orInt(&l.FetchSessions, 1000)
	switch {
	case l.IdleTimeout == 0:
		l.IdleTimeout = 10 * time.Minute
	case l.IdleTimeout < 0:
		l.IdleTimeout = math.MaxInt64
	}
	if l.StallTimeout == 0 {
		l.StallTimeout = 30 * time.Second
	}
	return l
}
