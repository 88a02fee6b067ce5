package replica

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
)

// markerSize is enough for a marker's batch.
const markerSize = record.HeaderSize + 32

// WriteMarkers handles a request to end transactions. All its markers are written in one frame. They may use the disk's
// reserve: transactions have to end so that readers can go on, and files can be deleted.
func (c *Core) WriteMarkers(q *msg.WriteMarkers, now time.Time) {
	if err := c.checkServes(-1, "writing transaction markers", now); err != nil {
		c.answerMarkers([]*msg.WriteMarkers{q}, err)
		return
	}
	d := c.newDraft(len(q.Markers)*markerSize, now)
	for i := range q.Markers {
		m := &q.Markers[i]
		repeated, err := c.checkMarker(m, d.now)
		if m.Err = err; err != nil {
			continue
		}
		c.failLate(m)
		if !repeated && c.takesMarker(m, d.now) {
			d.addMarker(m, now)
		}
	}
	if len(d.frame) > wal.FrameHeader {
		d.proposal.markers = append(d.proposal.markers, q)
		d.propose()
		return
	}
	d.propose() // drops the empty frame
	if all := c.proposals.all(); len(all) > 0 {
		// The markers that these repeat may not be committed yet.
		newest := all[len(all)-1]
		newest.markers = append(newest.markers, q)
		return
	}
	c.answerMarkers([]*msg.WriteMarkers{q}, nil)
}

// takesMarker reports whether a valid marker is written. The offsets of a linked or imported topic are those of another cluster, so it only
// takes a marker that ends an open transaction. A producer may have added the partition to its transaction, and written nothing.
func (c *Core) takesMarker(m *msg.Marker, now int64) bool {
	if !c.TopicConfig.Linked && !c.TopicConfig.StoredBatches {
		return true
	}
	p := c.producers.lookup(m.ProducerID, now)
	return p != nil && p.transaction == openTransaction
}

// addMarker adds a marker's batch to the frame.
func (d *draft) addMarker(m *msg.Marker, now time.Time) {
	c := d.core
	marker := record.Marker{ProducerID: m.ProducerID, ProducerEpoch: m.Epoch, Commit: m.Commit, CoordinatorEpoch: m.CoordinatorEpoch}
	if m.Time != 0 {
		now, marker.SharedTime = time.UnixMilli(m.Time), true
	}
	b := record.BuildMarker(marker, now)
	b.Stamp(c.next, c.Epoch())
	d.frame = append(d.frame, b...)
	c.producers.proposeMarker(marker, d.proposal.index, d.now)
	c.lastTransactional = d.proposal.index
	c.next = b.LastOffset() + 1
	d.maxTimestamp = max(d.maxTimestamp, b.MaxTimestamp())
}

func (c *Core) answerMarkers(requests []*msg.WriteMarkers, err error) {
	for _, q := range requests {
		c.answers = append(c.answers, answer{markers: q, err: err})
	}
}

// applyMarker ends a transaction. If it was aborted, the log has to know that.
func (c *Core) applyMarker(b record.Batch, index uint64, now int64) error {
	m, err := b.Marker()
	if err != nil {
		return err
	}
	first := c.producers.settleMarker(m, b.LastOffset(), index, now)
	if first < 0 || m.Commit {
		return nil
	}
	c.aborted = append(c.aborted, wal.AbortedTransaction{
		ProducerID: m.ProducerID, FirstOffset: first, LastOffset: b.LastOffset(), LastStable: c.producers.firstOpen(b.LastOffset() + 1),
	})
	return nil
}
