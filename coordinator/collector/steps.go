package collector

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/points"
	"github.com/troupe/troupe/wal/objects"
	"github.com/troupe/troupe/wal/remote"
)

// step is an effect, and what the core does once that has succeeded. There is one at a time. Its functions must not be called
// concurrently.
type step struct {
	effect any
	then   func(now time.Time) error
}

// The effects.
type (
	// commit sends msg.AlterCollector.
	commit struct {
		state   msg.CollectorState
		covered uint64
	}
	put  struct{ key string }
	list struct {
		prefix string
		visit  func(objects.Info)
	}
	// report sends msg.ReportObjects to the leaders. It succeeds even if some don't respond.
	report struct {
		partitions []msg.TopicPartition
		visit      func(msg.ObjectReport)
	}
	// read visits every key that the manifests keep alive.
	read struct {
		manifests []remote.Ref
		visit     func(key string)
		audit     *audit
	}
	// readEnds sets the offset after the last record of each suspect.
	readEnds struct {
		suspects []suspect
		into     []int64
	}
	remove struct{ keys []string }
	// writeResult sets the size in stored.
	writeResult struct {
		stored *remote.Ref
		result *result
	}
	readResult struct {
		stored remote.Ref
		into   *result
	}
)

// The effects of restore points.
type (
	listPoints struct{ into *[]points.Declaration }
	readPoint  struct {
		declared points.Declaration
		visit    func(msg.RestorePoint, *points.Root)
		// audit is that of a round, which continues without a point that is lost. It may be nil.
		audit *audit
	}
	// barrier pins the partitions of one stage after another, while the coordinators hold commits. It sets leaders and pause.
	barrier struct {
		point        uint64
		coordinators []msg.TopicPartition
		stages       [][]msg.TopicPartition
		leaders      map[msg.TopicPartition]msg.NodeID
		pause        time.Duration
	}
	uploadPoint struct {
		requests map[msg.NodeID]*msg.UploadPoint
	}
	// unpin waits for no response.
	unpin struct {
		point uint64
		nodes []msg.NodeID
	}
	// writeRoot sets the point's RootSize.
	writeRoot struct {
		image      *metadata.Image
		partitions []msg.PointPartition
		point      *msg.RestorePoint
	}
	declare struct{ point msg.RestorePoint }
)

const (
	// requestsAtOnce is the number of manifests that a step reads, or of objects that it deletes, in parallel.
	requestsAtOnce = 16
	// reportsAtOnce is the number of partitions that report in one step.
	reportsAtOnce = 2000
)
