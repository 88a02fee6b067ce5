package controller

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/wal/record"
)

// A request may write as many records as Kafka allows (10,000 in QuorumController), and half the bytes that the
// metadata log accepts in one batch. A round stops accepting requests at a much lower limit, so a batch never exceeds
// the sum of both.
const (
	maxRequestRecords = 10_000
	maxRequestBytes   = 4 << 20
	fullRoundRecords  = 1_000
	fullRoundBytes    = 1 << 20
)

// randomness is the source of topic ids and of the first node of a placement.
type randomness interface{ Read([]byte) (int, error) }

// round is a group of requests that are decided together and written as one batch. Each is checked against the draft,
// which includes the changes of the requests before it. A refused request writes nothing.
type round struct {
	core   *core
	draft  *metadata.Draft
	node   configs.Node // this one, whose configs decide what a request leaves open
	random randomness

	records []record.Record
	bytes   int
	// answers are those to the requests that the records carry out.
	answers []keptAnswer
	// broker caches the values of this node's configs. It is nil until they are needed, and again after a broker config
	// changed.
	broker map[string]string
	// bounded caches the bounds by prefix in the same way. used is nil until a request adds to a topic.
	bounded map[string]configs.Bounds
	used    *usage
	// warning is that for the current request.
	warning string
	// refused holds the requests that failed as a whole.
	refused map[request]error
	// recordsLeft and bytesLeft are the remaining budget of the current request.
	recordsLeft, bytesLeft int
}

func (c *core) newRound() *round {
	return &round{core: c, draft: c.image.Draft(), node: configs.Node{ID: c.node.ID, Static: c.static}, random: c.random,
		refused: map[request]error{}}
}

func (r *round) image() *metadata.Image { return r.draft.Image() }

func (r *round) full() bool {
	return len(r.records) >= fullRoundRecords || r.bytes >= fullRoundBytes
}

// decide decides one request. It writes the resulting records, and sets the error of each refused item.
func (r *round) decide(q request) {
	if err := cmp.Or(r.core.answers.checkWithdrawn(q.Slot().Attempt), r.checkServingLevel(q)); err != nil {
		r.refuse(q, err)
		return
	}
	before := len(r.records)
	r.decideKind(q)
	q.Slot().Warning, r.warning = r.warning, ""
	if len(r.records) > before {
		r.keepAnswer(q)
	}
}

func (r *round) decideKind(q request) {
	r.recordsLeft, r.bytesLeft = maxRequestRecords, maxRequestBytes
	switch q := q.(type) {
	case *msg.CreateTopics:
		r.createTopics(q)
	case *msg.DeleteTopics:
		r.deleteTopics(q)
	case *msg.CreatePartitions:
		r.createPartitions(q)
	case *msg.AlterConfigs:
		r.alterConfigs(q)
	case *msg.AlterACLs:
		r.alterACLs(q)
	case *msg.AlterUsers:
		r.alterUsers(q)
	case *msg.AlterQuotas:
		r.alterQuotas(q)
	case *msg.AlterTokens:
		r.alterTokens(q)
	case *msg.AlterLink:
		r.alterLink(q)
	case *msg.AlterCollector:
		r.alterCollector(q)
	case *msg.AllocateProducerIDs:
		r.allocateProducerIDs(q)
	case *msg.RegisterNode:
		r.registerNode(q)
	case *msg.JoinCluster:
		r.joinCluster(q)
		r.assertJoined(q)
	case *msg.Heartbeat:
		r.stopNode(q)
	case *msg.ChangeNode:
		r.changeNode(q)
	case *msg.AlterAssignments:
		r.alterAssignments(q)
	case *msg.MoveDone:
		r.moveDone(q)
	case *msg.PartitionRecovered:
		r.partitionRecovered(q)
	case *msg.ReplicaLost:
		r.replicaLost(q)
	case *msg.RestartPartition:
		r.restartPartition(q)
	case *msg.SetReplicationFactor:
		r.setReplicationFactor(q)
	case *msg.ReportStore:
		r.reportStore(q)
	case *msg.RestoreCluster:
		r.restoreCluster(q)
	case *msg.RestoreTopic:
		r.restoreTopic(q)
	case *msg.BalanceCluster:
		r.core.balanceCluster(r, q)
	case *msg.DescribeBalance:
		r.describeBalance(q)
	case *msg.ReleasePartitions:
		r.releasePartitions(q)
	case *msg.FindAnswer:
		r.core.findAnswer(q)
	default:
		r.refuse(q, msg.Errorf(kerr.InvalidRequest, "the controller knows no request %T: ask a newer one", q))
	}
}

// refuse fails a request as a whole.
func (r *round) refuse(q request, err error) { r.refused[q] = err }

// grant writes the changes of a request, or refuses the request if they exceed its budget.
func (r *round) grant(q request, changes ...metadata.Record) {
	if err := r.write(changes, false); err != nil {
		r.refuse(q, err)
	}
}

// write applies and encodes changes that were found valid. It writes all of them, or none if the request's budget is
// exceeded. With validateOnly, it checks the budget only.
func (r *round) write(changes []metadata.Record, validateOnly bool) error {
	encoded := make([]record.Record, len(changes))
	size := 0
	for i, change := range changes {
		encoded[i] = metadata.Encode(change)
		size += len(encoded[i].Key) + len(encoded[i].Value)
	}
	if len(changes) > r.recordsLeft || size > r.bytesLeft {
		return tooLarge(len(changes), size)
	}
	r.recordsLeft -= len(changes)
	r.bytesLeft -= size
	if validateOnly {
		return nil
	}
	for _, change := range changes {
		if err := r.draft.Apply(change); err != nil {
			panic(fmt.Sprintf("controller: its own decision does not apply: %v", err))
		}
	}
	r.records = append(r.records, encoded...)
	r.bytes += size
	return nil
}

// tooMany refuses the items beyond the number that one request could be granted, since even a refused item costs the
// controller time.
func tooMany(item int) error {
	if item < maxRequestRecords {
		return nil
	}
	return msg.Errorf(kerr.PolicyViolation,
		"unable to perform an excessively large batch operation: one request may name %d items: split the request", maxRequestRecords)
}

func tooLarge(records, size int) error {
	return msg.Errorf(kerr.PolicyViolation,
		"unable to perform an excessively large batch operation: it takes %d changes in %d bytes, where one request may cause %d in %d "+
			"bytes: split the request", records, size, maxRequestRecords, maxRequestBytes)
}

// must writes a change that no client requested.
func (r *round) must(change metadata.Record) {
	r.recordsLeft, r.bytesLeft = maxRequestRecords, maxRequestBytes
	if err := r.write([]metadata.Record{change}, false); err != nil {
		panic("controller: " + err.Error())
	}
}

// drawStart picks the random position in a ring of n nodes at which a placement starts.
func (r *round) drawStart(n int) (int, error) {
	var raw [4]byte
	if err := r.draw(raw[:]); err != nil {
		return 0, err
	}
	return int(binary.BigEndian.Uint32(raw[:]) % uint32(n)), nil
}

// drawTopicID draws an unused topic id. As in Kafka, it doesn't start with a dash, because a command line would read it
// as a flag.
func (r *round) drawTopicID() (msg.TopicID, error) {
	for range 16 {
		var id msg.TopicID
		if err := r.draw(id[:]); err != nil {
			return id, err
		}
		_, taken := r.image().TopicByID(id)
		if !taken && id != (msg.TopicID{}) && id != msg.MetadataTopicID && id.String()[0] != '-' {
			return id, nil
		}
	}
	return msg.TopicID{}, msg.Errorf(kerr.UnknownServerError,
		"drawing a topic id: sixteen draws gave none that is free: the source of randomness is broken")
}

func (r *round) draw(into []byte) error {
	if n, err := r.random.Read(into); err != nil || n < len(into) {
		return msg.Errorf(kerr.UnknownServerError, "drawing %d random bytes: got %d, error %v", len(into), n, err)
	}
	return nil
}
