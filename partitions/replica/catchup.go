package replica

import (
	"errors"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"github.com/troupe/troupe/wal"
)

// Throttle limits the entries that a leader reads from its files for learners, which is what replicas are while they move. Voters are
// never throttled, as commits may depend on them.
type Throttle interface {
	// Limited reports whether there is a limit. The other methods are called only if there is.
	Limited() bool
	// Waits reports whether it is too early to call Admit.
	Waits() bool
	// Admit reports whether that many bytes may be sent now.
	Admit(bytes int) bool
}

// A learner without entries gets a log of more bytes than this as files, since its own node's limit applies only to these. The
// smaller size is for a leader that has a limit itself, and so expects one there.
const (
	newReplicaFilesFrom = 4 << 20
	throttledFilesFrom  = 64 << 10
)

// framesToSend reads frames for a member that is behind. After wal.ErrCompacted, raft asks for a snapshot. If it gets none, or no frames,
// it tries again with the next heartbeat.
func (c *Core) framesToSend(lo, hi uint64, maxBytes int) ([]wal.Frame, error) {
	if lo > c.applied { // raft may need these itself
		return c.Log.Frames(lo, hi, maxBytes)
	}
	moves := c.Throttle != nil && c.onlyLearnersNeed(lo)
	limited, filesFrom := moves && c.Throttle.Limited(), int64(newReplicaFilesFrom)
	if limited {
		filesFrom = throttledFilesFrom
	}
	if c.farBehind(lo) || moves && lo == 1 && totalBytes(c.Log.Segments()) > filesFrom {
		return nil, wal.ErrCompacted
	}
	if limited && c.Throttle.Waits() {
		return nil, nil
	}
	frames, err := c.Log.Frames(lo, hi, maxBytes)
	if errors.As(err, new(*wal.DamagedError)) { // the member waits until they are repaired
		return nil, wal.ErrCompacted
	}
	bytes := 0
	for _, f := range frames {
		bytes += len(f)
	}
	if limited && !c.Throttle.Admit(bytes) {
		return nil, nil
	}
	return frames, err
}

// onlyLearnersNeed reports whether the entry at index is the next one for a learner, and for no voter that may respond. Raft does not
// say for whom it reads.
func (c *Core) onlyLearnersNeed(index uint64) bool {
	var learner, voter bool
	c.rn.WithProgress(func(_ uint64, _ raft.ProgressType, p tracker.Progress) {
		if p.Next == index {
			learner, voter = learner || p.IsLearner, voter || !p.IsLearner && p.RecentActive
		}
	})
	return learner && !voter
}
