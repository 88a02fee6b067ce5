package msg

import "time"

// RestorePoint describes a restore point of the whole cluster (coordinator/points).
type RestorePoint struct {
	// ID begins with the time, so ids sort by age.
	ID string `json:"id"`
	// Time is when the partitions began to report, in milliseconds. The point has all that was acknowledged before.
	Time    int64  `json:"time"`
	Cluster string `json:"cluster"`
	// Root is the key of the object that lists the partitions, and RootSize its length.
	Root     string `json:"root"`
	RootSize int64  `json:"rootSize"`
	// Bytes is the size of all objects with its records, most of which it shares with other points.
	Topics     int   `json:"topics"`
	Partitions int   `json:"partitions"`
	Bytes      int64 `json:"bytes"`
	// Pause is the longest time for which a transaction's commit may have waited for it.
	Pause time.Duration `json:"pause"`
}

// PointPartition is a partition in a restore point. Remote has all its records, and ends at End. It is nil if there are none.
// No open transaction has a Commit.
type PointPartition struct {
	ID TopicPartition `json:"id"`
	ForkPoint
	// Compacted is the offset before which the objects may have gaps, or 0.
	Compacted int64       `json:"compacted,omitempty"`
	Origin    PointOrigin `json:"origin,omitzero"`
}

// PointOrigin tells the next point whether it can build on a partition's objects. A restore needs only Epoch, which is always set.
type PointOrigin struct {
	// Process is a random name of the leader's process, and Epoch its leader epoch.
	Process string `json:"process,omitempty"`
	Epoch   int32  `json:"epoch,omitempty"`
	// LastFrame is a checksum of the last frame, or 0.
	LastFrame uint32 `json:"lastFrame,omitempty"`
	// Since is the time of the last point that built on no other. Committed is the manifest of a tiered partition that it began with.
	Since     int64  `json:"since,omitempty"`
	Committed string `json:"committed,omitempty"`
	// ClosedSize is the size of the log if it was closed. It changes with compaction and with local retention.
	ClosedSize int64 `json:"closedSize,omitempty"`
}

// SameLeader reports whether a leader has led ever since the point, so that its log can't have been rolled back.
func (o PointOrigin) SameLeader(process string, epoch int32) bool {
	return o.Process == process && o.Epoch == epoch
}

// In the requests below, Point is a random number that identifies an attempt.

// TakePoint asks the actor CollectorName on the controller's node for a restore point. It is answered at once. Repeat it with
// Progress.Since until Progress.Point is set.
type TakePoint struct {
	Completion
	// Since is the earliest time that the point may have, in milliseconds, or 0 for now.
	Since    int64         `json:"since"`
	Progress PointProgress `json:"-"`
}

// PointProgress is the response to TakePoint.
type PointProgress struct {
	Since int64        `json:"since"`
	Point RestorePoint `json:"point,omitzero"`
	// Uploaded of Partitions are done in the present attempt.
	Uploaded   int `json:"uploaded"`
	Partitions int `json:"partitions"`
	// Failures counts this node's failed attempts, and Failure is the reason of the last.
	Failures int64  `json:"failures"`
	Failure  string `json:"failure,omitempty"`
}

// HoldCommits has a transaction coordinator delay its decisions to commit, for at most a second. It is answered when all earlier commits
// have their markers. With Release it ends that, and fails unless commits were held all the time.
type HoldCommits struct {
	Completion
	Point   uint64 `json:"point"`
	Release bool   `json:"release,omitempty"`
	// Held is the response to a release.
	Held time.Duration `json:"-"`
}

// PinPartitions has the actor CollectorName note the ends of partitions that its node leads, and keep their records for UploadPoint.
type PinPartitions struct {
	Completion
	Point      uint64           `json:"point"`
	Partitions []TopicPartition `json:"partitions"`
}

// UploadPoint has the actor CollectorName upload pinned partitions. It is answered within a second, and repeated for those that have not
// ended. Without partitions, it releases all pins.
type UploadPoint struct {
	Completion
	Point uint64 `json:"point"`
	Time  int64  `json:"time"`
	// Earlier has each partition's entry in an earlier point, or only its ID.
	Earlier []PointPartition    `json:"earlier"`
	Ended   []UploadedPartition `json:"-"`
}

// UploadedPartition is the result of an upload for a point. Lost means that it failed because an object is corrupt or missing.
type UploadedPartition struct {
	Entry   PointPartition `json:"entry"`
	Failure string         `json:"failure,omitempty"`
	Lost    bool           `json:"lost,omitempty"`
}

// PinLog asks a leader on this node for its log up to the high watermark.
type PinLog struct {
	Completion
	// Closed, if it is set, is the state that the partition had at the point, when it was idle. The log ends where that did.
	Closed *State
	Log    PinnedLog
}

// PinnedLog keeps a partition's records until Release, which also cancels the upload. Each method is called at most once.
type PinnedLog interface {
	// Upload does not block. It calls done on any goroutine.
	Upload(order PointOrder, done func(PointPartition, error))
	Release()
}

// PointOrder is one partition's part of an UploadPoint.
type PointOrder struct {
	Point   uint64
	Time    int64
	Process string
	Earlier PointPartition
}
