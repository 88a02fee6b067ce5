package sim_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/wal/record"
)

// The traits of data each have a partition, so that a finding's partition hints at its cause.
const sizesPartition, batchesPartition, transactionsPartition, quietPartition = 0, 1, 2, 3

const (
	// largestValue leaves room for the key and the batch's header below the default of max.message.bytes.
	largestValue, largestInTail = megabyte - 100, 1019 * kilobyte
	// A full batch has the default size of Kafka's producers, 16 KiB, before its compression.
	fullBatchRecords, fullBatchTicks = 500, 120
	// With shortRetention, records are kept for dayRetention. That outlasts each silence but that after a killed client.
	dayRetention, daySegmentAge = 30 * time.Second, 5 * time.Second
	// realRetention gives the super user's reader time to get past a frozen node.
	realRetention = time.Minute
)

// topicConfigs returns those of the day's topic.
func (p dayPlan) topicConfigs() map[string]*string {
	if !p.has(shortRetention) {
		return nil
	}
	retention := dayRetention
	if p.isReal() {
		retention = realRetention
	}
	return map[string]*string{
		"retention.ms": new(fmt.Sprint(retention.Milliseconds())), "segment.ms": new(fmt.Sprint(daySegmentAge.Milliseconds())),
	}
}

// hasLargeRecords reports whether the day moves kilobytes at a time.
func (p dayPlan) hasLargeRecords() bool {
	return p.hasBacklog || p.has(mixedSizes) || p.has(fullBatches) || p.has(transactions)
}

// writeDue writes the record of a partition that is due.
func (d *day) writeDue(to appender, partition int32) {
	switch {
	case partition == sizesPartition && d.plan.has(mixedSizes):
		d.writeAnySize(to)
	case partition == batchesPartition && d.plan.has(fullBatches) && d.ticks%fullBatchTicks < busyTicks:
		d.writeFullBatch(to)
	case partition == quietPartition && d.plan.has(transactions): // so its last entry is always a marker
	default:
		d.write(to, partition, 0)
	}
}

func (d *day) writeAnySize(to appender) {
	switch n := d.plan.draw(100, fmt.Sprint("size at tick ", d.ticks)); {
	case n == 0 && d.plan.way.position == noPosition:
		d.write(to, sizesPartition, largestInTail)
	case n == 0:
		d.write(to, sizesPartition, largestValue)
	case n < 30:
		d.write(to, sizesPartition, 1<<(n%18))
	case n < 40 && !d.plan.does(opRecreate): // idAt can't tell the two topics apart
		empty := record.Record{Key: fmt.Append(nil, sizesPartition), Timestamp: time.Now().UnixMilli()}
		if n%2 == 0 && !slices.Contains(restConsumers, d.plan.way.name) { // their format is JSON, which only a null value is
			empty.Value = []byte{}
		}
		to.Append(empty)
	default:
		d.write(to, sizesPartition, 0)
	}
}

var codecs = []record.Compression{record.Gzip, record.Snappy, record.Lz4}

// bulkPadding marks the records of full batches, which a handler takes next to no time for.
const bulkPadding = "in bulk"

func (d *day) writeFullBatch(to appender) {
	records := make([]record.Record, fullBatchRecords)
	for i := range records {
		records[i] = d.newPaddedOrder(batchesPartition, bulkPadding).record()
	}
	to.AppendAll(records, codecs[d.plan.draw(len(codecs), "codec")])
}

func isInBulk(value []byte) bool { return bytes.HasSuffix(value, []byte(bulkPadding+`"`)) }

// idAt returns the id of a record. An empty one has no room for it, and gets a negative one from its offset.
func idAt(offset int64, value []byte) int {
	if slices.Contains([]string{"", "null", `""`}, string(value[:min(len(value), 5)])) {
		return -1 - int(offset)
	}
	return idOf(value)
}

const (
	// Of the day's transactions, one in abortEvery is aborted, and one in quietEvery has a record of the quiet partition.
	transactionPause, abortEvery, quietEvery = 2 * time.Second, 10, 20
	// transactionTimeout ends those that a fault has interrupted.
	transactionTimeout = 5 * time.Second
)

// transactUntilEvening is another application. Its errors don't matter, since the partitions tell what became of each transaction.
func (d *day) transactUntilEvening() {
	publisher := client.NewTransactionalPublisher(d.Client(), d.plan.own("ordinary"), client.TransactionTimeout(transactionTimeout),
		client.PublishWith(client.PartitionBy(client.ByPartition)))
	defer publisher.Close(d.ctx)
	for n := 0; d.ctx.Err() == nil; time.Sleep(transactionPause) {
		if !d.isPaused.Load() {
			d.transactOnce(publisher, n)
			n++
		}
	}
}

func (d *day) transactOnce(publisher *client.TransactionalPublisher, n int) {
	ctx, cancel := context.WithTimeout(d.ctx, transactionTimeout)
	defer cancel()
	tx, err := publisher.Begin(ctx)
	if err != nil {
		return
	}
	if n%abortEvery == 0 {
		partition := int32(transactionsPartition + d.plan.draw(2, fmt.Sprint("partition of abort ", n)))
		for range turnRecords + turnRecords/2 { // more than a fetch
			tx.PublishAsync(ctx, d.plan.sdkMessage(d.newOrder(partition, max(d.plan.way.turnBytes, natsTurn)/turnRecords)))
		}
		_, _ = tx.Publish(ctx, d.plan.sdkMessage(d.newOrder(partition, 0))) // an abort would drop what is not sent yet
		_ = tx.Abort(ctx)
		return
	}
	tx.PublishAsync(ctx, d.plan.sdkMessage(d.newOrder(transactionsPartition, 0)))
	if n%quietEvery == 1 {
		tx.PublishAsync(ctx, d.plan.sdkMessage(d.newOrder(quietPartition, 0)))
	}
	if tx.Commit(ctx) != nil {
		_ = tx.Abort(ctx)
	}
}
