package sim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/wal/record"
)

// readPosition is how far an instance has come in a partition.
type readPosition struct {
	// requested is the offset of its last fetch, and delivered the end of the last response with records.
	requested, delivered int64
	// committed is the highest offset that it has tried to commit, and received the highest value of delivered.
	committed, received int64
}

// deliveryTime is about how long a client takes to hand fetched records to its application.
const deliveryTime = 300 * time.Millisecond

// handle implements proxy.Handler.
func (i *commandInstance) handle(ctx context.Context, request kmsg.Request, forward func() kmsg.Response) kmsg.Response {
	i.connected.Store(true)
	rejection, lose := i.trial.disturbKafka(i.name, request)
	if rejection != nil {
		return rejection
	}
	if response := i.serve(ctx, request, forward); !lose {
		return response
	}
	return nil
}

func (i *commandInstance) serve(ctx context.Context, request kmsg.Request, forward func() kmsg.Response) kmsg.Response {
	i.trial.timeline.sawRequest(i.name, request)
	switch q := request.(type) {
	case *kmsg.FetchRequest:
		return i.fetch(ctx, q, forward)
	case *kmsg.ProduceRequest:
		return i.produce(ctx, q, forward)
	case *kmsg.OffsetCommitRequest:
		response := i.watchCommit(q, forward)
		if !isAccepted(response) {
			i.excused.Store(true)
		}
		return response
	case *kmsg.TxnOffsetCommitRequest:
		i.reconnected.Store(false)
	case *kmsg.ApiVersionsRequest:
		if librdkafkaNames.MatchString(q.ClientSoftwareName) {
			i.usesLibrdkafka.Store(true)
		}
	case *kmsg.JoinGroupRequest:
		i.joining.Store(true)
		i.sawJoin(q.Group, q.InstanceID)
	case *kmsg.SyncGroupRequest:
		i.joining.Store(false)
	case *kmsg.ConsumerGroupHeartbeatRequest:
		i.sawJoin(q.Group, q.InstanceID)
	case *kmsg.InitProducerIDRequest:
		if q.TransactionalID != nil {
			i.excused.Store(true) // any rebalance may fence it
			i.stage.broker.addProducer(*q.TransactionalID, i)
			i.transactionTimeout.Store(int64(q.TransactionTimeoutMillis) * int64(time.Millisecond))
		}
	case *kmsg.SASLHandshakeRequest:
		i.trial.abort("instance %s authenticates, and the temporary cluster has no users: set security.protocol=PLAINTEXT", i.name)
	case *kmsg.ShareGroupHeartbeatRequest, *kmsg.StreamsGroupHeartbeatRequest:
		i.trial.abort("instance %s joins a share or streams group: only the group protocols classic and consumer can be searched", i.name)
	}
	response := forward()
	i.sawTopics(response)
	switch r := response.(type) {
	case *kmsg.JoinGroupResponse:
		q := request.(*kmsg.JoinGroupRequest)
		i.addMember(commandMember{group: q.Group, id: r.MemberID, keepsPlace: q.InstanceID != nil})
	case *kmsg.ConsumerGroupHeartbeatResponse:
		i.sawHeartbeat(request.(*kmsg.ConsumerGroupHeartbeatRequest), r)
	case *kmsg.HeartbeatResponse:
		if r.ErrorCode == kerr.RebalanceInProgress.Code {
			i.trial.sawRevocation(i.name)
		} else if r.ErrorCode != 0 {
			i.excused.Store(true)
		}
	case *kmsg.EndTxnResponse:
		i.sawTransactionEnd(request.(*kmsg.EndTxnRequest).Commit && r.ErrorCode == 0)
	}
	return response
}

func (i *commandInstance) sawHeartbeat(q *kmsg.ConsumerGroupHeartbeatRequest, r *kmsg.ConsumerGroupHeartbeatResponse) {
	const leavesTemporarily = -2
	m := commandMember{group: q.Group, id: q.MemberID}
	if r.ErrorCode != 0 {
		i.excused.Store(true)
	}
	if r.MemberID != nil {
		m.id = *r.MemberID
	}
	if q.MemberEpoch == leavesTemporarily {
		i.mu.Lock()
		delete(i.members, m)
		i.mu.Unlock()
		m.keepsPlace = true
	}
	i.addMember(m)
}

func (i *commandInstance) sawJoin(group string, staticID *string) {
	s := i.stage
	s.broker.prepareGroup(group, s.command.topics(), s.addedPartition())
	if staticID != nil {
		s.mu.Lock()
		slot, taken := s.staticSlots[*staticID]
		s.staticSlots[*staticID] = i.slot
		s.mu.Unlock()
		if taken && slot != i.slot {
			i.trial.abort("instances %s and %s share the group.instance.id %q: derive it from TROUPE_SIM_INSTANCE", slot, i.slot, *staticID)
		}
	}
	i.inspect.Do(i.beginConsuming)
}

func (i *commandInstance) beginConsuming() {
	if i.tree.HasForeignClient() && !i.killed.Load() && !i.stopping.Load() {
		i.trial.abort("the process that has connected for instance %s is out of reach of signals: run the application directly, and not "+
			"as another user or through a daemon such as Docker's or Gradle's", i.name)
	}
	i.relayed.Store(i.tree.IsRelayed())
	i.stage.occupyOthers(i)
	i.consumes.Store(true)
}

// movePosition changes the instance's position in a partition, and returns the one before.
func (i *commandInstance) movePosition(p client.TopicPartition, move func(*readPosition)) readPosition {
	i.mu.Lock()
	defer i.mu.Unlock()
	before := i.positions[p]
	after := before
	move(&after)
	i.positions[p] = after
	return before
}

// reads reports whether the instance has a position in a topic.
func (i *commandInstance) reads(topic string) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	for p := range i.positions {
		if p.Topic == topic {
			return true
		}
	}
	return false
}

func (i *commandInstance) fetch(ctx context.Context, q *kmsg.FetchRequest, forward func() kmsg.Response) kmsg.Response {
	i.inspect.Do(i.beginConsuming)
	for _, t := range q.Topics {
		for _, part := range t.Partitions {
			p, offset := i.stage.broker.partition(t.Topic, t.TopicID, part.Partition), part.FetchOffset
			before := i.movePosition(p, func(at *readPosition) { at.requested = offset })
			if offset < before.requested || offset > max(before.requested, before.delivered) {
				text := fmt.Sprintf("%s reads the partition from offset %d", i.name, offset)
				i.trial.timeline.addEvent(timelineEvent{text: text, partitions: []client.TopicPartition{p}, detail: true})
			}
			i.trial.timeline.sawRead(i.name, p, offset)
		}
	}
	r, ok := forward().(*kmsg.FetchResponse)
	if !ok || !i.proxy.Traffic.Pass(ctx) || !i.stage.deliveries.Pass(ctx) {
		return nil
	}
	var fresh []*inputRecord
	for _, t := range r.Topics {
		for _, part := range t.Partitions {
			fresh = append(fresh, i.sawBatches(i.stage.broker.partition(t.Topic, t.TopicID, part.Partition), part.RecordBatches)...)
		}
	}
	// A printed line is seen only after the write, so this is the last moment that is known to precede it.
	if len(fresh) > 0 && i.stage.writesUnseen() {
		i.strikeAtDelivery(len(fresh))
	} else if len(fresh) > 0 && i.stage.readsLines() {
		if o := i.trial.outageOf(storeHangs); o != nil {
			i.holdReports(o, fresh)
		}
		if t := i.trial.reach(beforeProcessing, i.name, len(fresh)); t != nil {
			i.slowDown(t.springAround(string(beforeProcessing)+" a record", deliveryTime))
		}
	}
	return r
}

// sawBatches notes a delivery, and returns its records that are not processed yet.
func (i *commandInstance) sawBatches(p client.TopicPartition, batches []byte) []*inputRecord {
	x, end := i.trial, int64(0)
	for b, rest, err := record.Next(batches); err == nil; b, rest, err = record.Next(rest) {
		end = b.LastOffset() + 1
	}
	if end == 0 || !slices.Contains(i.stage.command.topics(), p.Topic) {
		return nil
	}
	first := i.movePosition(p, func(at *readPosition) { at.delivered, at.received = end, max(at.received, end) }).requested
	x.sawDelivery(i.name, p, first, end)
	// An instance that is in the group without this partition has given it up in good order.
	for _, other := range i.stage.running() {
		other.tree.Drain()
		owned := x.timeline.ownedBy(other.name)
		x.records.setRevoked(other.name, []client.TopicPartition{p}, other != i && len(owned) > 0 && !slices.Contains(owned, p))
	}
	return x.records.waitingIn(p, first, end)
}

func (i *commandInstance) produce(ctx context.Context, q *kmsg.ProduceRequest, forward func() kmsg.Response) kmsg.Response {
	x := i.trial
	var ids []string
	for _, t := range q.Topics {
		for _, part := range t.Partitions {
			topic, found := i.stage.broker.partition(t.Topic, t.TopicID, part.Partition).Topic, i.stage.findIDs(part.Records)
			if topic == x.app.Output {
				ids = append(ids, found...)
			} else {
				i.sawOtherWrite(ctx, topic, found)
			}
		}
	}
	if len(ids) == 0 {
		return forward()
	}
	i.noteRecords(ids, i.name+" sends its result")
	if !i.awaitWrite(ctx, ids) {
		i.noteRecords(ids, "the result of "+i.name+" is rejected with "+kerr.TopicAuthorizationFailed.Message)
		return rejectProduce(q)
	}
	response := forward()
	if response == nil {
		i.noteRecords(ids, "the result of "+i.name+" never reaches the broker")
		return nil
	}
	if q.TransactionID == nil {
		x.sawWrite(i.name, ids)
		return response
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.uncommitted = append(i.uncommitted, ids...)
	return response
}

// slowDeadLetters is how many writes of dead letters are slow in a trial, so that a commit which does not wait for them overtakes them.
const slowDeadLetters = 5

// sawOtherWrite is called before records are written to another topic than the output.
func (i *commandInstance) sawOtherWrite(ctx context.Context, topic string, ids []string) {
	s := i.stage
	i.noteRecords(ids, i.name+" sends it to "+topic)
	if !slices.Contains(s.command.DeadLetters, topic) {
		for _, id := range ids {
			s.strayWrites.Store(id, topic)
		}
		return
	}
	if i.trial.hasInjected() && s.deadLetterWrites.Add(1) <= slowDeadLetters {
		time.Sleep(deliveryTime)
	}
	i.writes.Pass(ctx)
}

func (i *commandInstance) sawTransactionEnd(committed bool) {
	i.mu.Lock()
	ids := i.uncommitted
	i.uncommitted = nil
	i.mu.Unlock()
	if committed && len(ids) > 0 {
		i.noteRecords(ids, i.name+" commits its transaction")
		i.trial.sawWrite(i.name, ids)
	}
}

// rejectProduce answers as during a mistake in the ACLs. Clients leave that error to the application, and retry most others.
func rejectProduce(q *kmsg.ProduceRequest) kmsg.Response {
	r := q.ResponseKind().(*kmsg.ProduceResponse)
	for _, t := range q.Topics {
		topic := kmsg.ProduceResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, part := range t.Partitions {
			p := kmsg.NewProduceResponseTopicPartition()
			p.Partition, p.BaseOffset, p.ErrorCode = part.Partition, -1, kerr.TopicAuthorizationFailed.Code
			topic.Partitions = append(topic.Partitions, p)
		}
		r.Topics = append(r.Topics, topic)
	}
	return r
}
