package brokersim

import (
	"bytes"
	"fmt"
	"strconv"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// table is a client that writes to a compacted topic, and what it knows of its records. The log must keep the last record
// of each key, and no record may change its offset. Only logs in files are compacted.
type table struct {
	*script
	id    msg.TopicPartition
	known []tableRecord
}

// tableRecord is a record of a table, whose value is its number. offset is -1 if it is not known whether it was written.
type tableRecord struct {
	key    string
	offset int64
}

const tableKeys = 5

// Table starts a client that writes to a compacted topic until Check. Then each replica must have the last record of each
// key.
func (c *Cluster) Table(name string) {
	c.createTopic(name, 1, min(3, len(c.nodes)), map[string]string{
		"cleanup.policy": "compact", "segment.ms": "1000", "min.cleanable.dirty.ratio": "0.01"})
	t := c.topicNamed(name)
	if t == nil {
		return
	}
	k := &table{id: t.partitions[0]}
	delete(c.watched, k.id) // the other checkers expect that nothing is removed
	c.tables = append(c.tables, k)
	k.script = c.script(name, c.Stream(streamTables+uint64(len(c.tables))), func(*script) { k.write() })
}

// streamTables is followed by the random streams of the tables.
const streamTables = 1 << 21

func (k *table) write() {
	for !k.cluster.healed {
		any := k.cluster.nodes[k.random.IntN(len(k.cluster.nodes))]
		if !any.running() {
			k.pause(retryAfter)
			continue
		}
		if n := k.cluster.knownLeader(any, k.id); n != nil {
			k.send(n)
		}
		k.pause(40 * time.Millisecond)
	}
}

// send writes one record, or a tombstone, and waits for the answer.
func (k *table) send(n *node) {
	if !n.running() {
		return
	}
	if _, open := n.inside.Kafka(); !open {
		return
	}
	number := len(k.known)
	r := record.Record{Key: fmt.Append(nil, k.random.IntN(tableKeys)), Value: fmt.Append(nil, number),
		Timestamp: Epoch.Add(k.cluster.Now()).UnixMilli()}
	k.known = append(k.known, tableRecord{string(r.Key), -1})
	k.known[number].offset = k.produce(n, k.id, r)
}

// verify checks each replica that has everything, at the end of the run.
func (k *table) verify() {
	end := k.cluster.endOf(k.id)
	for _, n := range k.cluster.nodes {
		if p, here := n.partition(k.id); here && n.running() && p.View().State().HighWatermark == end {
			k.cluster.readOn(n, func() { k.verifyReplica(n, p.View(), end) })
		}
	}
}

// readOn runs read as a step of a node, which may wait for a closed log, and returns when it has ended.
func (c *Cluster) readOn(n *node, read func()) {
	done, life := false, n.life
	life.step(func() {
		read()
		done = true
	})
	for !done && !life.dead && c.broken == nil {
		c.Run(time.Millisecond)
	}
}

// endOf returns the greatest high watermark of a partition's replicas.
func (c *Cluster) endOf(id msg.TopicPartition) (end int64) {
	for _, n := range c.nodes {
		if p, here := n.partition(id); here && n.running() {
			end = max(end, p.View().State().HighWatermark)
		}
	}
	return end
}

// verifyReplica returns how many records the replica has.
func (k *table) verifyReplica(n *node, v msg.View, end int64) (found int) {
	last := map[string]int64{}
	for at := v.State().LogStart; at < end; {
		res, err := v.Read(msg.ReadRequest{Offset: at, MaxBytes: readBytes, AtLeastOne: true})
		if err != nil || res.Bytes == 0 {
			k.cluster.violated("table", "node %d: reading %s at offset %d of %d: %d bytes, %v", n.id, k.id, at, end, res.Bytes, err)
			return found
		}
		for rest := bytes.Join(res.Chunks, nil); len(rest) > 0; {
			b, after, err := record.Next(rest)
			if err != nil {
				k.cluster.violated("table", "node %d: partition %s at offset %d: %v", n.id, k.id, at, err)
				return found
			}
			for r := range b.Records() {
				if string(r.Key) == probeKey {
					continue
				}
				found++
				last[string(r.Key)] = r.Offset
				k.verifyRecord(n, r)
			}
			rest, at = after, b.LastOffset()+1
		}
		res.Release()
	}
	acknowledged := 0
	for _, r := range k.known {
		if r.offset < 0 {
			continue
		}
		acknowledged++
		if newest, ok := last[r.key]; !ok || newest < r.offset {
			k.cluster.violated("table", "node %d: partition %s lacks the record at offset %d, and has no later one of key %s", n.id, k.id,
				r.offset, r.key)
		}
	}
	if found < acknowledged {
		k.cluster.sometimes(tableCompacted)
	}
	return found
}

// verifyRecord checks that a record is the one that was acknowledged at its offset.
func (k *table) verifyRecord(n *node, r record.Record) {
	number, err := strconv.Atoi(string(r.Value))
	if err != nil || number >= len(k.known) || k.known[number].key != string(r.Key) ||
		k.known[number].offset >= 0 && k.known[number].offset != r.Offset {
		k.cluster.violated("table", "node %d: partition %s has %s=%s at offset %d, which was not written there", n.id, k.id, r.Key, r.Value,
			r.Offset)
	}
}
