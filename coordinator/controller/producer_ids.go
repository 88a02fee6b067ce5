package controller

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// A producer keeps its id when it moves to another cluster, as after a link's failover. If that cluster had issued the same id, it would
// drop the records of one producer as duplicates of the other's. So each cluster begins at a random id, far above those of Kafka and of
// earlier releases, which count from 0. Each controller skips a random number, too: a cluster whose metadata was recovered from a
// lagging replica, or whose disks were cloned, doesn't know all ids that were issued.
const (
	// producerIDBlock is the number of producer ids that a node gets at a time, as in Kafka (KIP-730).
	producerIDBlock = 1000
	// A cluster begins at one of producerIDStarts ids from lowestProducerID on.
	lowestProducerID, producerIDStarts = 1 << 40, 1 << 52
	// producerIDSkips leaves room for 30 million changes of the controller.
	producerIDSkips = 1 << 28
	// producerIDEnd keeps ids exact in JSON, whose numbers many parsers read as doubles.
	producerIDEnd = 1 << 53
)

// allocateProducerIDs decides AllocateProducerIDs. It allocates the next block; ids that the node doesn't use are never
// allocated again.
func (r *round) allocateProducerIDs(q *msg.AllocateProducerIDs) {
	next := r.image().NextProducerID()
	if r.core.firstProducerID == 0 {
		r.core.firstProducerID = firstProducerID(next, r.core.node.Incarnation, r.core.epoch)
	}
	first := max(next, r.core.firstProducerID)
	if first > producerIDEnd-producerIDBlock {
		r.refuse(q, msg.Errorf(kerr.UnknownServerError, "allocating producer ids: all %d of them are given out", first))
		return
	}
	q.First, q.Count = first, producerIDBlock
	r.grant(q, metadata.ProducerIDsAllocated{Node: q.Node, Next: first + producerIDBlock})
}

// firstProducerID returns where a controller begins in a leader epoch. The incarnation is drawn at each start of a node, unlike the
// cluster's id, which clones share.
func firstProducerID(next int64, incarnation string, epoch int32) int64 {
	hash := sha256.Sum256(fmt.Append(nil, incarnation, "/", epoch))
	random := binary.BigEndian.Uint64(hash[:])
	if next < lowestProducerID {
		return lowestProducerID + int64(random%producerIDStarts)
	}
	return next + int64(random%producerIDSkips)
}
