package sim

import (
	"context"
	"log/slog"
	"strconv"
	"sync"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	product "github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/wal/record"
)

// commandBroker is the real node of a commandStage. It is observed and steered through Kafka's API alone.
type commandBroker struct {
	trial *trial
	node  *product.Node
	admin *kgo.Client

	// mu is held during requests, so that those of instances don't overtake them.
	mu          sync.Mutex
	knownGroups map[string]bool
	// producers has the last instance that has used each transactional id.
	producers map[string]*commandInstance
}

// brokerTimeout is for the node's own work, which only a hang keeps that long.
const brokerTimeout = 2 * time.Minute

func (b *commandBroker) open(dir string) (err error) {
	x := b.trial
	b.node, err = product.Start(x.ctx, product.Options{
		ID: 1, Dir: dir, Kafka: []product.Listener{{Name: "PLAINTEXT", Bind: "127.0.0.1:0"}}, Log: zerolog.Nop(),
		HTTP: "127.0.0.1:0", CommitLogBytes: -1, SegmentBytes: 1 << 20, Reserve: 8 << 20,
		Fatal: func(err error) { x.stage.fail("the temporary cluster has failed: %v", err) },
		Static: map[string]string{
			"log.write.caching": "true", "num.partitions": strconv.Itoa(x.app.Partitions),
			"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
			"transaction.abort.timed.out.transaction.cleanup.interval.ms": "1000",
			"group.initial.rebalance.delay.ms":                            "0", "group.min.session.timeout.ms": "1000",
			"group.consumer.min.heartbeat.interval.ms": "1000", "group.consumer.heartbeat.interval.ms": "1000",
		},
	})
	if err != nil {
		return err
	}
	if b.admin, err = kgo.NewClient(kgo.SeedBrokers(b.node.KafkaAddr()), kgo.RetryTimeout(brokerTimeout)); err != nil {
		return err
	}
	quiet := client.WithLogger(slog.New(slog.DiscardHandler))
	if x.client, err = client.Connect(x.ctx, "kafka://"+b.node.KafkaAddr(), quiet, client.WithTimeout(brokerTimeout)); err != nil {
		return err
	}
	x.publisher = x.client.Publisher()
	go b.followOffsets()
	return nil
}

// close ignores errors, as the data is deleted next.
func (b *commandBroker) close() {
	if b.trial.client != nil {
		_ = b.trial.client.Close()
	}
	if b.admin != nil {
		b.admin.Close()
	}
	if b.node != nil {
		ctx, cancel := context.WithTimeout(context.Background(), brokerTimeout)
		defer cancel()
		_ = b.node.Stop(ctx)
	}
}

func (b *commandBroker) registryURL() string { return "http://" + b.node.HTTPAddr() }

func (b *commandBroker) topicName(id msg.TopicID) string {
	if t, ok := b.node.Image().TopicByID(id); ok {
		return t.Name
	}
	return id.String()
}

// partition is for requests that have either a topic's name or its id.
func (b *commandBroker) partition(topic string, id msg.TopicID, number int32) client.TopicPartition {
	if topic == "" {
		topic = b.topicName(id)
	}
	return client.TopicPartition{Topic: topic, Partition: number}
}

// followOffsets passes the offsets topic to the timeline.
func (b *commandBroker) followOffsets() {
	for next := int64(0); b.trial.ctx.Err() == nil; {
		for batch, rest, err := record.Next(b.fetchOffsets(next)); err == nil; batch, rest, err = record.Next(rest) {
			b.trial.timeline.wrote(batch)
			next = batch.LastOffset() + 1
		}
	}
}

// fetchOffsets waits for batches of the offsets topic, which the first group creates.
func (b *commandBroker) fetchOffsets(from int64) []byte {
	if t, ok := b.node.Image().Topic(msg.OffsetsTopic); ok {
		p := kmsg.NewFetchRequestTopicPartition()
		p.FetchOffset, p.PartitionMaxBytes = from, 1<<20
		q := kmsg.NewPtrFetchRequest()
		q.MinBytes, q.MaxWaitMillis = 1, 1000
		q.Topics = []kmsg.FetchRequestTopic{{Topic: t.Name, TopicID: t.ID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
		r, err := q.RequestWith(b.trial.ctx, b.admin.SeedBrokers()[0])
		if err == nil && len(r.Topics) > 0 && r.Topics[0].Partitions[0].ErrorCode == 0 {
			return r.Topics[0].Partitions[0].RecordBatches
		}
	}
	time.Sleep(offsetsTopicPoll)
	return nil
}

// prepareGroup commits offset 0 for a new group, as if it had run before. The partition added gets no offset.
func (b *commandBroker) prepareGroup(group string, topics []string, added client.TopicPartition) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.knownGroups[group] {
		return
	}
	b.knownGroups[group] = true
	q := kmsg.NewPtrOffsetCommitRequest()
	q.Group = group
	for _, name := range topics {
		t, ok := b.node.Image().Topic(name)
		if !ok {
			continue
		}
		offsets := kmsg.OffsetCommitRequestTopic{Topic: t.Name, TopicID: t.ID}
		for n := range int32(len(t.Partitions)) {
			if name != added.Topic || n != added.Partition {
				offsets.Partitions = append(offsets.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: n, LeaderEpoch: -1})
			}
		}
		q.Topics = append(q.Topics, offsets)
	}
	if _, err := q.RequestWith(b.trial.ctx, b.admin); err != nil {
		b.trial.stage.fail("creating group %q: %v", group, err)
	}
}

func (b *commandBroker) countGroups() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.knownGroups)
}

// removeMember does what the member's session timeout would do, and reports whether it was still in its group.
func (b *commandBroker) removeMember(m commandMember) bool {
	q := kmsg.NewPtrLeaveGroupRequest()
	q.Group, q.Members = m.group, []kmsg.LeaveGroupRequestMember{{MemberID: m.id}}
	r, err := q.RequestWith(b.trial.ctx, b.admin)
	return err == nil && len(r.Members) == 1 && r.Members[0].ErrorCode == 0
}

func (b *commandBroker) addProducer(id string, i *commandInstance) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.producers[id] = i
}

// abortTransactions does what their timeouts would do to the transactions of an instance that has exited.
func (b *commandBroker) abortTransactions(of *commandInstance) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for id, i := range b.producers {
		if i == of {
			q := kmsg.NewPtrInitProducerIDRequest()
			q.TransactionalID, q.TransactionTimeoutMillis = &id, 1000
			_, _ = q.RequestWith(b.trial.ctx, b.admin) // or else the timeout does it
		}
	}
}

// hasOpenTransaction also reports true if that can't be found out.
func (b *commandBroker) hasOpenTransaction() bool {
	q := kmsg.NewPtrListTransactionsRequest()
	q.StateFilters = []string{"Ongoing", "PrepareCommit", "PrepareAbort"}
	r, err := q.RequestWith(b.trial.ctx, b.admin)
	return err != nil || len(r.TransactionStates) > 0
}
