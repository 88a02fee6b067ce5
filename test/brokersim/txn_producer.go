package brokersim

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
)

// txnProducer is a transactional producer. It uses the nodes' Kafka API in one of the two versions of the protocol of
// transactions: a producer of the first one registers partitions and keeps its epoch, one of the second one gets a new
// epoch with every transaction.
type txnProducer struct {
	*script
	id      string // the transactional id
	version msg.TransactionVersion
	timeout time.Duration
	// producer and epoch come from the coordinator. producer is -1 before that, and after the producer was fenced.
	producer    int64
	epoch       int16
	coordinator *node
	leaders     map[msg.TopicPartition]*node
	lines       map[*node]*asker
	sequences   map[msg.TopicPartition]int32
	// added are the partitions that were registered with the open transaction.
	added map[msg.TopicPartition]bool
	// uncertain means that a batch was given up whose outcome is unknown, so the producer needs a new epoch.
	uncertain bool
	txn       *transaction
}

func newTxnProducer(s *script, id string) *txnProducer {
	p := &txnProducer{script: s, id: id, version: msg.TransactionVersion(1 + s.random.IntN(2)), producer: -1, epoch: -1,
		timeout: []time.Duration{2, 5, 30}[s.random.IntN(3)] * time.Second,
		leaders: map[msg.TopicPartition]*node{}, lines: map[*node]*asker{}}
	s.trace("transactional id %s, version %d, time-out %v", id, p.version, p.timeout)
	return p
}

// These are the ways in which a request can fail.
var (
	errAgain  = errors.New("the client must try again")
	errAbort  = errors.New("the client must abort the transaction")
	errFenced = errors.New("the client is fenced")
	errGaveUp = errors.New("the client has given up, and does not know the outcome")
)

var txnErrors = map[error][]*kerr.Error{
	errAgain: {kerr.NotCoordinator, kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.ConcurrentTransactions,
		kerr.NotLeaderForPartition, kerr.UnknownTopicOrPartition, kerr.LeaderNotAvailable, kerr.RequestTimedOut, kerr.NotEnoughReplicas,
		kerr.NotEnoughReplicasAfterAppend, kerr.KafkaStorageError, kerr.UnknownTopicID, kerr.FencedLeaderEpoch, kerr.UnknownLeaderEpoch,
		kerr.UnstableOffsetCommit},
	errAbort: {kerr.TransactionAbortable, kerr.InvalidTxnState, kerr.OutOfOrderSequenceNumber, kerr.IllegalGeneration, kerr.UnknownMemberID,
		kerr.StaleMemberEpoch, kerr.FencedMemberEpoch, kerr.RebalanceInProgress, kerr.GroupIDNotFound, kerr.OperationNotAttempted},
	errFenced: {kerr.ProducerFenced, kerr.InvalidProducerEpoch, kerr.InvalidProducerIDMapping, kerr.UnknownProducerID},
}

// verdict returns what a client does about an error code. Any code that it can't handle is a violation.
func (p *txnProducer) verdict(q kmsg.Request, code int16) error {
	if code == 0 || code == kerr.DuplicateSequenceNumber.Code {
		return nil
	}
	for verdict, all := range txnErrors {
		for _, e := range all {
			if e.Code == code {
				return verdict
			}
		}
	}
	p.cluster.violated("transaction errors", "%s: %s was answered with %v, which tells a client nothing", p.name, kmsg.NameForKey(q.Key()),
		kerr.ErrorForCode(code))
	return errAbort
}

// ask sends a request to a node, and returns nil if it is not answered in time.
func (p *txnProducer) ask(n *node, q kmsg.Request) (answer kmsg.Response) {
	line := p.lines[n]
	if line == nil || line.wire.closed {
		var err error
		if line, err = p.cluster.asker(n, p.name); err != nil {
			return nil
		}
		p.lines[n] = line
	}
	timeout := requestTimeout
	if _, joins := q.(*kmsg.JoinGroupRequest); joins {
		timeout += classicRebalance
	}
	p.wait(func(wake func()) {
		waits := true
		p.cluster.clock.AfterFunc(timeout, func() {
			if waits {
				line.wire.close()
				wake()
			}
		})
		line.ask(q, func(r kmsg.Response) {
			if waits {
				waits, answer = false, r
				wake()
			}
		})
	})
	return answer
}

// patience is how long a request is repeated.
const patience = 12 * time.Second

// call sends a request until it succeeds or must not be repeated. find returns where to, or nil. forget is called after
// a failure, as the request may belong elsewhere. The first return value is nil if no node has answered.
func (p *txnProducer) call(find func() *node, forget func(), q kmsg.Request, code func(kmsg.Response) int16) (kmsg.Response, error) {
	for began := p.cluster.Now(); ; p.sleep(retryAfter) {
		if n := find(); n != nil {
			if r := p.ask(n, q); r != nil {
				if err := p.verdict(q, code(r)); !errors.Is(err, errAgain) {
					return r, err
				}
			}
			forget()
		}
		if p.cluster.Now()-began > patience {
			return nil, errGaveUp
		}
	}
}

// coordinate sends a request to the transaction coordinator.
func (p *txnProducer) coordinate(q kmsg.Request, code func(kmsg.Response) int16) (kmsg.Response, error) {
	return p.call(func() *node {
		if p.coordinator == nil {
			p.coordinator = p.findCoordinator(p.id, 1)
		}
		return p.coordinator
	}, func() { p.coordinator = nil }, q, code)
}

// findCoordinator asks a random node for the coordinator of a transactional id (type 1) or a group (type 0).
func (p *txnProducer) findCoordinator(key string, kind int8) *node {
	n := p.cluster.nodes[p.random.IntN(len(p.cluster.nodes))]
	if !n.running() {
		return nil
	}
	q := kmsg.NewPtrFindCoordinatorRequest()
	q.Version, q.CoordinatorKey, q.CoordinatorType = 3, key, kind
	r, ok := p.ask(n, q).(*kmsg.FindCoordinatorResponse)
	if !ok || r.ErrorCode != 0 {
		return nil
	}
	p.cluster.watchCoordinators()
	return p.cluster.node(int(r.NodeID))
}

// init gets a producer id and an epoch. If the producer continues, it keeps its place, otherwise it is the successor of
// all that had the transactional id before.
func (p *txnProducer) init(continues bool) error {
	q := kmsg.NewPtrInitProducerIDRequest()
	q.Version, q.TransactionalID, q.TransactionTimeoutMillis = 5, &p.id, int32(p.timeout.Milliseconds())
	if continues {
		q.ProducerID, q.ProducerEpoch = p.producer, p.epoch
	}
	r, err := p.coordinate(q, func(r kmsg.Response) int16 { return r.(*kmsg.InitProducerIDResponse).ErrorCode })
	if err != nil {
		return err
	}
	got := r.(*kmsg.InitProducerIDResponse)
	p.continueWith(got.ProducerID, got.ProducerEpoch)
	p.uncertain = false
	p.trace("has producer id %d and epoch %d", p.producer, p.epoch)
	p.cluster.txns.initialised(p.producer, p.epoch)
	return nil
}

// continueWith uses another epoch or producer id, with which sequences begin again.
func (p *txnProducer) continueWith(producer int64, epoch int16) {
	if p.producer != producer || p.epoch != epoch {
		p.producer, p.epoch, p.sequences = producer, epoch, map[msg.TopicPartition]int32{}
	}
}

// end commits or aborts the transaction.
func (p *txnProducer) end(commit bool) error {
	if p.version < msg.TransactionV2 && len(p.added) == 0 {
		p.txn.outcome = txnAborted
		return nil
	}
	q := kmsg.NewPtrEndTxnRequest()
	q.Version, q.TransactionalID, q.ProducerID, q.ProducerEpoch, q.Commit = 4, p.id, p.producer, p.epoch, commit
	if p.version >= msg.TransactionV2 {
		q.Version = 5
	}
	if p.txn.outcome = txnAborting; commit {
		p.txn.outcome = txnCommitting
	}
	p.cluster.txns.repeatEnd(p, q)
	r, err := p.coordinate(q, func(r kmsg.Response) int16 { return r.(*kmsg.EndTxnResponse).ErrorCode })
	p.trace("ended transaction %d, commit %v: %v", p.txn.number, commit, err)
	if err != nil {
		return err
	}
	if p.txn.outcome = txnAborted; commit {
		p.txn.outcome = txnCommitted
	}
	if got := r.(*kmsg.EndTxnResponse); q.Version >= 5 {
		p.continueWith(got.ProducerID, got.ProducerEpoch)
	}
	return nil
}

// transact runs a transaction, and reports whether it was committed. body writes its records.
func (p *txnProducer) transact(body func() error) bool {
	if p.producer < 0 {
		if err := p.init(false); err != nil {
			p.trace("gets no producer id: %v", err)
			return false
		}
	}
	p.added, p.txn = map[msg.TopicPartition]bool{}, p.cluster.txns.begin(p)
	err := body()
	switch {
	case err == nil:
		if err = p.end(true); err == nil {
			return true
		}
	case errors.Is(err, errFenced):
	default:
		p.uncertain = p.uncertain || errors.Is(err, errGaveUp)
		err = p.end(false)
	}
	if err == nil && p.uncertain && p.version < msg.TransactionV2 {
		err = p.init(true)
	}
	if err != nil {
		p.trace("has to begin again: %v", err)
		p.producer, p.epoch = -1, -1
	}
	return false
}
