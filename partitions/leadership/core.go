package leadership

import (
	"time"

	"github.com/rs/zerolog"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
)

// State says whether a replica has ticks, and what takes their place. The package documentation has the transitions.
type State uint8

const (
	// Ticking is plain raft: a leader sends heartbeats, and the others run their election timers.
	Ticking State = iota
	// Tickless is a leader whose followers have promised. Pings renew its lease.
	Tickless
	// Promised is a follower that neither ticks, campaigns nor votes.
	Promised
	// AwaitingTurn has no leader, and no ticks that would start an election.
	AwaitingTurn
)

func (s State) String() string {
	return [...]string{"ticking", "tickless", "promised", "awaiting turn"}[s]
}

// Replica is what a Core needs of its replica. Role, term and leader are those of raft's last Ready.
type Replica interface {
	// Raft is nil while the replica leads without other members, or is corrupt.
	Raft() *raft.RawNode
	Elected() bool
	Term() uint64
	Leader() uint64
	// Settled reports whether an entry of the term is applied.
	Settled() bool

	Last() uint64
	Commit() uint64
	TermAt(index uint64) uint64
	// Shared returns the last entry that all members have, as of the last UpdateShared.
	Shared() uint64
	UpdateShared(now time.Time)
	// NeedsStore reports whether the partition's leader has to reach the object store.
	NeedsStore() bool
	// FollowsBurst reports whether the node itself has caused a burst that keeps followers from acknowledging for a while.
	FollowsBurst(now time.Time) bool

	Voters() Voters
	OnlyMember() bool
	// HasStableMembers reports whether this replica votes, and no change of members is wanted or unfinished.
	HasStableMembers() bool
	// NodeOf returns the node of a member, or of a replica that was passed to RememberSender, or msg.NoNode.
	NodeOf(id uint64) msg.NodeID
	RememberSender(id uint64, node msg.NodeID)
	Send(*raftpb.Message)
}

// Config is what a Core is made of. All fields are required.
type Config struct {
	ID    msg.TopicPartition
	Topic string
	Self  uint64 // raft id
	// Reopened is true if this process has had the replica open before.
	Reopened     bool
	TickInterval time.Duration
	*Links
	Health   Health
	Promises *Promises
	Logger   *zerolog.Logger
}

// Core owns a replica's lease, promises, ticking and resigning. It is not safe for concurrent use.
type Core struct {
	Config
	replica Replica
	// state is never Promised, since a promise outlasts the Core.
	state State
	// isTransferring outlasts the leadership, until the successor serves.
	isTransferring bool
	followers      []*Follower // nil unless this replica leads
	stall          stall
	backlog        backlog
	// unheardTicks counts the ticks since a follower heard its leader.
	unheardTicks int
	writtenAt    time.Time // when records were last appended here
	leases
	fortification
}

// New returns a Core that is Ticking, or Promised.
func New(cfg Config, r Replica) Core { return Core{Config: cfg, replica: r} }

// State returns the current state.
func (c *Core) State() State {
	if c.Promised() {
		return Promised
	}
	return c.state
}

// NeedsTicks reports whether BeginTick has to be called in every tick interval.
func (c *Core) NeedsTicks() bool {
	if c.Promised() {
		return c.awaitsHeartbeat
	}
	return c.state == Ticking
}

// BeginTick reports whether the replica has to continue with TickRaft and EndTick.
func (c *Core) BeginTick(now time.Time) bool {
	switch c.State() {
	case Ticking:
		return !c.stopTicks(now)
	case Promised:
		c.tickPromised()
	case Tickless, AwaitingTurn:
	}
	return false
}

// EndTick completes a tick.
func (c *Core) EndTick(now time.Time) (resigned bool) {
	c.renewLease(now)
	c.tickUnheard()
	c.checkBacklog(now)
	return c.tickStall(now)
}

// NoteLeader is called before Replica.Leader changes, possibly to raft.None.
func (c *Core) NoteLeader(id uint64) {
	if id != c.replica.Leader() {
		c.leaderHasLease = true // until its heartbeats say otherwise
	}
	if id != raft.None {
		// The lost leader leads again, or another member was elected by a majority on which no lease depended.
		c.lostLeaderLeaseEnd = time.Time{}
	}
}

// Lead begins a leader's term. There is no lease yet, as no member has responded.
func (c *Core) Lead(members []msg.Placed, now time.Time) {
	c.endTerm()
	c.lease, c.leaseFrom = &lease{base: now, support: support{announce: c.Announce}}, now
	c.fortification = fortification{}
	c.SetMembers(members)
	for _, p := range c.followers {
		if c.Echo != nil && c.Echo(p.node).IsZero() { // PeerDown came before this term
			p.down, c.ticksOwed = true, msg.AwayTicks
		}
	}
	c.PublishMoves()
}

// StepDown ends the lease, and then releases the followers.
func (c *Core) StepDown() {
	c.endTerm()
	c.PublishMoves()
}

func (c *Core) endTerm() {
	c.EndLease()
	c.followers = nil
	if c.state == Tickless {
		c.state = Ticking
	}
}

// Step passes a message to raft, and takes from it what concerns leases.
func (c *Core) Step(m *raftpb.Message, from msg.NodeID, now time.Time) error {
	what, _, _ := decodeHeartbeat(m)
	context := m.GetContext()
	switch m.GetType() {
	case raftpb.MsgHeartbeatResp:
		m.Context = nil // raft would take it for a context of its own
	case raftpb.MsgHeartbeat:
		if m.GetTerm() >= c.replica.Term() && what != heartbeatCommit {
			c.leaderHasLease = what != heartbeatWithoutLease
		}
	case raftpb.MsgVote:
		c.respectLease(m)
	}
	if m.GetFrom() == c.replica.Leader() {
		c.unheardTicks = 0
	}
	if err := c.replica.Raft().Step(m); err != nil {
		return err
	}
	m.Context = context
	c.updatePromise(m, what, from)
	if m.GetType() != raftpb.MsgHeartbeatResp || what == heartbeatAwake {
		c.Wake()
	}
	c.recordAnswer(m, now)
	if m.GetType() == raftpb.MsgAppResp {
		c.checkBacklog(now)
	}
	if c.needsHeartbeats(m, what) {
		c.ResumeTicks()
	}
	return nil
}
