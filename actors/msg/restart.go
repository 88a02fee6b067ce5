package msg

import (
	"math"
	"time"
)

// RestartPartition asks the controller to start a partition empty, after all its replicas were lost. Only an operator can ask for it.
// The response is ELECTION_NOT_NEEDED if the partition is not lost, so a repeated request destroys nothing.
type RestartPartition struct {
	Completion
	Partition TopicPartition `json:"Partition"`
	// Empty has the raft ids of replicas that have reported nothing to continue with. All others must be gone.
	Empty []uint64 `json:"Empty"`
}

// InspectReplica asks a replica, which need not lead, what a recovery could continue with.
type InspectReplica struct {
	Completion
	Remains Remains `json:"-"`
}

// Remains is what a replica has of its partition.
type Remains struct {
	RaftID uint64 `json:"raftId"`
	Leads  bool   `json:"leads"`
	// Missing means that its log was on a disk that the node no longer has.
	Missing bool `json:"missing"`
	// Term and Index are those of its last entry. They are 0 until it has copied the log up to where it joined the group.
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
}

// epochMargin is for the elections that nobody remembers.
const epochMargin = 100_000

// FollowsLoss reports whether a leader epoch shows that its log, or the one that it was forked from, was restored or recovered.
func FollowsLoss(epoch int32) bool { return epoch >= epochMargin }

// EpochAfterLoss returns a leader epoch above all that a lost log had, since clients ignore a leader with a lower one. known is the
// highest that is remembered, and may be far too low: only the logs store epochs. So the result also grows with the minutes since 1970,
// which keeps it above the results for earlier losses, also those of a fork's source.
func EpochAfterLoss(known int32, now time.Time) int32 {
	minutes := min(now.Unix()/60, math.MaxInt32/2)
	return int32(min(max(int64(known), minutes)+epochMargin, math.MaxInt32))
}
