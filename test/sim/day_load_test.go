package sim_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/brokersim"
	"github.com/troupe/troupe/wal/record"
)

// The first partitions are busy, and may have a backlog. The next one is quiet. The others are unused until some moment of an operation,
// and quiet from then on, like those that are added.
const (
	dayPartitions, busyPartitions, firstUnused, addedPartitions = 8, 3, 4, 2

	dayTick               = 100 * time.Millisecond
	busyTicks, quietTicks = 3, 15
	// A backlog has backlogTurns turns of turnRecords records in each busy partition.
	backlogTurns, turnRecords = 12, 8
)

// load is the state of the goroutine that writes to the topic and watches it.
type load struct {
	ticks int
	// current are the partitions of the topic that exists now.
	current []*partitionLog
	// firstWrites says from when each unused partition is written to.
	firstWrites map[int32]time.Duration
}

func (d *day) newOrder(partition int32, size int) order {
	return d.newPaddedOrder(partition, strings.Repeat("x", size))
}

func (d *day) newPaddedOrder(partition int32, padding string) order {
	id := int(d.lastID.Add(1))
	value := fmt.Appendf(nil, `"%d %s"`, id, padding)
	return order{id: id, partition: partition, key: fmt.Append(nil, partition), value: value, madeAt: time.Now()}
}

func (o order) record() record.Record {
	return record.Record{Key: o.key, Value: o.value, Timestamp: o.madeAt.UnixMilli()}
}

// appender writes to one partition. Only a reader of the partition can tell what was stored.
type appender interface {
	Append(record.Record)
	// AppendAll writes one compressed batch.
	AppendAll([]record.Record, record.Compression)
}

func (d *day) write(to appender, partition int32, size int) {
	to.Append(d.newOrder(partition, size).record())
}

// eachPartition calls f for the partitions of the topic, while the simulation waits.
func (d *simulatedDay) eachPartition(f func(c *brokersim.Cluster, partition int32, p brokersim.PartitionProbe)) {
	d.Inside(func(c *brokersim.Cluster) {
		_, partitions := c.Probe(dayTopic)
		for i, p := range partitions {
			f(c, int32(i), p)
		}
	})
}

// fill writes the backlog, if the day has one, once the partitions have leaders.
func (d *simulatedDay) fill() {
	d.isPaused.Store(true)
	defer d.isPaused.Store(false)
	time.Sleep(time.Second)
	d.writeBacklog(func(partitions []int32, size int) {
		d.eachPartition(func(_ *brokersim.Cluster, partition int32, p brokersim.PartitionProbe) {
			if slices.Contains(partitions, partition) {
				d.write(p, partition, size)
			}
		})
	})
}

// writeBacklog calls write for each round of the backlog, which has one record for each of some partitions.
func (d *day) writeBacklog(write func(partitions []int32, size int)) {
	if !d.plan.hasBacklog {
		return
	}
	rounds := [][]int32{{0, 1, 2}}
	if d.plan.has(unevenBacklog) { // then a reader that goes by timestamps takes no turns
		rounds = [][]int32{{0}, {1}, {2}}
	}
	for _, partitions := range rounds {
		for range backlogTurns * turnRecords {
			write(partitions, d.plan.way.turnBytes/turnRecords)
			time.Sleep(5 * time.Millisecond)
		}
	}
}

// planFirstWrites picks the moments in an operation at which unused partitions get their first records. It needs the lock.
func (d *simulatedDay) planFirstWrites(o *operation) {
	const within = 8000 // milliseconds
	if o == morning {
		d.firstWrites = map[int32]time.Duration{}
	}
	for p := int32(firstUnused); p < dayPartitions; p++ {
		name := fmt.Sprint("first write to ", p)
		switch _, isPlanned := d.firstWrites[p]; {
		case isPlanned:
		case o == evening:
			d.firstWrites[p] = d.now()
		case o == d.plan.drawn[int(p)%len(d.plan.drawn)]:
			d.firstWrites[p] = d.now() + time.Duration(d.plan.draw(within, name))*time.Millisecond
		}
	}
}

func (d *simulatedDay) tickUntilEvening() {
	for ; d.ctx.Err() == nil; time.Sleep(dayTick) {
		d.Inside(d.tick)
	}
}

// tick adds what the partitions show to the history, and writes the records that are due.
func (d *simulatedDay) tick(c *brokersim.Cluster) {
	id, partitions := c.Probe(dayTopic)
	_, outputs := c.Probe(outputTopic)
	committed, coordinators := d.Committed(dayGroup), d.coordinators(c)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ticks++
	d.followTopic(id, len(partitions))
	if slices.ContainsFunc(coordinators, d.lacksMajority) {
		d.coordinatorOffline.extend(span{d.now() - dayTick, d.now()})
	}
	for _, p := range outputs {
		d.watch(d.output, p)
	}
	for i, p := range partitions {
		l := d.current[i]
		d.watch(l, p)
		if offset := committed[client.TopicPartition{Topic: dayTopic, Partition: l.number}]; offset != l.committedAt(never) {
			l.commits = append(l.commits, seenOffset{d.now(), offset, p.State != nil && offset > p.State.LogEnd})
		}
		if d.isDue(l.number) {
			d.writeDue(p, l.number)
		}
	}
}

// followTopic notices a deleted topic and added partitions.
func (d *simulatedDay) followTopic(id msg.TopicID, partitions int) {
	if id != d.topicID {
		for _, l := range d.current {
			l.exists.to = d.now()
		}
		d.topicID, d.current = id, nil
	}
	for len(d.current) < partitions {
		l := newPartitionLog(int32(len(d.current)), d.now())
		l.isAdded = len(d.logs) >= dayPartitions
		d.current, d.logs = append(d.current, l), append(d.logs, l)
	}
}

func (d *simulatedDay) watch(l *partitionLog, p brokersim.PartitionProbe) {
	now := d.now()
	sinceLastTick := span{now - dayTick, now}
	if d.lacksMajority(p) {
		l.offline.extend(sinceLastTick)
	}
	if p.State == nil || p.State.Epoch != l.epoch {
		l.handovers.extend(sinceLastTick)
	}
	if p.State == nil {
		return
	}
	l.epoch = p.State.Epoch
	l.next = p.ReadBatches(l.next, func(b record.Batch) { l.add(b, now) })
	l.noteStart(p.State.LogStart, now-dayTick)
	for ; l.stable < len(l.records) && (!d.plan.readCommitted || l.records[l.stable].offset < p.State.LastStable); l.stable++ {
		l.records[l.stable].readableAt = now
	}
}

// add adds a committed batch.
func (l *partitionLog) add(b record.Batch, now time.Duration) {
	if marker, err := b.Marker(); b.Control() && err == nil {
		l.endTransaction(marker.ProducerID, marker.Commit)
		return
	}
	for r, err := range b.Records() {
		if err != nil {
			panic(err)
		}
		l.addRecord(r, now, b.Transactional(), b.ProducerID())
	}
}

// addRecord adds a record. That of a transaction counts as aborted until its marker says otherwise.
func (l *partitionLog) addRecord(r record.Record, at time.Duration, isTransactional bool, producer int64) {
	stored := &storedRecord{id: idAt(r.Offset, r.Value), offset: r.Offset, key: string(r.Key), isAborted: isTransactional,
		storedAt: at, readableAt: never, deletedAt: never}
	l.records = append(l.records, stored)
	if isTransactional {
		l.open[producer] = append(l.open[producer], stored)
	}
}

func (l *partitionLog) endTransaction(producer int64, commits bool) {
	for _, r := range l.open[producer] {
		r.isAborted = !commits
	}
	delete(l.open, producer)
}

// noteStart notes that the records before the log's start were deleted at some time after a moment.
func (l *partitionLog) noteStart(start int64, after time.Duration) {
	for ; l.deleted < len(l.records) && l.records[l.deleted].offset < start; l.deleted++ {
		l.records[l.deleted].deletedAt = min(l.records[l.deleted].deletedAt, after)
	}
}

// lacksMajority needs the lock.
func (d *simulatedDay) lacksMajority(p brokersim.PartitionProbe) bool {
	present := slices.DeleteFunc(slices.Clone(p.Replicas), func(node int) bool { return d.away[node] })
	return 2*len(present) <= len(p.Replicas)
}

func (d *day) isDue(partition int32) bool {
	tick := d.ticks + int(partition)
	switch first, isPlanned := d.firstWrites[partition]; {
	case d.isPaused.Load():
		return false
	case partition < busyPartitions:
		return tick%busyTicks == 0
	case !d.plan.isReal() && partition >= firstUnused && partition < dayPartitions && (!isPlanned || d.now() < first):
		return false
	}
	return tick%quietTicks == 0 || len(d.current[partition].records) == 0
}

const (
	// publishEvery is the pause between two orders of the publisher, and rushEvery that in a rush.
	publishEvery, rushEvery = 150 * time.Millisecond, 5 * time.Millisecond
	// A rush begins rushLead before its moment, so that the publisher has noticed, and lasts as long after it.
	rushLead = 200 * time.Millisecond
)

func (d *day) publishPause() time.Duration {
	switch {
	case d.isRushed.Load():
		return rushEvery
	case d.plan.isReal() && !d.plan.publisher.isUnconfirmed:
		return realPace * publishEvery
	}
	return publishEvery
}

// rush calls f amid many records. What is lost within milliseconds would otherwise need thousands of days to show.
func (d *simulatedDay) rush(f func()) {
	d.isRushed.Store(true)
	defer d.isRushed.Store(false)
	time.Sleep(rushLead)
	for n := range int32(rushLead / rushEvery) {
		d.eachPartition(func(_ *brokersim.Cluster, partition int32, p brokersim.PartitionProbe) {
			if partition == n%busyPartitions {
				d.write(p, partition, 0)
			}
		})
		if n == busyPartitions {
			f()
		}
		time.Sleep(rushEvery)
	}
}
