package storage

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/wal/record"
)

const (
	// maxRecordBytes is the limit of the topic for a record, which other registries may have written.
	maxRecordBytes = 8 << 20
	// decodedBytes is the memory at which a page ends early. Other tools may have written compressed batches.
	decodedBytes = 32 << 20
	// retryInterval is the pause before a request is sent again, since the partition has no leader yet.
	retryInterval = 20 * time.Millisecond
	// createTimeout bounds how long a write waits for the topic to be created, and appendTimeout how long for its commit.
	createTimeout, appendTimeout = 10 * time.Second, 15 * time.Second
)

// WriteIDHeader is the header by which a writer recognizes its record. Read returns no other.
const WriteIDHeader = "troupe-write-id"

// Log reads and writes the topic from this node. It is safe for concurrent use.
type Log struct {
	// Broker returns nil while the node is starting.
	Broker func() *broker.Broker
	// Image returns the cluster metadata as this node knows it.
	Image func() *metadata.Image
	Clock clock.Clock
	// Node has the configs of this node.
	Node configs.Node
}

// Position is a place in the topic. A topic that was deleted and created again has another id, and the offsets of the old one
// mean nothing in it. The zero value is the position before anything was written.
type Position struct {
	Topic  msg.TopicID // see logID
	Offset int64
}

// logID returns the topic's id, which it alters if the partition was lost and has started empty. For readers, that is another topic.
func logID(t *metadata.Topic) msg.TopicID {
	id := t.ID
	binary.BigEndian.PutUint32(id[:], binary.BigEndian.Uint32(id[:])^uint32(t.Partitions[0].Restart.Epoch))
	return id
}

// Page is a part of the topic.
type Page struct {
	Records []record.Record
	// Next is where to read on. If its topic is another one than that of the position that was asked for, the records are
	// the first ones of that topic.
	Next Position
	// More means that there are more records already.
	More bool
}

var errStarting = msg.Errorf(kerr.BrokerNotAvailable, "the node is starting: try again")

// Topic returns the id of the topic, as far as this node knows. It is zero while there is none, and ok is false while the node is starting.
func (l *Log) Topic() (id msg.TopicID, ok bool) {
	if l.Broker() == nil {
		return id, false
	}
	if topic, found := l.Image().Topic(msg.SchemasTopic); found {
		id = logID(topic)
	}
	return id, true
}

// MinID returns the lowest id for a new schema.
func (l *Log) MinID() int { return configs.MinSchemaIDOf(l.Node.Broker(l.Image())) }

// Read returns the records at a position. It waits until the partition has a leader, or ctx ends.
func (l *Log) Read(ctx context.Context, at Position) (Page, error) {
	b := l.Broker()
	if b == nil {
		return Page{}, errStarting
	}
	for {
		topic, err := l.find(ctx, b)
		if topic == nil || err != nil {
			return Page{}, err
		}
		if err := l.check(l.Image(), topic); err != nil {
			return Page{}, err
		}
		if at.Topic != logID(topic) {
			at = Position{Topic: logID(topic)}
		}
		var f fetched
		if f, err = replay(ctx, b, topic.ID, at.Offset); err == nil {
			return newPage(at, f, decodedBytes)
		}
		if !clock.Sleep(ctx, l.Clock, retryInterval) {
			return Page{}, model.InPartition("reading", msg.SchemasTopic, 0, err)
		}
	}
}

// find returns the topic, or nil if there is none. As this node may not have heard yet that another one has created it, it asks the
// controller before it says so.
func (l *Log) find(ctx context.Context, b *broker.Broker) (*metadata.Topic, error) {
	if topic, found := l.Image().Topic(msg.SchemasTopic); found {
		return topic, nil
	}
	if err := decideCreation(b, l.timeout(ctx, createTimeout), true); !errors.Is(err, kerr.TopicAlreadyExists) {
		if errors.Is(err, kerr.RequestTimedOut) || errors.Is(err, kerr.NotController) { // the latter while this node stops
			return nil, fmt.Errorf("looking for the topic %s: %w", msg.SchemasTopic, err)
		}
		return nil, nil
	}
	for {
		if topic, found := l.Image().Topic(msg.SchemasTopic); found {
			return topic, nil
		}
		if !clock.Sleep(ctx, l.Clock, retryInterval) {
			return nil, msg.Errorf(kerr.RequestTimedOut, "the topic %s was created, and this node does not know it yet", msg.SchemasTopic)
		}
	}
}

// fetched is a copy of the batches that one read has returned. next is the offset after them, and end that after all that can be read.
type fetched struct {
	batches   []byte
	next, end int64
}

// replay reads from the partition's leader, and waits for the result until ctx ends.
func replay(ctx context.Context, b *broker.Broker, topic msg.TopicID, offset int64) (fetched, error) {
	var f fetched
	done := make(chan error, 1)
	cancel := b.Reader().Read(nil, fetch.NewReplay(msg.SchemasTopic, topic, offset), func(r fetch.Result) {
		f = fetched{slices.Concat(r.Batches.Chunks...), r.Status.Next, r.Status.End}
		r.Release()
		done <- r.Err
	})
	select {
	case err := <-done:
		return f, err
	case <-ctx.Done():
		cancel()
		return fetched{}, msg.Errorf(kerr.RequestTimedOut, "the partition's leader has not responded")
	}
}

// newPage decodes records until they take limit bytes.
func newPage(at Position, f fetched, limit int) (Page, error) {
	p := Page{Next: Position{at.Topic, f.next}, More: f.next < f.end}
	for rest := f.batches; len(rest) > 0; {
		var b record.Batch
		var err error
		if b, rest, err = record.Next(rest); err != nil {
			return Page{}, fmt.Errorf("reading %s: %w", msg.SchemasTopic, err)
		}
		for r, err := range b.RecordsWithHeader(WriteIDHeader) {
			if err != nil {
				return Page{}, fmt.Errorf("reading %s at offset %d: %w", msg.SchemasTopic, b.BaseOffset(), err)
			}
			if r.Offset < at.Offset {
				continue
			}
			if limit <= 0 {
				p.Next.Offset, p.More = r.Offset, true
				return p, nil
			}
			for _, h := range r.Headers {
				limit -= len(h.Value) + 100
			}
			p.Records, limit = append(p.Records, r), limit-len(r.Key)-len(r.Value)-200
		}
	}
	return p, nil
}

// ErrCopy is the error of Append while an import or a cluster link writes the topic. Nothing was appended.
var ErrCopy = errors.New("the schema registry is read-only while the topic " + msg.SchemasTopic +
	" is being copied from another cluster: change the schemas there")

// Append appends records together at a position, which is the end of what the caller has read. If others have written since,
// the error is OFFSET_OUT_OF_RANGE. After any error the caller must read on to see whether the records were written.
func (l *Log) Append(ctx context.Context, at Position, records []record.Record) error {
	b := l.Broker()
	if b == nil {
		return errStarting
	}
	if l.Image().Overrides(msg.TopicResource, msg.SchemasTopic)["accept.stored.batches"] == "true" {
		return ErrCopy
	}
	topic, found := l.Image().Topic(msg.SchemasTopic)
	if !found || logID(topic) != at.Topic {
		return msg.Errorf(kerr.OffsetOutOfRange, "the topic %s was deleted or started empty since it was read", msg.SchemasTopic)
	}
	q := msg.AppendRecords{Partition: msg.TopicPartition{Topic: topic.ID}, Batches: record.Build(records, l.Clock.Now()), LeaderEpoch: -1,
		Expected: &at.Offset, Own: true}
	done := make(chan error, 1)
	b.Append(msg.SchemasTopic, q, l.timeout(ctx, appendTimeout), func(_ msg.AppendedRecords, err error) { done <- err })
	return <-done
}

// Create creates the topic if it does not exist.
func (l *Log) Create() error {
	b := l.Broker()
	if b == nil {
		return errStarting
	}
	if _, found := l.Image().Topic(msg.SchemasTopic); found {
		return nil
	}
	err := decideCreation(b, createTimeout, false)
	if _, found := l.Image().Topic(msg.SchemasTopic); found || err == nil || errors.Is(err, kerr.TopicAlreadyExists) {
		return nil // another node may have created it
	}
	return fmt.Errorf("creating the topic %s for the first schema: %w", msg.SchemasTopic, err)
}

// TopicConfigs returns the configs with which the topic is created.
func TopicConfigs() map[string]*string {
	return map[string]*string{"cleanup.policy": new("compact"), "max.message.bytes": new(strconv.Itoa(maxRecordBytes))}
}

// decideCreation asks the controller to create the topic, or only whether it could.
func decideCreation(b *broker.Broker, timeout time.Duration, validateOnly bool) error {
	build := func() *msg.CreateTopics {
		return &msg.CreateTopics{ValidateOnly: validateOnly, Topics: []*msg.NewTopic{
			{Name: msg.SchemasTopic, Partitions: 1, ReplicationFactor: -1, Configs: TopicConfigs()},
		}}
	}
	done := make(chan error, 1)
	b.DecideNewTopics(nil, timeout, build, func(q *msg.CreateTopics, err error) {
		if err == nil {
			err = q.Topics[0].Err
		}
		done <- err
	})
	return <-done
}

// check refuses a topic that would lose schemas, or in which they have no order. A tool that copies topics may have created it.
func (l *Log) check(image *metadata.Image, topic *metadata.Topic) error {
	config := configs.Topic(l.Node.Topic(image, topic.Name))
	switch {
	case len(topic.Partitions) != 1:
		return msg.Errorf(kerr.InvalidPartitions, "the topic %s has %d partitions, and the schema registry needs one: create it again",
			topic.Name, len(topic.Partitions))
	case config.Delete || !config.Compact:
		return msg.Errorf(kerr.PolicyViolation, "the topic %s would lose schemas: set its cleanup.policy to compact", topic.Name)
	}
	return nil
}

// timeout returns limit, or less if ctx ends sooner.
func (l *Log) timeout(ctx context.Context, limit time.Duration) time.Duration {
	if end, limited := ctx.Deadline(); limited {
		return min(limit, end.Sub(l.Clock.Now()))
	}
	return limit
}
