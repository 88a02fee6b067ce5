package repair

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
)

// Effect is one of the types below. If it names an event that follows at once, the effects of that event come before the next one.
type Effect interface{ effect() }

// These concern the replica itself.
type (
	// ScheduleRound asks for RoundDue after a delay.
	ScheduleRound struct{ After time.Duration }
	// StopVoting replaces the replica's core with one that neither votes nor acknowledges. VoteStopped follows at once.
	StopVoting struct{}
	// Rejoin ends any file transfer, and recovers the replica from its log. Opened follows at once.
	Rejoin struct{}
	// GiveUpVote quarantines the replica, now and after each start. VoteGivenUp follows when that is durable.
	GiveUpVote struct{ Cause Cause }
	// TransferLeadership makes way for an intact member.
	TransferLeadership struct{ To msg.NodeID }
	// ReportFetch tells the operator that the replica has begun to ask for the whole log.
	ReportFetch struct{}
)

// These are messages. All but the first go to every helper.
type (
	// RequestEntries asks one node for entries. EntriesRequested follows at once.
	RequestEntries struct {
		From  msg.NodeID
		Range wal.EntryRange

		helpers []msg.NodeID // of which the next is asked if From can't be reached
	}
	// RequestLog asks the leader for a snapshot that repeats the number.
	RequestLog struct{ Number uint64 }
	// RequestLeave asks whether the replica may leave the partition to the other one of two voters. It may not know who that is.
	RequestLeave struct{}
	// RequestRelief asks whether the group has a majority without the replica.
	RequestRelief struct{}
	// DisownFollowers has those that follow the replica look for another leader.
	DisownFollowers struct{}
	// AnnounceVoteGivenUp says that no replica of the node votes any more, up to and including a raft id.
	AnnounceVoteGivenUp struct{ UpTo uint64 }
)

// Cause is why a replica gives up its vote.
type Cause string

const (
	// Forgetful means that the log lacks what the replica has acknowledged.
	Forgetful Cause = "forgetful"
	// Leaving means that the other one of two voters continues alone.
	Leaving Cause = "leaving"
	// Cramped means that the leader's log fits on the disk only in place of the corrupt one.
	Cramped Cause = "cramped"
)

func (ScheduleRound) effect()       {}
func (StopVoting) effect()          {}
func (Rejoin) effect()              {}
func (GiveUpVote) effect()          {}
func (TransferLeadership) effect()  {}
func (ReportFetch) effect()         {}
func (RequestEntries) effect()      {}
func (RequestLog) effect()          {}
func (RequestLeave) effect()        {}
func (RequestRelief) effect()       {}
func (DisownFollowers) effect()     {}
func (AnnounceVoteGivenUp) effect() {}
