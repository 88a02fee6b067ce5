package transfer

import (
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
)

// Message is one of the types below. In all of them, Snapshot is the index of the last entry of an offer, File is a file as wal.Offer
// numbers them, and Member is the raft id of the replica that needs help.
type Message interface{ frame() fileFrame }

// Received is a message from another node about a partition, as an actor here gets it.
type Received struct {
	From    msg.NodeID
	ID      msg.TopicPartition
	Message Message
}

// Bytes returns the size of the piece or the entries in the message.
func (r *Received) Bytes() int { return len(r.Message.frame().bytes) }

type (
	// PieceRequest requests Count bytes from the leader's node. With a count of 0 it only asks to keep the offer open.
	PieceRequest struct {
		Snapshot, File uint64
		Offset         int64
		Count          uint32
	}
	// PieceData carries a piece.
	PieceData struct {
		Snapshot, File uint64
		Offset         int64
		Data           []byte
	}
	// PieceUnavailable answers PieceRequest when the snapshot is no longer offered, or the piece can't be read.
	PieceUnavailable struct{ Snapshot uint64 }
	// FetchAbandoned notifies the leader that the member has stopped fetching that snapshot.
	FetchAbandoned struct{ Snapshot, Member uint64 }
	// RepairRequest asks all members for the log. The one that leads offers it, with a snapshot that repeats Number. Term is the
	// member's. Followers of the sender look for another leader, and the zero value does only that.
	RepairRequest struct{ Number, Member, Term uint64 }
	// PieceRefused notifies the leader's node that a file arrived as it was sent, and fails the log's own checks.
	PieceRefused struct{ Snapshot, File uint64 }
	// LeaveRequest asks members whether they have everything that is committed, so that a corrupt one can give up its vote
	// (partitions/replica/pair.go).
	LeaveRequest struct{ Member uint64 }
	// LeaveGranted confirms a LeaveRequest.
	LeaveGranted struct{ Member uint64 }
	// VoteGivenUp notifies members that no replica of the sender's node votes any more, up to and including a raft id.
	VoteGivenUp struct{ UpTo uint64 }
)

type (
	// EntriesRequest asks any member for entries. A range of more than 65,535 arrives cut to that length.
	EntriesRequest struct{ wal.EntryRange }
	// EntriesData answers EntriesRequest with the first of these entries, or with none if the member lacks them.
	EntriesData struct {
		First, Anchor, Term uint64
		Data                []byte
	}
	// ReliefRequest asks members whether the group can do without a corrupt replica.
	ReliefRequest struct{ Member uint64 }
	// ReliefGranted confirms a ReliefRequest. Term is the one in which the sender leads, or 0.
	ReliefGranted struct{ Member, Term uint64 }
)
