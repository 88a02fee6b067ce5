package replica

import (
	"fmt"
	"math"
	"time"

	"github.com/rs/zerolog"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/keyindex"
	"github.com/troupe/troupe/partitions/leadership"
	"github.com/troupe/troupe/wal"
)

// Config is what a Core is made of.
type Config struct {
	Spec
	Log History
	// Owner is what is known of the replica that the log belongs to.
	Owner wal.Owner
	// Reopened is true if this process has had the log open before.
	Reopened bool
	// Resume is true if the log was closed when CanClose was true, and has not been written since.
	Resume bool
	// Room returns why a producer may not add n bytes to the disk, or nil if it may. Without Room there is no limit.
	Room func(n int) error
	// Health is Unmonitored if it is nil.
	Health leadership.Health
	// Frames provides the memory for frames; nil means the heap.
	Frames Frames
	// Snapshots offers the log up to the last applied entry to a member, or returns
	// raft.ErrSnapshotTemporarilyUnavailable. It is nil where there are no files to send.
	Snapshots func() (*raftpb.Snapshot, error)
	// Throttle limits moves. It may be nil, and must be without Snapshots.
	Throttle Throttle
	// Tolerates reports whether all damage of the log is in the content of entries up to an index. nil means never.
	Tolerates func(applied uint64) bool
	leadership.Links
	// Promises must be the same for all cores of a replica in one process. nil means that there is only this one.
	Promises *leadership.Promises
	// TickInterval is how often Tick is called; 0 means msg.Tick.
	TickInterval time.Duration
	// ProducerExpiry is producer.id.expiration.ms; 0 means Kafka's default of a day.
	ProducerExpiry time.Duration
	// Census counts the producers of all partitions of the node; nil means that there are no others.
	Census *Census
	// Keys is shared by the key indexes of the node. It may be nil if the topic never has conditional writes.
	Keys *keyindex.Node
	// Expired is called at the leader when retention has deleted records. It may be nil.
	Expired func(Expiry)
	// StoreVerified reports whether the node can rely on its object storage. nil means never.
	StoreVerified func() bool
	// LowOnSpace reports whether uploaded files have to go, whatever the local retention. nil means never.
	LowOnSpace func() bool
	// Stopping reports whether the node has begun to stop. nil means never.
	Stopping func() bool
	// Drain is that of the node. If it is nil, the node is never drained.
	Drain Drain
	// TailPosition returns the offset below which the partition's tail has been sent, and false if it has none. nil means never.
	TailPosition func() (next int64, tailed bool)
	// Logger may be nil.
	Logger *zerolog.Logger
}

// Limits of one partition.
const (
	frameTarget       = 1 << 20  // bytes of batches gathered into one frame; a single request may be larger
	inflightLimit     = 16 << 20 // bytes of in-flight proposals from which on requests wait
	ringTarget        = 2 << 20  // bytes of applied entries kept in memory for members that are a little behind
	maxProducers      = 100_000  // producers known at a time, about 230 bytes each
	reservedProducers = 1000     // producers that may be known however many the node's other partitions know

	// The state is saved after saveBytes bytes of applied frames, or after saveMinBytes bytes if saveInterval has
	// passed. This bounds what recovery replays, and the share of the disk's time that saving takes.
	saveBytes    = 16 << 20
	saveMinBytes = 256 << 10
	saveInterval = 10 * time.Second

	// minReplayBytes is how many bytes of applied frames make it worth saving the state when a replica is closed.
	// Fewer are read at once when it is opened again, as quickly as a saved state.
	minReplayBytes = 16 << 10

	electionTicks  = msg.ElectionTicks
	heartbeatTicks = 1
	maxInflight    = 64 // among near nodes
)

// Core is a replica of a partition: it drives the raft group, assigns offsets, tracks producers, and decides about
// requests. It takes events and the time, and returns what has to be done; it waits for nothing, and writes nothing
// itself. The package documentation shows how it is driven. It is not safe for concurrent use.
type Core struct {
	Config
	store *storage
	rn    *raft.RawNode
	alone alone

	// damage, if not nil, says which part of the log can't be read, or why entries may be missing. Such a replica takes
	// no part in its group, and rn is nil.
	damage     error
	lostEnd    error // the damage, if it reaches to the end of the log
	quarantine quarantine
	logOwnership

	termState
	progress

	producers *producers
	keys      keyState
	transactions
	members        membership
	onlyMember     bool         // this replica is the group's only member
	bansReported   uint64       // the last term in which this leader has reported the banned members
	peers          peers        // nil unless this replica leads
	inSyncNodes    []msg.NodeID // the nodes of the voters in sync, as last computed
	unknownSenders []msg.Placed // replicas that have sent a message and are not known as members, the latest last
	move           move
	transfer       transfer
	closeDeadline  time.Time // of the wait for the tail (tail.go)
	holdsFrom      time.Time // no transfer holds the proposals before (drain.go)
	drainLimit     int       // replaces inflightLimit after a hold in vain, unless it is 0 (drain.go)
	leadership     leadership.Core

	queue             queue
	proposals         proposals
	loans             loans
	unwritten         []*msg.Append      // with acks=1, to be answered when their frame is written
	logStartProposals []logStartProposal // proposed log starts that are not applied yet, in log order
	syncs             syncs
	answers           []answer
	outbox            []*raftpb.Message
	loneFrame         [1]wal.Frame // the memory of Ready.Frames, if there is only one

	maintenance maintenance
	shortage    shortage
	witness     witness
	tier        *tiering // nil unless the topic is or was tiered
	// filesDidNotFitBefore is the entry that followed the log when FilesDidNotFit was last called, or 0.
	filesDidNotFitBefore uint64
}

// termState is what the replica knows of raft's term and its leader.
type termState struct {
	term uint64 // raft's, never decreases
	vote uint64 // raft id that this replica voted for in term
	lead uint64 // raft id of the leader of term, 0 if it is not known
	// ledTerm is the latest term with a leader.
	ledTerm uint64
	ballot  ballot
	role    msg.Role
	// settled: an entry of term is committed and applied here, and so is everything of earlier terms. Until then, a
	// leader neither takes proposals nor answers for offsets.
	settled bool
}

// progress is how far the log is written, committed and applied.
type progress struct {
	last    uint64 // index of the last entry, written or proposed
	next    int64  // offset of the next record; at a leader, after everything that is proposed
	commit  uint64 // raft's, never decreases
	applied uint64 // <= commit
	// appliedTerm is the term of the entry at applied.
	appliedTerm uint64
	highWater   int64 // offset after the last record at or below commit
	appliedNext int64 // offset after the last frame that was applied since the replica was opened, 0 if there is none
	// shared is the last entry that all members have, as far as this replica knows (compact.go).
	shared   uint64
	logStart int64 // <= highWater; advanced by applied entries only
}

// New recovers a replica from its log. The first Readys replay the committed entries after the saved state.
func New(cfg Config, now time.Time) (*Core, error) {
	if err := cfg.Check(); err != nil {
		return nil, fmt.Errorf("opening partition %s of %s: %w", cfg.ID, cfg.Topic, err)
	}
	if cfg.ProducerExpiry == 0 {
		cfg.ProducerExpiry = 24 * time.Hour
	}
	if cfg.TickInterval == 0 {
		cfg.TickInterval = msg.Tick
	}
	if cfg.Frames == nil {
		cfg.Frames = freshFrames{}
	}
	if cfg.Health == nil {
		cfg.Health = leadership.Unmonitored{}
	}
	if cfg.Census == nil {
		cfg.Census = &Census{}
	}
	if cfg.Promises == nil {
		cfg.Promises = &leadership.Promises{}
	}
	if cfg.Expired == nil {
		cfg.Expired = func(Expiry) {}
	}
	if cfg.Logger == nil {
		cfg.Logger = new(zerolog.Nop())
	}
	c := &Core{
		Config:    cfg,
		producers: newProducers(cfg.ProducerExpiry.Milliseconds(), maxProducers, cfg.Census),
	}
	c.producers.health = cfg.Health
	c.leadership = leadership.New(leadership.Config{
		ID: c.ID, Topic: c.Topic, Self: c.Self, Reopened: c.Reopened, TickInterval: c.TickInterval, Links: &c.Links, Health: c.Health,
		Promises: c.Promises, Logger: c.Logger,
	}, led{c})
	if err := c.recover(now); err != nil {
		c.producers.leaveCensus()
		return nil, fmt.Errorf("opening partition %s of %s: %w", cfg.ID, cfg.Topic, err)
	}
	return c, nil
}

// recover loads the saved state and the bounds of the log, and starts raft with them.
func (c *Core) recover(now time.Time) error {
	saved, err := c.loadState()
	if err != nil {
		return err
	}
	first, last, hs := c.Log.FirstIndex(), c.Log.LastIndex(), c.Log.HardState()
	hs.Term = max(hs.Term, c.FirstTerm) // nobody votes in that term, so it need not be stored
	c.last, c.next, c.term, c.move.lastChangeInLog = last, c.Log.NextOffset(), hs.Term, last
	c.applied = max(saved.index, first-1)
	// The commit index on disk is a hint, and may be older or newer than the log.
	c.commit = min(max(hs.Commit, c.applied), last)
	c.members = saved.members
	c.onlyMember = c.members.isOnlyMember(c.Self)
	if term, _ := c.Log.Term(last); c.onlyMember && term > hs.Term { // the journal is older than the log
		hs, c.term = wal.HardState{Term: term, Commit: hs.Commit}, term
	}
	if c.resumes(hs) {
		c.commit = last
	}
	if c.term > c.FirstTerm && !c.onlyMember && !c.neverVoted() {
		c.leadership.AwaitPriorLease(now)
	}
	c.recoverLogStart(saved)
	c.maintenance.deletableBelow, c.maintenance.savedAt, c.maintenance.storedIndex = saved.logStart, now, saved.index
	if saved.index+1 >= first { // else entries are missing, and a producer's next batch would seem out of order
		c.producers.restore(saved.producers)
	}
	c.producers.expire(now.UnixMilli())
	c.initOwner()
	c.witness.open(last, hs)
	c.store = &storage{
		log: c.Log, members: c.members.conf, ring: ring{first: last + 1}, snapshots: c.offerSnapshot(), toSend: c.framesToSend,
	}
	if c.checkQuarantine() {
		return nil
	}
	if c.highWater, err = c.offsetAfter(c.commit); err == nil {
		c.appliedTerm, err = c.store.Term(c.applied)
	}
	// Opening a log does not read all of it, so the reads above may be the first to find damage.
	if damage := c.Log.Damage(); len(damage) > 0 && (err != nil || !c.toleratesDamage()) {
		c.openDamaged(damage[0], now)
		return nil
	}
	if err != nil {
		return fmt.Errorf("reading entries %d, the last applied, and %d, the last committed: %w", c.applied, c.commit, err)
	}
	// There may be no further entry of the term, for example if the log was received as files.
	c.settled = c.applied > 0 && c.appliedTerm == c.term
	c.vote, c.ledTerm = hs.Vote, hs.Term
	if leads, err := c.resumeAlone(hs, now); leads || err != nil {
		return err
	}
	c.store.hard = c.initialHardState(hs)
	if err := c.startRaft(); err != nil {
		return err
	}
	c.leadership.InheritPromise(now)
	c.leadership.WakeUnknownLeader(c.members.places)
	return nil
}

// loadState reads the saved state, or returns that of a new partition.
func (c *Core) loadState() (*savedState, error) {
	index, p, err := c.Log.LoadState()
	if err != nil {
		return nil, fmt.Errorf("reading the saved state: %w", err)
	}
	if index == 0 {
		return c.initialState(), nil
	}
	s, err := decodeState(p)
	if err != nil {
		return nil, err
	}
	if len(s.members.conf.GetVoters()) == 0 { // saved before the partition had members (fork.go)
		s.members = initialMembership(c.Voters)
	}
	if s.members.places == nil { // written by version 1, when members could not change
		s.members.arrange(initialMembership(c.Voters).places)
	}
	if s.index != index {
		return nil, fmt.Errorf("the saved state is of index %d, and was kept as that of %d", s.index, index)
	}
	if term, err := c.Log.Term(index); err == nil && term != s.term {
		// With write.caching, a crash may have lost the entries that the state was made of, and other entries have
		// taken their place.
		c.Logger.Warn().Uint64("index", index).Msg("the saved state belongs to a log that was lost; it is rebuilt from the present log")
		return c.initialState(), nil
	}
	return s, nil
}

// initialState is the state of a new partition.
func (c *Core) initialState() *savedState { return &savedState{members: initialMembership(c.Voters)} }

func (c *Core) startRaft() (err error) {
	// Raft panics on an invalid configuration or hard state.
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("starting raft: %v", r)
		}
	}()
	c.rn, err = raft.NewRawNode(&raft.Config{
		ID:                        c.Self,
		ElectionTick:              electionTicks,
		HeartbeatTick:             heartbeatTicks,
		Storage:                   c.store,
		Applied:                   c.applied,
		AsyncStorageWrites:        true,
		MaxSizePerMsg:             frameTarget,
		MaxCommittedSizePerReady:  maxRead,
		MaxUncommittedEntriesSize: 0, // inflightLimit bounds them, and one frame may be larger than that
		MaxInflightMsgs:           c.inflightMessages(),
		MaxInflightBytes:          inflightLimit - lendLimit,
		CheckQuorum:               true,
		PreVote:                   true,
		DisableProposalForwarding: true,
		StepDownOnRemoval:         true,
		Logger:                    raftLogger{c.Logger},
	})
	return err
}

// offsetAfter returns the offset that follows the entry at index.
func (c *Core) offsetAfter(index uint64) (int64, error) {
	if e, here := c.store.ring.at(index); here {
		return e.next, nil
	}
	first, last := c.Log.FirstIndex(), c.Log.LastIndex()
	switch {
	case index == last:
		return c.Log.NextOffset(), nil
	case index >= first:
		frames, err := c.Log.Heads(index, index+1, 1)
		if err != nil {
			return 0, fmt.Errorf("reading entry %d: %w", index, err)
		}
		return frames[0].NextOffset(), nil
	}
	frames, err := c.Log.Heads(first, first+1, 1)
	if err != nil {
		return 0, fmt.Errorf("reading entry %d: %w", first, err)
	}
	return frames[0].BaseOffset(), nil
}

// OnlyMember reports whether this replica is alone in its group. It then campaigns at once, and needs no Ticks.
func (c *Core) OnlyMember() bool { return c.onlyMember }

// Campaign starts an election. It does nothing if this replica has resumed as the leader.
func (c *Core) Campaign() error {
	if c.damage != nil {
		return c.damage
	}
	if c.alone.active {
		return nil
	}
	return c.rn.Campaign()
}

// Leads reports whether the replica leads, and has committed and applied everything of earlier terms.
func (c *Core) Leads() bool { return c.role == msg.Leader && c.settled }

// Settled reports whether an entry of the current term is committed and applied here.
func (c *Core) Settled() bool { return c.settled }

// Elected reports whether the replica is the leader of its term, settled or not.
func (c *Core) Elected() bool { return c.role == msg.Leader }

// LeaderKnown reports whether the replica knows the leader of its term.
func (c *Core) LeaderKnown() bool { return c.lead != raft.None }

// Configure sets the topic's configuration.
func (c *Core) Configure(cfg *msg.TopicConfig) {
	if c.TopicConfig = cfg; cfg.Conditions != msg.KeyConditions {
		c.dropKeys()
	}
	c.reviewTier()
}

// Epoch returns the leader epoch: raft's term.
func (c *Core) Epoch() int32 { return int32(min(c.term, math.MaxInt32)) }

// Damage returns why the replica takes no part in its group, or nil.
func (c *Core) Damage() error { return c.damage }

// Members returns the group's configuration.
func (c *Core) Members() *raftpb.ConfState { return c.members.conf }

// Nodes returns the nodes of the members, each once.
func (c *Core) Nodes() []msg.NodeID { return c.members.nodes }

// NodeOf returns the node of a member, or of another replica that has sent a message, or msg.NoNode.
func (c *Core) NodeOf(id uint64) msg.NodeID {
	if node := c.members.node(id); node != msg.NoNode {
		return node
	}
	for _, p := range c.unknownSenders {
		if p.RaftID == id {
			return p.Node
		}
	}
	return msg.NoNode
}

// State describes the replica for its readers. The actor fills in Size and Err.
func (c *Core) State(now time.Time) msg.State {
	s := msg.State{
		Role: msg.Follower, Leader: msg.NoNode, Epoch: c.Epoch(),
		LogStart: c.logStart, LastStable: c.lastStable(), HighWatermark: c.highWater, LogEnd: max(c.next, c.highWater),
		LostEnd: c.lostEnd, Tier: c.tierState(),
	}
	if p := c.producers.open.oldest; p != nil && !c.TopicConfig.StoredBatches {
		s.TransactionWrittenAt = p.settledAt
	}
	if c.settled {
		s.Leader = c.NodeOf(c.lead)
	}
	if c.Leads() {
		s.Role = msg.Leader
		if !c.onlyMember {
			s.Lease = c.leadership.Lease()
		}
	} else if c.leadership.Moves() {
		s.Lease = c.leadership.Lease()
	}
	s.Replicas, s.InSync = c.members.nodes, c.members.nodes
	if !c.onlyMember {
		s.InSync = c.updateInSyncNodes(now)
	}
	c.assertState(&s, now)
	return s
}

// Producers lists the idempotent producers that have written committed records.
func (c *Core) Producers() []msg.ProducerState { return c.producers.list() }
