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
}

// epochMargin is for the elections that nobody remembers.
const epochMargin = 100_000

// EpochAfterLoss returns a leader epoch above all that a lost log had, since clients ignore a leader with a lower one. known is the
// highest that is remembered, and may be far too low: only the logs store epochs. So the result also grows with the minutes since 1970,
// which keeps it above the results for earlier losses, also those of a fork's source.
func EpochAfterLoss(known int32, now time.Time) int32 {
	minutes := min(now.Unix()/60, math.MaxInt32/2)
	return int32(min(max(int64(known), minutes)+epochMargin, math.MaxInt32))
}
