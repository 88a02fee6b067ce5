package partitions

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/keyindex"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/transfer"
	"github.com/troupe/troupe/partitions/upload"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
	"github.com/troupe/troupe/wal/remote"
)

// HostOptions configure a Host.
type HostOptions struct {
	System *actors.System
	Store  *wal.Store
	Node   msg.NodeID
	Log    zerolog.Logger

	// Transport reaches the other members of a group. It is nil while a node is alone.
	Transport Transport
	// Farthest returns the longest round trip to another node of the cluster. It must not block. If it is nil, all nodes are near.
	Farthest func() time.Duration
	// Degraded is that of transfer.Options.
	Degraded func(msg.TopicPartition) bool
	// Files sends log files to other nodes, and receives them. If it is nil, a member that can't catch up by entries
	// stays behind.
	Files FileLinks
	// Frames provides the memory for the frames of all partitions; nil means a pool.
	Frames replica.Frames
	// TransferRate limits how many bytes of files the node sends and requests in a second; 0 means no limit.
	TransferRate int64
	// Moved is called by a partition's leader when its group has the members that it was last assigned; move is the
	// number of that Assign. It may be called again for the same move. It runs in the partition's actor and must not
	// block. nil is allowed.
	Moved func(id msg.TopicPartition, voters []uint64, move uint64)
	// Recovered is called by a partition's leader, once in each of its terms, if its group continues without members
	// that an unsafe recovery has banned. Quarantined is called about once a second while a replica here has to be
	// replaced, and its group has a leader that can do that. Both run in the partition's actor and must not block. nil
	// is allowed.
	Recovered   func(id msg.TopicPartition, r replica.Recovered)
	Quarantined func(id msg.TopicPartition, raftID uint64)
	// LeadershipChanged is called with each published state whose role, leader, epoch, log start, replicas in sync or
	// Idle differ from those of the previous one. It runs in the partition's actor, in Start or in LeaveSickNodes. nil is allowed.
	LeadershipChanged func(id msg.TopicPartition, s *msg.State)
	// TailPosition has the contract of replica.Config.TailPosition. It runs in the partition's actor and must not block. nil is allowed.
	TailPosition func(msg.TopicPartition) (next int64, tailed bool)
	// Published is called for each view that a partition publishes, in its actor, and for the first one in Start. It
	// must not block. nil is allowed.
	Published func(id msg.TopicPartition)
	// RemoteLeadership returns who leads a partition that is not hosted here. It is nil while there are no other nodes.
	RemoteLeadership func(msg.TopicPartition) (msg.Leadership, bool)
	// Transactions sends a request to the coordinator of its transactional id, on whichever node that is, and answers it in
	// any case. Partitions ask before they begin a transaction. It must not block. If it is nil, there are no transactions.
	Transactions func(*msg.AddToTransaction)
	// Objects is the object storage of tiered topics. It is nil if the node has none.
	Objects ObjectStore
	// Go runs a job that blocks in calls of Objects, and nowhere else; nil means a goroutine.
	Go func(job func())
	// UploadMemory limits the bytes of all objects that are being uploaded; 0 means 256 MiB.
	UploadMemory int64
	// CacheMemory limits the bytes that were read from Objects, or are being read; 0 means 256 MiB.
	CacheMemory int64
	// FetchRate returns the bytes per second to which reads from Objects are limited, or 0. nil is allowed.
	FetchRate func() int64
	// Health is that of the nodes. If it is nil, none is sick.
	Health Health
	// RetentionInterval is log.retention.check.interval.ms; 0 means that config's default, five minutes.
	RetentionInterval time.Duration
	// ProducerExpiry is producer.id.expiration.ms; 0 means a day.
	ProducerExpiry time.Duration
	// MaxKeys limits the key indexes of all partitions, as keyindex.Node says; 0 means no limit.
	MaxKeys int64
	// Memory returns what pays for the batches that one compaction, fork or load of a key index decodes. That may block, and fails with
	// THROTTLING_QUOTA_EXCEEDED if it takes too long. nil means no limit.
	Memory func() record.Memory
	// ReleaseMemory is called when many partitions have become idle. It may take a while. nil is allowed.
	ReleaseMemory func()
	// IdleAfter is how long nobody has to write to a partition until its log is closed and its actor stopped. If it has
	// other replicas, only the log's files are closed. While many are open, some are closed earlier (idle_actor.go). 0 means never.
	IdleAfter time.Duration
	// Block blocks a reader of a closed log until woken has a value; nil means a receive. A simulation runs other steps meanwhile.
	Block func(woken <-chan struct{})
	// TickInterval is the interval of raft's clock; an election takes ten to twenty ticks. 0 means msg.Tick. Only tests
	// may set it, as leases would no longer match the links' timeout.
	TickInterval time.Duration
}

func (o *HostOptions) newMemory() record.Memory {
	if o.Memory == nil {
		return nil
	}
	return o.Memory()
}

// nodeProducers is how many idempotent producers all partitions of a node remember together. They take a quarter of a
// GiB. Each partition remembers reservedProducers in any case.
const nodeProducers = 1_000_000

// Host holds the partitions of a node. It implements msg.Directory. Safe for concurrent use.
type Host struct {
	cache   *remote.Cache
	limited *loglimit.Limiter

	o        HostOptions
	store    Store
	files    *transfer.Node // nil without HostOptions.Files
	counters counters
	traffic  activeCounters
	census   replica.Census
	// alone lists this node. The views of all idle partitions share it.
	alone []msg.NodeID

	partitions sync.Map // msg.TopicPartition to *hosted
	// reachable has a key for each node between PeerUp and PeerDown.
	reachable  sync.Map
	linkNews   *linkNews
	elections  *elections
	sweeper    sweeper
	ticked     atomic.Uint64
	tickers    atomic.Int64 // replicas that need ticks
	fortifies  atomic.Bool
	handovers  handovers
	occupancy  occupancy
	shortened  shortened
	forkers    atomic.Uint64 // numbers them
	keys       keyindex.Node
	keyLoaders keyLoaders
	uploader   *upload.Uploader
	corrupt    sync.Map // msg.TopicPartition to *hosted, see Corrupt
	holdups    sync.Map // holdupKey to *hosted, see Holdups
	stopping   atomic.Bool
	drain      drain
	losses     losses
	scrubbing  atomic.Pointer[ScrubberOptions]

	// mu guards starting and stopping.
	mu       sync.Mutex
	closing  bool
	removals removals
	deleting map[msg.TopicPartition]bool // partitions that are being deleted
}

// ErrDeleting is returned by Start while the partition's previous replica here is still being deleted.
var ErrDeleting = errors.New("its last replica here is still being deleted")

var _ msg.Directory = (*Host)(nil)

// NewHost makes a host without partitions.
func NewHost(o HostOptions) *Host { return NewHostWithStore(o, OnDisk(o.Store)) }

// NewHostWithStore is NewHost with another store than a data directory, as simulations have. HostOptions.Store is not
// used.
func NewHostWithStore(o HostOptions, store Store) *Host {
	if o.Frames == nil {
		o.Frames = &framePool{}
	}
	if o.RetentionInterval == 0 {
		o.RetentionInterval = 5 * time.Minute
	}
	if o.TickInterval == 0 {
		o.TickInterval = msg.Tick
	}
	if o.Health == nil {
		o.Health = unmonitored{}
	}
	if o.Go == nil {
		o.Go = func(job func()) { go job() }
	}
	if o.Block == nil {
		o.Block = func(woken <-chan struct{}) { <-woken }
	}
	if o.Farthest == nil {
		o.Farthest = func() time.Duration { return 0 }
	}
	h := &Host{o: o, store: store, alone: []msg.NodeID{o.Node}, deleting: map[msg.TopicPartition]bool{}}
	h.linkNews, h.elections = newLinkNews(o.System), newElections(o.System, o.Farthest, h.reaches)
	h.occupancy.open, h.occupancy.inUse = map[msg.TopicPartition]*hosted{}, map[msg.TopicPartition]bool{}
	if links, ok := o.Transport.(SessionTransport); ok {
		h.sweeper = sweeper{host: h, links: links, base: o.System.Clock().Now()}
	}
	h.cache, h.limited = h.newCache(), loglimit.New(o.Log, o.System.Clock())
	h.census.Max, h.keys.MaxKeys = nodeProducers, o.MaxKeys
	h.uploader = newUploader(&h.o)
	if o.Files != nil {
		h.files = newTransfers(h)
	}
	if o.IdleAfter > 0 {
		o.System.UseOnDemand(h.findActor)
	}
	return h
}

// Start begins to host a partition. It does not wait for the recovery, nor for the election that follows if this is the
// only voter.
func (h *Host) Start(s replica.Spec) error {
	p, err := h.add(s)
	if err != nil {
		return fmt.Errorf("starting partition %s of %s: %w", s.ID, s.Topic, err)
	}
	if p.isIdle() {
		h.reportIdle(p)
	}
	if h.store.Room(1) != nil { // retention may have been shortened while the node was down
		h.retainEarly(p)
	}
	return nil
}

func (h *Host) add(s replica.Spec) (*hosted, error) {
	if err := s.Check(); err != nil {
		return nil, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closing {
		return nil, errors.New("the node is stopping")
	}
	if _, here := h.partitions.Load(s.ID); here {
		return nil, errors.New("it runs here already")
	}
	if h.deleting[s.ID] {
		return nil, ErrDeleting
	}
	p := &hosted{host: h, spec: &s}
	if h.addIdle(p) {
		h.partitions.Store(s.ID, p)
		return p, nil
	}
	p.setView(closedView(s, msg.Errorf(kerr.NotLeaderForPartition, "partition %s of %s is being opened; try again", s.ID, s.Topic)))
	return p, p.open()
}

// Stop stops the partition if it is here, and then calls done, which may be nil.
func (h *Host) Stop(id msg.TopicPartition, done func()) {
	if done == nil {
		done = func() {}
	}
	if found, ok := h.partitions.LoadAndDelete(id); ok {
		found.(*hosted).stop(done)
	} else {
		done()
	}
}

// Delete stops the partition and deletes its log, and then calls done, which may be nil. Until then the partition can't
// be started again.
func (h *Host) Delete(id msg.TopicPartition, done func()) {
	h.mu.Lock()
	h.deleting[id] = true
	h.mu.Unlock()
	h.Stop(id, func() {
		h.removals.add(h.o.System.Clock(), func() {
			h.remove(id)
			if done != nil {
				done()
			}
		})
	})
}

func (h *Host) remove(id msg.TopicPartition) {
	if err := h.store.Remove(id.String()); err != nil {
		h.o.Log.Error().Err(err).Stringer("partition", id).
			Msg("the log of a deleted partition could not be removed; it is tried again at the next start")
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.deleting, id)
}

// All lists the partitions hosted here, ordered by topic id and number.
func (h *Host) All() []msg.TopicPartition {
	var all []msg.TopicPartition
	h.partitions.Range(func(id, _ any) bool {
		all = append(all, id.(msg.TopicPartition))
		return true
	})
	slices.SortFunc(all, msg.TopicPartition.Compare)
	return all
}

// Partition returns the handle of a partition that this node hosts.
func (h *Host) Partition(id msg.TopicPartition) (msg.Partition, bool) {
	p, ok := h.partitions.Load(id)
	if !ok {
		return nil, false
	}
	return p.(*hosted), true
}

// findActor returns the partition whose actor has this name, or nil. The actor may not run at the moment.
func (h *Host) findActor(name string) msg.Target {
	if id, ok := msg.PartitionNamed(name); ok {
		if p, here := h.partitions.Load(id); here {
			return p.(*hosted)
		}
	}
	return nil
}

// Leadership returns the leader of a partition, as reported by its replica here or by the other nodes, whichever knows
// the higher epoch. The replicas in sync are those that the leader reports.
func (h *Host) Leadership(id msg.TopicPartition) (msg.Leadership, bool) {
	remote, known := msg.Leadership{Leader: msg.NoNode}, false
	if h.o.RemoteLeadership != nil {
		remote, known = h.o.RemoteLeadership(id)
	}
	p, ok := h.partitions.Load(id)
	if !ok {
		return remote, known
	}
	s := &p.(*hosted).view.Load().state
	switch {
	case known && remote.Epoch > s.Epoch, s.Leader == msg.NoNode:
		return remote, known
	case known && s.Role == msg.Follower && remote.Leader == s.Leader:
		return msg.Leadership{Leader: s.Leader, Epoch: s.Epoch, InSync: remote.InSync}, true
	case s.Expired(h.o.System.Clock().Now()) && !s.LeadershipMoves():
		return msg.Leadership{Leader: msg.NoNode, Epoch: s.Epoch}, false
	}
	return msg.Leadership{Leader: s.Leader, Epoch: s.Epoch, InSync: s.InSync}, true
}
