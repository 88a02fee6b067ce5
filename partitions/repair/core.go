package repair

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
)

// State says whether a replica votes and acknowledges, and why not.
type State uint8

const (
	// Voting is the state of an intact replica, and of one whose corruption does not affect its vote.
	Voting State = iota
	// Stopped is the state of a replica that must not vote with the log that it has.
	Stopped
	// Suspended is the state of a replica that could vote, and abstains while it fetches the whole log.
	Suspended
	// Resuming lasts from the end of a suspension until the log is open again.
	Resuming
	// GivingUp lasts until it is durable that the replica never votes again. Nobody may be told before, as a restart would undo it.
	GivingUp
	// Quarantined is the state of a replica that waits to be replaced.
	Quarantined
)

// roundTicks is how often a replica repeats its requests.
const roundTicks = 10

// Config is what does not change while a replica's actor runs.
type Config struct {
	// Tick is the interval of raft's clock.
	Tick time.Duration
	Node msg.NodeID
	// Metadata is set for the partition with the cluster's metadata.
	Metadata bool
	// Isolated is set if the node can't exchange files with others, so that nothing can be repaired.
	Isolated bool
}

// Replica describes a replica at the time of an event.
type Replica struct {
	Now time.Time

	// Corrupt is set if the log has known corruption, which Found describes. Size is that of its files.
	Corrupt bool
	Found   wal.Corruption
	Size    int64

	// Votes is set if the replica's core takes part in its group. The other fields are those of replica.Core.
	Votes, Quarantined, Elected, OnlyMember, Dispensable bool
	Self, Applied, GivenUpTo                             uint64
	Helpers                                              []msg.NodeID

	// Fetching is set while files are being fetched, and FetchPaused for a while after that has failed.
	Fetching, FetchPaused bool
	// Patched is set if entries were replaced since the log was opened.
	Patched bool
}

// Core is the repair of one replica.
type Core struct {
	config    Config
	state     State
	scheduled bool // a round

	suspendedAt time.Time
	votesUntil  time.Time // the vote is not suspended again before that

	entries entryRequests
	whole   logRequest
}

// New returns the core of a replica whose log is about to be opened.
func New(c Config) Core { return Core{config: c} }

// Opened reports that the log was opened, and that the replica is about to be recovered from it. It may acknowledge entries from then on,
// so the answers to its earlier requests no longer count.
func (c *Core) Opened(now time.Time) {
	before := c.state
	*c = Core{config: c.config, scheduled: c.scheduled}
	switch before {
	case Resuming:
		c.votesUntil = now.Add(resumedTicks * c.config.Tick)
	case GivingUp:
		c.state = GivingUp
	}
}

// Moved reports that the replica continues with a copy of its log on another disk. That changes nothing about its vote.
func (c *Core) Moved() { c.entries = entryRequests{} }

// Replaced reports that the actor becomes a replica with another raft id.
func (c *Core) Replaced() { c.state = Voting }

// Tolerates reports whether a replica that has applied the entries up to an index may vote with this corruption.
func (c *Core) Tolerates(found wal.Corruption, applied uint64) bool {
	return c.state != Stopped && c.state != Suspended && !found.Structural && found.Last <= applied
}

// observe follows the replica's core, which may have refused to vote on its own when it was recovered.
func (c *Core) observe(r Replica) {
	switch {
	case c.state == GivingUp:
	case r.Quarantined:
		c.state = Quarantined
	case r.Votes:
		c.state = Voting
	case c.state != Suspended:
		c.state = Stopped
	}
}

// RoundDue follows ScheduleRound.
func (c *Core) RoundDue(r Replica) []Effect {
	c.scheduled = false
	c.entries.nextRound()
	return c.Check(r)
}

// Check takes the next step towards an intact log. If this replica, or an earlier one on its node, has given up its vote, it notifies the
// other members of that.
func (c *Core) Check(r Replica) (effects []Effect) {
	c.observe(r)
	if c.config.Isolated || c.state == GivingUp {
		return nil
	}
	needsRepair := c.state != Quarantined && (c.state != Voting || r.Corrupt)
	if (needsRepair || r.GivenUpTo != 0) && !c.scheduled {
		c.scheduled = true
		effects = append(effects, ScheduleRound{roundTicks * c.config.Tick})
	}
	if r.GivenUpTo != 0 {
		effects = append(effects, AnnounceVoteGivenUp{r.GivenUpTo})
	}
	switch {
	case !needsRepair || r.OnlyMember:
		return effects
	case c.state == Voting:
		return append(effects, c.repairWhileVoting(r)...)
	default:
		return append(effects, c.repairWithoutVote(r)...)
	}
}

func (c *Core) repairWhileVoting(r Replica) []Effect {
	if r.Dispensable && !c.Tolerates(r.Found, r.Applied) {
		c.state = Stopped
		return []Effect{StopVoting{}}
	}
	effects, patching := c.requestEntries(r)
	switch {
	case patching:
		return effects
	case !r.Dispensable:
		return append(effects, RequestLeave{})
	default:
		return append(effects, RequestRelief{})
	}
}

func (c *Core) repairWithoutVote(r Replica) []Effect {
	effects, patching := c.requestEntries(r)
	switch {
	case patching:
		return append(effects, DisownFollowers{})
	case r.Patched:
		return append(effects, Rejoin{})
	}
	effects = append(effects, c.requestLog(r)...)
	if c.whole.cramped {
		effects = append(effects, RequestRelief{})
	}
	return effects
}
