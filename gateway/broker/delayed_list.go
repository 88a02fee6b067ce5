package broker

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/gateway/validate"
)

// maxListedKey is how much of its key a listed record has. listedMemory is the memory for such a record, until its response is sent.
const maxListedKey, listedMemory = 256, 4 << 10

// Delayed describes the pending records of a staging topic.
type Delayed struct {
	Staging, Target string
	// Pending counts all of them, and Next has those that are due first.
	Pending int64
	Next    []DelayedRecord
	// Held counts those that are overdue because the target rejects them, or an earlier one with their key.
	Held int64
}

// DelayedRecord is a pending record. Its partition and offset are those in the staging topic.
type DelayedRecord struct {
	due.Position
	Partition  int32
	Key        []byte
	ValueBytes int
	Held       bool
	// Rejection is why the target does not accept it, or "".
	Rejection string
}

// keepNext keeps the first limit records.
func (d *Delayed) keepNext(limit int) {
	slices.SortFunc(d.Next, func(a, b DelayedRecord) int {
		return cmp.Or(cmp.Compare(a.Due, b.Due), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
	})
	d.Next = d.Next[:min(limit, len(d.Next))]
}

// AwaitDelayed counts the pending records of a topic, which may be the staging topic or its target, and returns up to limit of them. It
// reads the staging topic for the client, so it may list records that are delivered meanwhile.
func (b *Broker) AwaitDelayed(ctx context.Context, c *auth.Client, topic string, limit int) (*Delayed, error) {
	if err := rights.DescribeTopic.Check(b.o.Authority, c, topic); err != nil {
		return nil, err
	}
	image := b.o.Image()
	staging, err := validate.StagingTopic(image, topic)
	if err != nil {
		return nil, fmt.Errorf("listing the delayed records of %.300s: %w", topic, err)
	}
	if err := rights.Consume.Check(b.o.Authority, c, staging.Name); err != nil {
		return nil, err
	}
	if err := reserveResponse(ctx, limit*listedMemory); err != nil {
		return nil, err
	}
	cursors, err := b.awaitCursors(ctx, staging)
	d := &Delayed{Staging: staging.Name, Target: configs.DelayTarget(image.Overrides(msg.TopicResource, staging.Name))}
	rejection := b.explainRejections(image, staging.Name)
	for p := 0; p < len(cursors) && err == nil; p++ {
		err = b.visitStaged(ctx, c, staging, int32(p), cursors[p].Start, func(r *fetch.Record) bool {
			at, invalid := due.Time(r.Headers, r.Timestamp)
			position := due.Position{Due: at, Offset: r.Offset}
			held := cursors[p].Held(r.Key, position)
			if invalid != nil || !held && cursors[p].Delivered(position) {
				return true
			}
			if held {
				d.Held++
			}
			key := bytes.Clone(r.Key[:min(len(r.Key), maxListedKey)])
			d.Pending, d.Next = d.Pending+1, append(d.Next, DelayedRecord{position, r.Partition, key, len(r.Value), held, rejection(r)})
			if len(d.Next) > 2*limit {
				d.keepNext(limit)
			}
			return true
		})
	}
	d.keepNext(limit)
	return d, err
}

// explainRejections returns the function for DelayedRecord.Rejection.
func (b *Broker) explainRejections(image *metadata.Image, staging string) func(*fetch.Record) string {
	t, err := validate.DelayTarget(image, staging)
	if err != nil {
		return func(*fetch.Record) string { return err.Error() }
	}
	config, now := b.o.Configs.Topic(image, t), b.o.Clock.Now()
	if validate.NeedsSchemas(config) {
		b.RefreshSchemas()
	}
	return func(r *fetch.Record) string {
		if err := b.CheckDelayed(r.Record, t.Name, config, now); err != nil {
			return err.Error()
		}
		return ""
	}
}

func (b *Broker) awaitCursors(ctx context.Context, staging *metadata.Topic) ([]due.Cursor, error) {
	partitions := make([]int32, len(staging.Partitions))
	for p := range partitions {
		partitions[p] = int32(p)
	}
	var cursors []due.Cursor
	done := make(chan error, 1)
	b.FetchCursors(staging.Name, staging.ID, partitions, false, func(all []due.Cursor, err error) { cursors = all; done <- err })
	select {
	case err := <-done:
		return cursors, err
	case <-ctx.Done():
		return nil, msg.NotAnsweredf("listing the delayed records of %s: its coordinator has not responded; try again", staging.Name)
	}
}

// visitStaged passes on the committed records of a partition, from an offset to the end that it has now.
func (b *Broker) visitStaged(ctx context.Context, c *auth.Client, staging *metadata.Topic, partition int32, next int64,
	visit func(*fetch.Record) bool) error {
	check := func() error { return rights.Consume.Recheck(b.o.Authority, c, staging.Name) }
	for end := int64(-1); end < 0 || next < end; {
		f, err := b.reader.Fetch(ctx, c, staging.Name, partition, model.FetchRequest{Start: model.Start{Offset: new(next)},
			TopicID: staging.ID, Isolation: model.IsolationCommitted})
		if err == nil {
			err = f.Visit(ctx, next, check, visit)
		}
		status := f.Status
		if f.Release(); end < 0 {
			end = status.End
		}
		switch {
		case err == nil:
			next = status.Next
		case status.LogStart > next: // the scheduler has deleted what it has delivered
			next = status.LogStart
		default:
			return err
		}
	}
	return nil
}
