package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/cmd/kafkaclient"
)

// fetch fetches the next batches of partitions, with one request for each node of the source that leads some of them.
func (l *lane) fetch(ctx context.Context, due []*partition) []piece {
	byLeader := map[int32][]*partition{}
	for _, p := range due {
		places := p.topic.places.Load()
		at, inSource := places.from.Partitions[p.number]
		_, isHere := places.to.Partitions[p.number] // after it was created, the next refresh finds it
		if inSource && isHere && p.next.Load() != unknown {
			byLeader[at.Leader] = append(byLeader[at.Leader], p)
		}
	}
	var mu sync.Mutex
	var all []piece
	var requests sync.WaitGroup
	l.round++
	for leader, led := range byLeader {
		requests.Go(func() {
			pieces, starved, err := l.fetchFrom(ctx, leader, led, 0)
			if len(starved) > 0 { // a node of ours opens an idle partition only for a fetch that waits
				var more []piece
				more, _, err = l.fetchFrom(ctx, leader, starved, kafkaclient.FetchWaitMillis)
				pieces = append(pieces, more...)
			}
			if ctx.Err() != nil {
				return
			}
			l.importer.problem(fmt.Sprintf("node %d of the source", leader), err)
			if err != nil {
				for _, p := range led {
					p.fetchFailed()
				}
				l.importer.refreshSoon()
				pause(ctx, failurePause)
			}
			mu.Lock()
			defer mu.Unlock()
			all = append(all, pieces...)
		})
	}
	requests.Wait()
	return all
}

// fetchFrom sends one fetch. starved are the partitions that have records to fetch and got none, though the response had room.
func (l *lane) fetchFrom(ctx context.Context, leader int32, led []*partition, waitMillis int32) (pieces []piece, starved []*partition,
	err error) {
	q := l.request(led)
	q.MaxWaitMillis = waitMillis
	r, err := l.importer.from.fetch(ctx, l.source, leader, q)
	if err != nil {
		return nil, nil, err
	}
	hasRoom := recordBytes(r) < min(quietBytes, int(q.MaxBytes)/2)
	asked := map[place]*partition{}
	names := map[kadm.TopicID]string{}
	for _, p := range led {
		asked[p.place()] = p
		names[p.topic.places.Load().from.ID] = p.topic.name
	}
	for t := range r.Topics {
		name := r.Topics[t].Topic
		if name == "" {
			name = names[r.Topics[t].TopicID]
		}
		for n := range r.Topics[t].Partitions {
			at := &r.Topics[t].Partitions[n]
			p := asked[place{name, at.Partition}]
			if p == nil {
				continue
			}
			got, err := l.receive(ctx, p, at)
			if err == nil && hasRoom && at.ErrorCode == 0 && len(at.RecordBatches) == 0 && p.ahead < at.LastStableOffset {
				starved = append(starved, p)
				err = fmt.Errorf("got no records at offset %d, though it ends at %d", p.ahead, at.LastStableOffset)
			}
			l.importer.problemOf(p, p.String()+" in the source", err)
			if len(got) > 0 {
				pieces = append(pieces, piece{p, got})
			}
		}
	}
	return pieces, starved, nil
}

func recordBytes(r *kmsg.FetchResponse) (size int) {
	for t := range r.Topics {
		for p := range r.Topics[t].Partitions {
			size += len(r.Topics[t].Partitions[p].RecordBatches)
		}
	}
	return size
}

// request builds a fetch. Each round begins with another partition, since the first ones may fill the response.
func (l *lane) request(led []*partition) *kmsg.FetchRequest {
	q := kmsg.NewPtrFetchRequest()
	first := l.round % len(led)
	for _, p := range slices.Concat(led[first:], led[:first]) {
		if last := len(q.Topics) - 1; last < 0 || q.Topics[last].Topic != p.topic.name {
			t := kmsg.NewFetchRequestTopic()
			t.Topic, t.TopicID = p.topic.name, p.topic.places.Load().from.ID
			q.Topics = append(q.Topics, t)
		}
		at := kmsg.NewFetchRequestTopicPartition()
		at.Partition, at.FetchOffset, at.PartitionMaxBytes = p.number, max(p.ahead, p.start.Load()), fetchBytes
		t := &q.Topics[len(q.Topics)-1]
		t.Partitions = append(t.Partitions, at)
	}
	return q
}

// receive returns the chunks to write for a partition of a response.
func (l *lane) receive(ctx context.Context, p *partition, r *kmsg.FetchResponseTopicPartition) ([]chunk, error) {
	if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
		p.fetchFailed()
		if errors.Is(err, kerr.OffsetOutOfRange) {
			return nil, l.findRange(ctx, p)
		}
		l.importer.refreshSoon()
		return nil, l.importer.from.explain(err, "Read on topic "+p.topic.name)
	}
	p.start.Store(r.LogStartOffset)
	p.stable.Store(r.LastStableOffset)
	p.end.Store(r.HighWatermark)
	p.seen.Store(true)
	c := chunks{next: p.ahead, firstEpoch: p.epoch, lastEpoch: p.epoch}
	if err := c.addFetched(r); err != nil {
		if !isMismatch(err) {
			err = fmt.Errorf("%w; let an intact replica lead the partition there, and run the command again", err)
		}
		l.importer.stop(p, fmt.Errorf("fetching offset %d from the source: %w", c.next, err))
		return nil, nil
	}
	if len(r.RecordBatches) == 0 && r.LogStartOffset == r.LastStableOffset {
		c.fillTo(r.LastStableOffset) // the source has deleted everything
	}
	if c.firstEpoch != p.epoch || !hasID(p.topic.places.Load().from) && time.Since(p.fetchedAt) > silence {
		p.doubt()
	}
	p.ahead, p.epoch, p.fetchedAt = c.next, c.lastEpoch, time.Now()
	p.wholeFrom.Store(max(p.wholeFrom.Load(), c.holeEnd))
	p.caughtUp.Store(c.next >= r.LastStableOffset)
	return c.all, nil
}

func (p *partition) fetchFailed() {
	p.fetchedAt = time.Time{}
	p.doubt()
}

// findRange looks up which offsets the source has, after it has refused one.
func (l *lane) findRange(ctx context.Context, p *partition) error {
	log := remoteLog{cluster: l.importer.from, client: l.source, topic: p.topic.places.Load().from, partition: p.number}
	start, end, err := log.bounds(ctx)
	if err != nil {
		l.importer.refreshSoon()
		return err
	}
	p.start.Store(start)
	p.end.Store(end)
	if p.ahead > end {
		l.importer.stop(p, sourceEndsEarly(end, p.ahead))
	}
	return nil
}
