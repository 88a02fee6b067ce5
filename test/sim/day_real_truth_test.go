package sim_test

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/wal/record"
)

// truth is the super user's Kafka clients. They write the load of a real day, and add what its partitions store to its histories.
type truth struct {
	real *realDay
	// days has the owner of each topic.
	days        map[string]*day
	writer      *kgo.Client
	compressors map[record.Compression]*kgo.Client
	watching    sync.WaitGroup

	mu        sync.Mutex
	committed map[string]map[client.TopicPartition]int64
}

func watchTruth(r *realDay, days []*day) *truth {
	t := &truth{real: r, days: map[string]*day{}, compressors: map[record.Compression]*kgo.Client{},
		committed: map[string]map[client.TopicPartition]int64{}}
	for _, d := range days {
		t.days[d.plan.topic()] = d
		if d.plan.way.hasOutput {
			t.days[d.plan.output()] = d
		}
	}
	producer := func(codec kgo.CompressionCodec) *kgo.Client {
		return r.superClient(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(codec),
			kgo.ProducerBatchMaxBytes(megabyte+kilobyte), kgo.UnknownTopicRetries(-1), kgo.MaxBufferedRecords(1<<20))
	}
	t.writer = producer(kgo.NoCompression())
	t.compressors = map[record.Compression]*kgo.Client{record.Gzip: producer(kgo.GzipCompression()),
		record.Snappy: producer(kgo.SnappyCompression()), record.Lz4: producer(kgo.Lz4Compression())}
	reader := r.superClient(kgo.ConsumeTopics(slices.Collect(maps.Keys(t.days))...), kgo.KeepControlRecords(), kgo.FetchMaxWait(kafkaWait))
	t.watching.Go(func() {
		for ; r.ctx.Err() == nil; time.Sleep(realPace * dayTick) {
			reader.PollFetches(r.ctx).EachRecord(t.add)
		}
	})
	t.watching.Go(func() {
		for ; r.ctx.Err() == nil; time.Sleep(time.Second) {
			t.watchOffsets(days)
		}
	})
	return t
}

func (d *day) logOf(topic string, partition int32) *partitionLog {
	if topic == d.plan.output() {
		return d.output
	}
	return d.logs[partition]
}

// add takes a record's timestamp for the time at which it was stored, since this reader may be late, too.
func (t *truth) add(r *kgo.Record) {
	d := t.days[r.Topic]
	d.mu.Lock()
	defer d.mu.Unlock()
	l, at := d.logOf(r.Topic, r.Partition), d.TimeOf(r.Timestamp)
	if n := len(l.records); n > 0 && r.LeaderEpoch != l.epoch {
		l.handovers.extend(span{l.records[n-1].storedAt, d.now()})
	}
	d.isIncomplete = d.isIncomplete || r.Offset > l.next && d.plan.has(shortRetention)
	l.epoch, l.next = r.LeaderEpoch, r.Offset+1
	if r.Attrs.IsControl() {
		var key kmsg.ControlRecordKey
		l.endTransaction(r.ProducerID, key.ReadFrom(r.Key) == nil && key.Type == kmsg.ControlRecordKeyTypeCommit)
		return
	}
	l.addRecord(record.Record{Offset: r.Offset, Key: r.Key, Value: r.Value}, at, r.Attrs.IsTransactional(), r.ProducerID)
	l.records[len(l.records)-1].readableAt = at
}

// watchOffsets notes the starts of the logs, and the groups' offsets. What a fault hides from it, it sees later.
func (t *truth) watchOffsets(days []*day) {
	ctx, cancel := context.WithTimeout(t.real.ctx, restTime)
	defer cancel()
	var topics, groups []string
	for _, d := range days {
		if d.plan.has(shortRetention) {
			topics = append(topics, d.plan.topic())
		}
		if d.plan.way.position.isCommitted() {
			groups = append(groups, d.plan.group())
		}
	}
	admin, askedAt := kadm.NewClient(t.real.admin), t.real.TimeOf(time.Now())
	if len(topics) > 0 {
		starts, _ := admin.ListStartOffsets(ctx, topics...)
		starts.Each(func(o kadm.ListedOffset) {
			if d := t.days[o.Topic]; o.Err == nil {
				d.locked(func() {
					l := d.logs[o.Partition]
					l.noteStart(o.Offset, l.startSeenAt)
					l.startSeenAt = askedAt
				})
			}
		})
	}
	for group, response := range admin.FetchManyOffsets(ctx, groups...) {
		response.Fetched.Each(func(o kadm.OffsetResponse) {
			if o.Err == nil && o.At >= 0 {
				t.noteCommit(group, o.Offset)
			}
		})
	}
}

func (t *truth) noteCommit(group string, o kadm.Offset) {
	d := t.days[o.Topic]
	d.locked(func() {
		if l := d.logs[o.Partition]; o.At != l.committedAt(never) {
			l.commits = append(l.commits, seenOffset{at: d.now(), offset: o.At})
		}
	})
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.committed[group] == nil {
		t.committed[group] = map[client.TopicPartition]int64{}
	}
	t.committed[group][client.TopicPartition{Topic: o.Topic, Partition: o.Partition}] = o.At
}

func (t *truth) Committed(group string) map[client.TopicPartition]int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.committed[group])
}

// awaitTruth waits until a day's logs have all that its partitions have stored by now, and know what became of each transaction.
func (t *truth) awaitTruth(d *day) {
	ctx, cancel := context.WithTimeout(d.ctx, hangLimit)
	defer cancel()
	topics := []string{d.plan.topic()}
	if d.plan.way.hasOutput {
		topics = append(topics, d.plan.output())
	}
	var ends kadm.ListedOffsets
	for err := errors.ErrUnsupported; err != nil && ctx.Err() == nil; err = errors.Join(err, ends.Error()) {
		time.Sleep(dayTick)
		ends, err = kadm.NewClient(t.real.admin).ListEndOffsets(ctx, topics...)
	}
	isComplete := func() bool {
		has := ctx.Err() == nil
		ends.Each(func(end kadm.ListedOffset) {
			l := d.logOf(end.Topic, end.Partition)
			has = has && l.next >= end.Offset && len(l.open) == 0
		})
		return has
	}
	d.awaitUpTo(hangLimit, isComplete)
	d.locked(func() {
		if !isComplete() {
			d.problems = append(d.problems, "the super user can't read the topic to its end, or a transaction stays open")
		}
	})
}

// realPace slows down the load of each way, since many share the machine.
const realPace = 3

// writeUntilEvening writes the load. No partition is unused, since a client that begins at latest would be owed nothing of it.
func (t *truth) writeUntilEvening(d *day) {
	for ; d.ctx.Err() == nil; time.Sleep(realPace * dayTick) {
		d.locked(func() {
			d.ticks++
			for p := range int32(dayPartitions) {
				if d.isDue(p) {
					d.writeDue(t.appenderOf(d, p), p)
				}
			}
		})
	}
}

type realAppender struct {
	*truth
	topic     string
	partition int32
}

func (t *truth) appenderOf(d *day, partition int32) appender {
	return realAppender{t, d.plan.topic(), partition}
}

func (a realAppender) Append(r record.Record) { a.produce(a.writer, r) }

func (a realAppender) AppendAll(records []record.Record, codec record.Compression) {
	for _, r := range records {
		a.produce(a.compressors[codec], r)
	}
}

func (a realAppender) produce(with *kgo.Client, r record.Record) {
	with.TryProduce(a.real.ctx, &kgo.Record{Topic: a.topic, Partition: a.partition, Key: r.Key, Value: r.Value}, nil)
}
