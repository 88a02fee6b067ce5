package brokersim

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/points"
	"github.com/troupe/troupe/partitions/upload"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
	"github.com/troupe/troupe/wal/remote"
)

// pointsWhole checks that a declared restore point has all records up to its ends until it expires, and each transaction as a whole or
// not at all, together with what that has read.
type pointsWhole struct {
	bucket *bucket
	// taken are all points of the original, and needs has the keys of those that are still declared, by the key of the declaration.
	taken []takenPoint
	needs map[string]map[string]bool
}

type takenPoint struct {
	msg.RestorePoint
	ends map[msg.TopicPartition]int64
}

func (k *pointsWhole) isLive(key string) bool {
	for _, keys := range k.needs {
		if keys[key] {
			return true
		}
	}
	return false
}

// stored is called when a PUT has taken effect. A copy's points are not checked, since the original may have deleted their objects. Nor is
// a point that a very late PUT declares again.
func (k *pointsWhole) stored(by *node, key string) {
	c, objects := k.bucket.cluster, &k.bucket.check
	storage, id, declares := strings.Cut(key, points.Prefix)
	if !declares || by.cluster != c || slices.ContainsFunc(k.taken, func(p takenPoint) bool { return p.ID == id }) {
		return
	}
	objects.usePrefix(storage)
	c.sometimes(pointTaken)
	if err := k.read(points.Declaration{ID: id, Size: int64(len(k.bucket.objects[key]))}); err != nil {
		c.violated("restore points", "point %s: %v", id, err)
	}
}

func (k *pointsWhole) read(d points.Declaration) error {
	objects := &k.bucket.check
	point, err := d.Read(objects.get)
	if err != nil {
		return err
	}
	root, err := points.ReadRoot(objects.get, point)
	if err != nil {
		return err
	}
	keys, ends := map[string]bool{point.Root: true}, map[msg.TopicPartition]int64{}
	k.taken, k.needs[points.Prefix+d.ID] = append(k.taken, takenPoint{point, ends}), keys
	for _, manifest := range root.Manifests() {
		for key, err := range remote.Keys(objects.get, manifest) {
			if err != nil {
				return err
			}
			keys[key] = true
		}
	}
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		if objects.garbage[key] {
			return fmt.Errorf("it needs %s, which was marked as garbage", key)
		}
	}
	for _, p := range root.Partitions {
		ends[p.ID] = p.End
		if err := k.checkPartition(p); err != nil {
			return fmt.Errorf("partition %s: %w", p.ID, err)
		}
	}
	_, err = root.Image()
	return err
}

// batches reads a partition as a consumer of a restored one would. hidden has the base offsets of those that it takes for aborted.
func (k *pointsWhole) batches(p msg.PointPartition) (all []record.Batch, hidden map[int64]bool, err error) {
	if p.Remote == nil || p.Remote.End != p.End {
		return nil, nil, fmt.Errorf("got the objects %+v, want them to end at %d", p.Remote, p.End)
	}
	cache := remote.NewCache(remote.CacheOptions{Get: k.bucket.check.get, Bytes: 1 << 30, Go: func(job func()) { job() },
		Now: k.bucket.cluster.clock.Now, After: func(time.Duration, func()) {}, Failed: func(failure error) { err = failure }})
	reader := remote.Reader{Cache: cache, Manifest: upload.ManifestOf(p.Remote), End: p.End}
	hidden = map[int64]bool{}
	for at := p.LogStart; at < p.End && err == nil; {
		got, _ := reader.Read(at, p.End, readBytes, true) // a miss has been loaded when this returns
		at = max(at, got.Next)
		for rest := bytes.Join(got.Chunks, nil); len(rest) > 0; {
			b, after, err := record.Next(rest)
			if err != nil {
				return nil, nil, err
			}
			all, hidden[b.BaseOffset()], rest = append(all, b), isAborted(p, got.Aborted, b), after
		}
	}
	return all, hidden, err
}

// isAborted takes the list of the batch's own object, as a fetch reads no other.
func isAborted(p msg.PointPartition, footer []wal.AbortedTransaction, b record.Batch) bool {
	covers := func(producer, first, marker int64) bool {
		return producer == b.ProducerID() && first <= b.BaseOffset() && b.BaseOffset() < marker
	}
	inFooter := func(a wal.AbortedTransaction) bool { return covers(a.ProducerID, a.FirstOffset, a.LastOffset) }
	inRoot := func(a msg.AbortedTransaction) bool { return covers(a.ProducerID, a.FirstOffset, a.LastOffset) }
	isOpen := func(t msg.OpenTransaction) bool { return covers(t.ProducerID, t.FirstOffset, p.End) }
	return slices.ContainsFunc(footer, inFooter) || slices.ContainsFunc(p.Remote.Aborted, inRoot) || slices.ContainsFunc(p.Open, isOpen)
}

func (k *pointsWhole) checkPartition(p msg.PointPartition) error {
	if p.LogStart == p.End {
		return nil
	}
	c := k.bucket.cluster
	batches, aborted, err := k.batches(p)
	if err != nil {
		return err
	}
	next := max(p.LogStart, p.Compacted)
	for _, b := range batches {
		if b.BaseOffset() <= next {
			next = max(next, b.LastOffset()+1)
		}
		if c.watched[p.ID] && !c.checks.committed.compacted[p.ID.Topic] {
			c.checks.reads.early = append(c.checks.reads.early, earlyRead{p.ID, b.BaseOffset(), crc32.Checksum(b, castagnoli)})
		}
	}
	if next != p.End {
		return fmt.Errorf("got records up to offset %d, want %d", next, p.End)
	}
	if at := slices.IndexFunc(c.tables, func(t *table) bool { return t.id == p.ID }); at >= 0 {
		return c.tables[at].checkPoint(p, batches)
	}
	return checkAborted(p, batches, aborted)
}

// checkPoint wants each record before the point's end, or a later one of its key.
func (k *table) checkPoint(p msg.PointPartition, batches []record.Batch) error {
	ends := map[string]int64{}
	for _, b := range batches {
		for r := range b.Records() {
			ends[string(r.Key)] = r.Offset + 1
		}
	}
	for _, r := range k.known {
		if r.offset < p.End && r.offset >= ends[r.key] {
			return fmt.Errorf("it lacks the record at offset %d, and has no later one of key %s", r.offset, r.key)
		}
	}
	if p.Compacted > 0 {
		k.cluster.sometimes(compactedInPoint)
	}
	return nil
}

// checkAborted wants a transaction's records to be hidden unless the point has its commit marker.
func checkAborted(p msg.PointPartition, batches []record.Batch, aborted map[int64]bool) error {
	commits := map[int64]bool{}
	for _, b := range slices.Backward(batches) {
		hidden := aborted[b.BaseOffset()]
		if b.Control() {
			m, _ := b.Marker() // compaction may have emptied it
			commits[b.ProducerID()] = m.Commit
		} else if b.Transactional() && b.BaseOffset() >= p.Compacted && hidden == commits[b.ProducerID()] {
			return fmt.Errorf("offset %d: got hidden %v, want %v", b.BaseOffset(), hidden, !hidden)
		}
	}
	return nil
}

// checkTransactions is called after the faults, when the logs have shown all markers.
func (k *pointsWhole) checkTransactions() {
	c := k.bucket.cluster
	if c.txns == nil {
		return
	}
	for _, p := range k.taken {
		has := func(m commitMarker) bool { return m.offset < p.ends[m.in] }
		lacks := func(m commitMarker) bool { return !has(m) }
		for _, t := range c.txns.begun {
			if slices.ContainsFunc(t.markers, has) && slices.ContainsFunc(t.markers, lacks) {
				c.violated("restore points", "point %s has a part of transaction %d of %s", p.ID, t.number, t.id)
			}
		}
		for _, d := range c.txns.dependencies {
			if d.read.by != nil && slices.ContainsFunc(d.by.markers, has) && slices.ContainsFunc(d.read.by.markers, lacks) {
				c.violated("restore points", "point %s has transaction %d of %s without its input", p.ID, d.by.number, d.by.id)
			}
		}
	}
}

// deleted is called when a DELETE takes effect. Several wrong clocks may be a majority.
func (k *pointsWhole) deleted(key string) {
	at := slices.IndexFunc(k.taken, func(p takenPoint) bool { return points.Prefix+p.ID == key })
	if at < 0 {
		return
	}
	c := k.bucket.cluster
	c.sometimes(pointExpired)
	delete(k.needs, key)
	age, drift := c.clock.Now().Sub(time.UnixMilli(k.taken[at].Time)), time.Duration(c.knobs.drift*float64(c.Now()))
	if len(k.needs) == 0 || age+drift < pointRetention && c.clockFaults() < 2 {
		c.violated("restore points", "%s was deleted at the age of %v, and %d points remain", key, age, len(k.needs))
	}
}

// mayRemain reports whether a key declares the last point, or one from a clock that was ahead.
func (k *pointsWhole) mayRemain(key string) bool {
	return k.needs[key] != nil && key >= points.Prefix+k.taken[len(k.taken)-1].ID
}
