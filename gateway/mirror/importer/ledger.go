package importer

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/wal/record"
)

// The ledgers are compacted topics of the target, which are created with their first entry. That of imports is deleted when the last
// topics finish. All links share the other.
const (
	importLedger = "__troupe_import"
	linkLedger   = msg.LinkLedgerTopic
)

// ImportLedgerTopic is the name of the imports' ledger, for commands that warn of its deletion.
const ImportLedgerTopic = importLedger

// ledger is what an import has to remember for the next process: what it has copied, gaps and checkpoints. A key begins
// with the kind of entry and the version of its format. Losing the ledger is safe: revoked ACLs are then reported instead of deleted,
// and keys are compared again.
type ledger struct {
	topic   string
	cluster *cluster
	client  *kgo.Client
	// replicas is the replication factor with which the topic is created.
	replicas int16

	mu      kafkaclient.Mutex
	id      kadm.TopicID // of the topic that was read
	next    int64
	entries map[string]string
}

// load returns all entries, including those of other processes.
func (l *ledger) load(ctx context.Context) (map[string]string, error) { return l.below(ctx, "") }

// below returns the entries whose keys have a prefix, by the rest of their keys. With an error it returns an empty map.
func (l *ledger) below(ctx context.Context, prefix string) (map[string]string, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	found := map[string]string{}
	if err := l.retry(ctx, l.read); err != nil {
		return found, fmt.Errorf("reading topic %s: %w", l.topic, err)
	}
	for key, value := range l.entries {
		if name, is := strings.CutPrefix(key, prefix); is {
			found[name] = value
		}
	}
	return found, nil
}

func (l *ledger) read(ctx context.Context) error {
	log, err := l.find(ctx)
	if log == nil || log.topic.ID != l.id {
		l.next, l.entries = 0, map[string]string{}
	}
	if log == nil {
		return err
	}
	l.id = log.topic.ID
	if _, end, err := log.bounds(ctx); err != nil || end == l.next {
		return err
	}
	c := newCursor(log, l.next, nil) // only importers write to it
	c.decoded = func(r *record.Record) {
		if l.entries[string(r.Key)] = string(r.Value); r.Value == nil {
			delete(l.entries, string(r.Key))
		}
	}
	err = c.drain(ctx, func(*summary) bool { return true })
	if err == nil {
		l.next = c.next
	}
	return err
}

// find returns the log of the topic, or nil if there is none. It asks a node directly: the client would cache a denial, and repeat it
// for every later list of all topics.
func (l *ledger) find(ctx context.Context) (*remoteLog, error) {
	described, err := kadm.NewClient(l.client).BrokerMetadata(ctx) // ListBrokers would request all partitions
	if err != nil {
		return nil, err
	}
	nodes := described.Brokers
	if len(nodes) == 0 {
		return nil, kerr.BrokerNotAvailable
	}
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{{Topic: new(l.topic)}}
	var response kmsg.Response
	for _, n := range rand.Perm(len(nodes)) { // a node is still listed for a while after it has stopped
		response, err = l.cluster.request(ctx, l.client, nodes[n].NodeID, q)
		if err == nil {
			break
		}
	}
	if err != nil {
		return nil, err
	}
	found := response.(*kmsg.MetadataResponse).Topics
	if len(found) != 1 {
		return nil, kafkaclient.ErrNoPartition
	}
	if err := kerr.ErrorForCode(found[0].ErrorCode); errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	t := kadm.TopicDetail{Topic: l.topic, ID: found[0].TopicID, Partitions: kadm.PartitionDetails{}}
	for _, p := range found[0].Partitions {
		t.Partitions[p.Partition] = kadm.PartitionDetail{Leader: p.Leader}
	}
	return &remoteLog{cluster: l.cluster, client: l.client, topic: t}, nil
}

// ledgerBatchBytes keeps a batch far below max.message.bytes.
const ledgerBatchBytes = 128 << 10

// store sets entries, and deletes those whose value is "".
func (l *ledger) store(ctx context.Context, changes map[string]string) error {
	for keys := sortedKeys(changes); len(keys) > 0; {
		var records []record.Record
		for size := 0; len(keys) > 0 && size < ledgerBatchBytes; keys = keys[1:] {
			r := record.Record{Key: []byte(keys[0])}
			if value := changes[keys[0]]; value != "" {
				r.Value = []byte(value)
			}
			records, size = append(records, r), size+len(r.Key)+len(r.Value)
		}
		if err := l.retry(ctx, func(ctx context.Context) error { return l.append(ctx, records) }); err != nil {
			return fmt.Errorf("writing to topic %s: %w", l.topic, err)
		}
	}
	return nil
}

func (l *ledger) append(ctx context.Context, records []record.Record) error {
	log, err := l.find(ctx)
	if err != nil {
		return err
	}
	if log == nil {
		return l.create(ctx)
	}
	p := kmsg.NewProduceRequestTopicPartition()
	p.Records = record.Build(records, l.cluster.clock.Now())
	t := kmsg.NewProduceRequestTopic()
	t.Topic, t.TopicID, t.Partitions = l.topic, log.topic.ID, []kmsg.ProduceRequestTopicPartition{p}
	r, err := l.cluster.produce(ctx, l.client, log.leader(), []kmsg.ProduceRequestTopic{t})
	if err != nil {
		return err
	}
	if len(r[0].Partitions) != 1 {
		return kafkaclient.ErrNoPartition
	}
	return kerr.ErrorForCode(r[0].Partitions[0].ErrorCode)
}

// create creates the topic. It always returns an error, which is retriable if the topic exists now.
func (l *ledger) create(ctx context.Context) error {
	configs := map[string]*string{"cleanup.policy": new("compact"), "segment.bytes": new("8388608")}
	created, err := kadm.NewClient(l.client).CreateTopic(ctx, 1, l.replicas, configs, l.topic)
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return why(err, created.ErrMessage)
	}
	return kerr.LeaderNotAvailable
}

// clear deletes the topic, or else its entries. A user who may not read it has made none.
func (l *ledger) clear(ctx context.Context) error {
	if l.remove(ctx) == nil {
		return nil
	}
	entries, err := l.load(ctx)
	if isDenial(err) {
		return nil
	}
	if err != nil {
		return err
	}
	for key := range entries {
		entries[key] = ""
	}
	return l.store(ctx, entries)
}

func (l *ledger) remove(ctx context.Context) error {
	return l.retry(ctx, func(ctx context.Context) error {
		log, err := l.find(ctx)
		if log != nil {
			_, err = kadm.NewClient(l.client).DeleteTopic(ctx, l.topic)
		}
		return err
	})
}

// retry repeats an attempt while the topic has no leader, or another one.
func (l *ledger) retry(ctx context.Context, attempt func(context.Context) error) error {
	err := attempt(ctx)
	c := l.cluster.clock
	for late := c.Now().Add(2 * l.cluster.timeout); kerr.IsRetriable(err) && c.Now().Before(late) && ctx.Err() == nil; err = attempt(ctx) {
		clock.Sleep(ctx, c, quietPause)
	}
	return l.cluster.explain(err, "Create, Read, Write or Delete on topic "+l.topic)
}
