package storage

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/configs"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/wal/record"
)

const (
	// maxRecordBytes is the limit of the topic for a record, which other registries may have written.
	maxRecordBytes = 8 << 20
	// decodedBytes is the memory at which a page ends early. Other tools may have written compressed batches.
	decodedBytes = 32 << 20
	// retryInterval is the pause before a request is sent again, since the partition has no leader yet.
	retryInterval = 20 * time.Millisecond
	// createTimeout bounds how long a write waits for the topic to be created.
	createTimeout = 10 * time.Second
)

// Log reads and writes the topic from this node. It is safe for concurrent use.
type Log struct {
	// Admin returns the client for requests to other actors, or nil while the node is starting.
	Admin func() *admin.Client
	// Node has the configs of this node.
	Node configs.Node
}

// Position is a place in the topic. A topic that was deleted and created again has another id, and the offsets of the old one
// mean nothing in it. The zero value is the position before anything was written.
type Position struct {
	Topic  msg.TopicID
	Offset int64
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
	c := l.Admin()
	if c == nil {
		return id, false
	}
	if topic, found := c.Image().Topic(msg.SchemasTopic); found {
		id = topic.ID
	}
	return id, true
}

// Read returns the records at a position. It waits until the partition has a leader, or ctx ends.
func (l *Log) Read(ctx context.Context, at Position) (Page, error) {
	c := l.Admin()
	if c == nil {
		return Page{}, errStarting
	}
	for {
		topic, err := l.find(ctx, c)
		if topic == nil || err != nil {
			return Page{}, err
		}
		if err := l.check(c.Image(), topic); err != nil {
			return Page{}, err
		}
		if at.Topic != topic.ID {
			at = Position{Topic: topic.ID}
		}
		q := &msg.ReadSchemas{Topic: topic.ID, From: at.Offset}
		if err = ask(ctx, c, topic.ID, q); err == nil {
			return newPage(q, decodedBytes)
		}
		if !pause(ctx, c) {
			return Page{}, fmt.Errorf("reading %s: %w", msg.SchemasTopic, err)
		}
	}
}

// find returns the topic, or nil if there is none. As this node may not have heard yet that another one has created it, it asks the
// controller before it says so.
func (l *Log) find(ctx context.Context, c *admin.Client) (*metadata.Topic, error) {
	if topic, found := c.Image().Topic(msg.SchemasTopic); found {
		return topic, nil
	}
	timeout := createTimeout
	if end, limited := ctx.Deadline(); limited {
		timeout = min(timeout, end.Sub(c.Clock.Now()))
	}
	if err := decideCreation(c, timeout, true); !errors.Is(err, kerr.TopicAlreadyExists) {
		if errors.Is(err, kerr.RequestTimedOut) {
			return nil, fmt.Errorf("looking for the topic %s: %w", msg.SchemasTopic, err)
		}
		return nil, nil
	}
	for {
		if topic, found := c.Image().Topic(msg.SchemasTopic); found {
			return topic, nil
		}
		if !pause(ctx, c) {
			return nil, msg.Errorf(kerr.RequestTimedOut, "the topic %s was created, and this node does not know it yet", msg.SchemasTopic)
		}
	}
}

// newPage decodes records until they take limit bytes.
func newPage(q *msg.ReadSchemas, limit int) (Page, error) {
	p := Page{Next: Position{q.Topic, q.Next}, More: q.Next < q.End}
	for rest := q.Records; len(rest) > 0; {
		var b record.Batch
		var err error
		if b, rest, err = record.Next(rest); err != nil {
			return Page{}, fmt.Errorf("reading %s: %w", msg.SchemasTopic, err)
		}
		for r, err := range b.RecordsWithHeader("") { // the registry uses no headers
			if err != nil {
				return Page{}, fmt.Errorf("reading %s at offset %d: %w", msg.SchemasTopic, b.BaseOffset(), err)
			}
			if r.Offset < q.From {
				continue
			}
			if limit <= 0 {
				p.Next.Offset, p.More = r.Offset, true
				return p, nil
			}
			r.Headers = nil
			p.Records, limit = append(p.Records, r), limit-len(r.Key)-len(r.Value)-200
		}
	}
	return p, nil
}

// Append appends records together at a position, which is the end of what the caller has read. If others have written since,
// the error is OFFSET_OUT_OF_RANGE. After any error the caller must read on to see whether the records were written.
func (l *Log) Append(ctx context.Context, at Position, records []record.Record) error {
	c := l.Admin()
	if c == nil {
		return errStarting
	}
	if c.Image().Overrides(msg.TopicResource, msg.SchemasTopic)["accept.stored.batches"] == "true" {
		return msg.Errorf(kerr.PolicyViolation, "the topic %s is being copied from another cluster: finish that first", msg.SchemasTopic)
	}
	q := &msg.AppendSchemas{Topic: at.Topic, At: at.Offset, Batch: record.Build(records, c.Clock.Now())}
	if err := ask(ctx, c, at.Topic, q); err != nil {
		return fmt.Errorf("writing to %s: %w", msg.SchemasTopic, err)
	}
	return nil
}

// Create creates the topic if it does not exist.
func (l *Log) Create() error {
	c := l.Admin()
	if c == nil {
		return errStarting
	}
	if _, found := c.Image().Topic(msg.SchemasTopic); found {
		return nil
	}
	err := decideCreation(c, createTimeout, false)
	if _, found := c.Image().Topic(msg.SchemasTopic); found || err == nil || errors.Is(err, kerr.TopicAlreadyExists) {
		return nil // another node may have created it
	}
	return fmt.Errorf("creating the topic %s for the first schema: %w", msg.SchemasTopic, err)
}

// decideCreation asks the controller to create the topic, or only whether it could.
func decideCreation(c *admin.Client, timeout time.Duration, validateOnly bool) error {
	set := func(v string) *string { return &v }
	configs := map[string]*string{"cleanup.policy": set("compact"), "max.message.bytes": set(strconv.Itoa(maxRecordBytes))}
	build := func() *msg.CreateTopics {
		return &msg.CreateTopics{ValidateOnly: validateOnly, Topics: []*msg.NewTopic{
			{Name: msg.SchemasTopic, Partitions: 1, ReplicationFactor: -1, Configs: configs},
		}}
	}
	done := make(chan error, 1)
	admin.Decide(c, timeout, build, func(q *msg.CreateTopics, err error) {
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

// ask sends a request to the partition's leader and waits for the answer. If ctx ends first, the request must not be read.
func ask(ctx context.Context, c *admin.Client, topic msg.TopicID, q admin.Request) error {
	led, _ := c.Directory.Leadership(msg.TopicPartition{Topic: topic})
	if led.Leader == msg.NoNode {
		return msg.Errorf(kerr.LeaderNotAvailable, "the partition has no leader, as that needs a majority of its replicas")
	}
	answered := make(chan error, 1)
	q.Slot().Done = func(err error) { answered <- err }
	if err := c.At(led.Leader, msg.SchemasName).Post(q); err != nil {
		return err
	}
	select {
	case err := <-answered:
		return err
	case <-ctx.Done():
		return msg.Errorf(kerr.RequestTimedOut, "node %d has not answered", led.Leader)
	}
}

// pause waits a moment before another attempt. It returns false if ctx has ended.
func pause(ctx context.Context, c *admin.Client) bool {
	passed := make(chan struct{})
	timer := c.Clock.AfterFunc(retryInterval, func() { close(passed) })
	defer timer.Stop()
	select {
	case <-passed:
		return true
	case <-ctx.Done():
		return false
	}
}
