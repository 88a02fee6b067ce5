package kafka

import (
	"math"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/produce"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/kafka/conn"
	"github.com/troupe/troupe/gateway/validate"
	"github.com/troupe/troupe/wal/record"
)

// Produce (0) appends one record batch to each of the request's partitions.
//
// v3: record batches of magic 2 only; transactional id. v0-2, with older magics, are advertised as in Kafka, because
// old versions of librdkafka conclude from their absence that compression is not supported (KAFKA-18659). A request in
// one of them closes the connection.
// v5: the response has the log start offset.
// v7: zstd.
// v8: the response names the invalid records (KIP-467).
// v10: NOT_LEADER_OR_FOLLOWER comes with the leader and its address (KIP-951).
// v11: TRANSACTION_ABORTABLE (KIP-890).
// v12: a producer's first batch registers the partition with its transaction, without AddPartitionsToTxn (KIP-890).
// v13: topics by id (KIP-516).
//
// The request's timeout bounds how long the other replicas may take. It is ignored without acks=all, because some
// clients send 100 ms, or 0. A request for more than 512 partitions begins its appends as earlier ones end, unless acks is 0.
// A timeout sheds those that have not begun.
//
// A request with acks=0 gets no reply. If a partition rejects its batch, the connection is closed, so that the client
// notices.
//
// Whether a transactional batch belongs to an open transaction is checked by the partition, which asks the transaction
// coordinator about a producer's first batch. In a request without a transactional id such a batch makes the whole request
// fail with TRANSACTIONAL_ID_AUTHORIZATION_FAILED, as in Kafka.
//
// The stages: the batches are validated here, on the connection's goroutine, in parallel for all connections. Then
// each batch is posted to its partition, in the order of the requests, after which the connection may handle its next
// request. Finally the partitions answer, in any order.
func init() {
	a := register(3, 13, (*Server).produce)
	a.advertisedMin = 0
	a.pipelined, a.inPlace = true, true
	a.maxBytes, a.maxElements = math.MaxInt32, maxProduceElements
}

// maxProduceElements bounds the topics and partitions of one request together. No client sends as many.
const maxProduceElements = 100_000

// produceRequest is the state of one Produce request. It implements msg.AppendSink.
type produceRequest struct {
	server  *Server
	call    *conn.Call
	frame   *conn.Frame // holds the bytes of the batches
	number  int         // among the connection's Produce requests
	acks    int16
	resp    *kmsg.ProduceResponse
	appends []producedBatch
	checks  validate.Request
	// transaction is that of the request's transactional batches, or nil.
	transaction *msg.AppendTransaction
	// conditional means that the request has model.ConditionalTag.
	conditional bool
	// Only the connection's goroutine uses reposter.
	reposter msg.Reposter

	mu       sync.Mutex
	finished bool // answered or timed out: only the connection's writer may use resp
	timer    clock.Timer
	window   appendWindow
}

// producedBatch is the batch of one partition.
type producedBatch struct {
	msg.Append
	batch     [1]record.Batch // backing array of Append.Batches
	partition msg.TopicPartition
	target    msg.Partition
	out       *kmsg.ProduceResponseTopicPartition
	isCounted bool
}

func (s *Server) produce(c *conn.Call, req *kmsg.ProduceRequest) {
	s.chargeProduce(c)
	p := &produceRequest{server: s, call: c, frame: c.Frame(), acks: req.Acks, resp: req.ResponseKind().(*kmsg.ProduceResponse)}
	if batch, identified := findTag(&req.UnknownTags, model.IdentifiedTag); identified {
		p.appendIdentified(req, batch)
		return
	}
	p.checks.Memory = c
	p.number = p.rejected().beginRequest()
	p.setTransaction(req)
	_, p.conditional = findTag(&req.UnknownTags, model.ConditionalTag)
	if batch, tagged := findTag(&req.UnknownTags, model.ValidateTag); tagged {
		p.validateOnly(req, batch)
		return
	}
	p.validate(req)
	if len(p.appends) == 0 {
		p.answer()
		return
	}
	if req.Acks == 0 {
		s.noteUnacknowledgedRecords(c)
	}
	timeout := time.Duration(math.MaxInt64)
	p.mu.Lock()
	if req.Acks == -1 {
		timeout = requestTimeout(req.TimeoutMillis)
		p.timer = s.Clock.AfterFunc(timeout, p.expire)
	}
	p.window = newAppendWindow(len(p.appends), req.Acks, timeout, c.Arrived())
	p.mu.Unlock()
	p.post()
}

// setTransaction keeps the transactional id, which must be a copy: the partition may need it after the frame is released.
func (p *produceRequest) setTransaction(req *kmsg.ProduceRequest) {
	if req.TransactionID == nil {
		return
	}
	p.transaction = &msg.AppendTransaction{TransactionalID: strings.Clone(*req.TransactionID), Version: msg.TransactionV1}
	if req.Version >= 12 {
		p.transaction.Version = msg.TransactionV2
	}
}

// validate checks each partition's batch, and fills in the errors of those that are rejected.
func (p *produceRequest) validate(req *kmsg.ProduceRequest) {
	total := 0
	for i := range req.Topics {
		total += len(req.Topics[i].Partitions)
	}
	p.appends = make([]producedBatch, 0, total)
	outs := make([]kmsg.ProduceResponseTopicPartition, total)
	p.resp.Topics = make([]kmsg.ProduceResponseTopic, len(req.Topics))
	image, now := p.server.Image(), p.server.Clock.Now()
	requestRefusal := p.checkTransactionalID(req)
	for i := range req.Topics {
		requested, topicOut := &req.Topics[i], &p.resp.Topics[i]
		topicOut.Topic, topicOut.TopicID = requested.Topic, requested.TopicID
		topicOut.Partitions, outs = outs[:len(requested.Partitions):len(requested.Partitions)], outs[len(requested.Partitions):]
		topic, refused := p.findTopic(image, requested)
		if requestRefusal != nil {
			refused = requestRefusal
		}
		for j := range requested.Partitions {
			yieldInBulk(j)
			out := &topicOut.Partitions[j]
			out.Default()
			out.Partition, out.BaseOffset, out.LogAppendTime, out.LogStartOffset = requested.Partitions[j].Partition, -1, -1, -1
			if refused != nil {
				p.setError(out, refused)
				continue
			}
			p.validatePartition(image, topic, &requested.Partitions[j], out, now)
			if out.ErrorCode != 0 {
				p.noteUnposted(topic.ID, &requested.Partitions[j], out.ErrorCode)
			}
		}
	}
}

// checkTransactionalID returns a refusal for a request that has transactional records, but no transactional id, or one that
// the client may not use. Else it returns nil.
func (p *produceRequest) checkTransactionalID(req *kmsg.ProduceRequest) *validate.Refusal {
	text := "the request has transactional records and no transactional id"
	if id := req.TransactionID; id != nil {
		if rights.ProduceInTransaction.Allows(p.server.Authority, p.call.Client(), *id) {
			return nil
		}
		text = *missing(rights.ProduceInTransaction, "the transactional id")
	}
	for i := range req.Topics {
		for j := range req.Topics[i].Partitions {
			if b, _, err := record.Next(req.Topics[i].Partitions[j].Records); err == nil && b.Transactional() {
				return validate.Refuse(kerr.TransactionalIDAuthorizationFailed, text)
			}
		}
	}
	return nil
}

// findTopic finds the topic to write to, or returns why it can't be written.
func (p *produceRequest) findTopic(image *metadata.Image, requested *kmsg.ProduceRequestTopic) (*metadata.Topic, *validate.Refusal) {
	name := requested.Topic
	if p.call.Version >= 13 {
		topic, found := image.TopicByID(requested.TopicID)
		if !found {
			return nil, &validate.Refusal{Code: kerr.UnknownTopicID}
		}
		name = topic.Name
	}
	if !rights.Produce.Allows(p.server.Authority, p.call.Client(), name) {
		return nil, validate.Refuse(rights.Produce.Code(), *missing(rights.Produce, "the topic"))
	}
	if p.acks < -1 || p.acks > 1 {
		return nil, validate.Refuse(kerr.InvalidRequiredAcks, "acks must be -1, 0 or 1")
	}
	topic, _ := image.Topic(name)
	return topic, produce.CheckTopic(topic)
}

func (p *produceRequest) validatePartition(image *metadata.Image, topic *metadata.Topic, requested *kmsg.ProduceRequestTopicPartition,
	out *kmsg.ProduceResponseTopicPartition, now time.Time) {
	partition := msg.TopicPartition{Topic: topic.ID, Partition: requested.Partition}
	target, refusal := produce.Target(p.server.Directory, p.server.Node, topic, requested.Partition, now)
	if refusal != nil {
		p.redirect(out, refusal.Code, partition)
		p.setError(out, refusal)
		return
	}
	noteServed(p.call, topic, requested.Partition)
	config := p.server.configs.Topic(image, topic)
	if config.StoredBatches {
		p.validateStored(partition, target, config, requested, out)
		return
	}
	at, records := validate.RegistryPosition(topic.Name, requested.Records)
	batch, refusal := p.validateBatch(records, config, now)
	if refusal == nil && config.Placement.Partitions > 0 {
		refusal = p.server.Broker.Queues().Of(topic, requested.Partition).CheckPlacement(&p.checks, batch, config)
	}
	var conditions *msg.Conditions
	if refusal == nil {
		batch, refusal = p.checks.ReadConditions(batch, config, p.conditional, &conditions)
	}
	if refusal == nil {
		refusal = p.checks.AwaitSchemas(batch, topic.Name, config, p.server.Schemas)
	}
	if refusal != nil {
		p.setError(out, refusal)
		return
	}
	p.appends = append(p.appends, producedBatch{partition: partition, target: target, out: out, batch: [1]record.Batch{batch}})
	a := &p.appends[len(p.appends)-1]
	a.Append = msg.Append{Batches: a.batch[:], Acks: p.acks, LeaderEpoch: -1, Conditions: conditions, Sink: p, Slot: len(p.appends) - 1}
	a.Expected, a.FollowsRejected = at, p.rejected().before(p.number, partition, batch) != nil
	if batch.Transactional() {
		a.Transaction = p.transaction
	}
}

// validateStored adds the batches of a backup that is being restored, or of a topic that is being imported or linked.
func (p *produceRequest) validateStored(partition msg.TopicPartition, target msg.Partition, config *msg.TopicConfig,
	requested *kmsg.ProduceRequestTopicPartition, out *kmsg.ProduceResponseTopicPartition) {
	if config.Linked && !p.call.Client().IsLink() {
		p.setError(out, validate.RefuseLinked(config, p.transaction != nil))
		return
	}
	records := requested.Records
	var at *int64
	if config.Imported {
		var refusal *validate.Refusal
		if at, records, refusal = validate.Position(records); refusal != nil {
			p.setError(out, refusal)
			return
		}
	}
	batches, refusal := p.checks.Stored(records)
	if refusal != nil {
		p.setError(out, refusal)
		return
	}
	p.server.Broker.Queues().ForgetIDs(partition)
	p.appends = append(p.appends, producedBatch{partition: partition, target: target, out: out})
	p.appends[len(p.appends)-1].Append = msg.Append{Batches: batches, Acks: p.acks, LeaderEpoch: -1, Expected: at, Stored: true, Sink: p,
		Slot: len(p.appends) - 1}
}

// validateBatch does the checks of a partition's records that don't depend on the partition's state, and returns the
// batch as it is to be stored.
func (p *produceRequest) validateBatch(records []byte, config *msg.TopicConfig, now time.Time) (record.Batch, *validate.Refusal) {
	b, refusal := validate.ReadFor(records, config)
	if refusal != nil {
		return nil, refusal
	}
	if b.Compression() == record.Zstd && p.call.Version < 7 {
		return nil, validate.Refuse(kerr.UnsupportedCompressionType, "zstd needs Produce version 7")
	}
	return p.checks.Admit(b, config, now)
}

// Appended records a partition's answer.
func (p *produceRequest) Appended(a *msg.Append) {
	p.mu.Lock()
	if !p.finished {
		p.recordResult(a)
	}
	resumes := p.window.noteResult(p.server.Clock)
	complete := p.window.ended == len(p.appends) && !p.finished
	p.finished = p.finished || complete
	if p.finished && p.window.ended == p.window.posted { // the slowest partition, also after a timeout
		p.server.Activity.Appended(a, p.call.Arrived())
	}
	p.mu.Unlock()
	p.frame.Release() // the call still holds the frame, until its reply is written
	if complete {
		p.answer()
	} else if resumes {
		p.call.Resume(p.post)
	}
}

func (p *produceRequest) recordResult(a *msg.Append) {
	b := &p.appends[a.Slot]
	if a.Err != nil {
		refusal := p.excuseGap(b, validate.RefuseError(a.Err))
		if a.Transaction != nil {
			refusal.Code = produceTransactionError(refusal.Code, p.call.Version)
		}
		p.rejected().note(p.number, b.partition, b.batch[0], refusal.Code)
		p.redirect(b.out, refusal.Code, b.partition)
		p.setError(b.out, refusal)
		return
	}
	p.rejected().noteAppended(b.partition, b.batch[0])
	b.out.BaseOffset, b.out.LogAppendTime, b.out.LogStartOffset = a.Base, a.AppendTime, a.LogStart
}

var produceErrors = transactionErrors{fenced: never, abortable: 11}

// produceTransactionError replaces the errors of transaction coordinators, which producers don't expect here.
// NOT_ENOUGH_REPLICAS makes them send the batch again, without a request for new metadata.
func produceTransactionError(err *kerr.Error, version int16) *kerr.Error {
	switch err {
	case kerr.CoordinatorLoadInProgress, kerr.CoordinatorNotAvailable, kerr.NotCoordinator:
		return kerr.NotEnoughReplicas
	case kerr.ConcurrentTransactions:
		if version < 12 {
			return kerr.NotEnoughReplicas
		}
	}
	return kerr.TypedErrorForCode(produceErrors.code(err, version))
}

// answer ends the call. The response must not be changed afterwards.
func (p *produceRequest) answer() {
	p.mu.Lock()
	p.finished = true
	if p.timer != nil {
		p.timer.Stop()
	}
	p.window.endPause()
	p.mu.Unlock()
	p.countRejected()
	if p.acks != 0 {
		p.call.Reply(p.resp)
		return
	}
	for _, t := range p.resp.Topics {
		for _, out := range t.Partitions {
			if out.ErrorCode != 0 {
				p.call.Hangup("a produce with acks=0 failed: " + kerr.TypedErrorForCode(out.ErrorCode).Message)
				return
			}
		}
	}
	p.call.Drop()
}

// setError sets a partition's error: code, message and invalid records.
func (p *produceRequest) setError(out *kmsg.ProduceResponseTopicPartition, refusal *validate.Refusal) {
	p.call.Failed(refusal.Code.Code)
	out.ErrorCode = refusal.Code.Code
	if refusal.Message != "" {
		out.ErrorMessage = &refusal.Message
	}
	for i := range refusal.Records {
		r := &refusal.Records[i]
		out.ErrorRecords = append(out.ErrorRecords,
			kmsg.ProduceResponseTopicPartitionErrorRecord{RelativeOffset: r.Index, ErrorMessage: &r.Message})
	}
}

// redirect adds the partition's leader and its address to a NOT_LEADER_OR_FOLLOWER answer, from v10 on (KIP-951).
func (p *produceRequest) redirect(out *kmsg.ProduceResponseTopicPartition, err *kerr.Error, partition msg.TopicPartition) {
	if p.call.Version < 10 || err.Code != kerr.NotLeaderForPartition.Code {
		return
	}
	leadership := p.server.Broker.Leadership(partition)
	out.CurrentLeader.LeaderID, out.CurrentLeader.LeaderEpoch = leadership.Leader, leadership.Epoch
	for i := range p.resp.Brokers {
		if p.resp.Brokers[i].NodeID == leadership.Leader {
			return
		}
	}
	if node, at, ok := p.server.aliveNodeEndpoint(p.server.Image(), leadership.Leader, p.call.Listener); ok {
		p.resp.Brokers = append(p.resp.Brokers, kmsg.ProduceResponseBroker{NodeID: node.ID, Host: at.Host, Port: at.Port,
			Rack: rackOf(node)})
	}
}
