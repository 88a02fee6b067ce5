package compaction

import (
	"fmt"
	"time"

	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/invariants"
	"github.com/troupe/troupe/wal/record"
)

// Options are what a pass needs besides its plan.
type Options struct {
	// Now is zero if the time is not known. Then tombstones and markers stay, and get no delete horizon.
	Now      time.Time
	MapBytes int64 // the maximum size of the key map
	// Aborted are the aborted transactions that overlap the offsets before Plan.To (wal.Reader.Aborted).
	Aborted []wal.AbortedTransaction
	// Producers are the active idempotent producers, by id.
	Producers map[int64]ProducerEnd
	// Memory, if set, pays for decoding. None of it is held between two frames.
	Memory record.Memory
}

// ProducerEnd identifies the last batch of an active producer. It shows the producer's last sequence number and epoch, and
// stays without its records if these are removed.
type ProducerEnd struct {
	LastOffset int64 // of the last batch, or -1 if it is not known, or the producer has only written markers
	Epoch      int16
}

// Pass is one pass over a log. It reads the frames first with Index and then with Rewrite, each time in order.
type Pass struct {
	plan    Plan
	options Options
	filter  record.Filter
	keys    *KeyMap
	end     int64 // the key map is complete up to this offset
	full    bool
	foundID bool
	partial bool // overwritten records may remain before end
	txns    *transactions
	frame   wal.Frame // the last rewritten one
	elapsed time.Duration
}

// NewPass starts a pass.
func NewPass(p Plan, o Options) *Pass {
	if p.resumed {
		o.Now = time.Time{} // as after Skip: a tombstone before From may be all that hides an older record
	}
	return &Pass{plan: p, options: o, keys: NewKeyMap(o.MapBytes, p.To-p.From), end: p.From, txns: newTransactions(o.Aborted),
		filter: record.Filter{Memory: o.Memory}, partial: p.resumed}
}

// Index adds the keys of a frame to the key map. The first frame is the one that contains Plan.From. Once the map is full, or
// a message id is found, the remaining frames are left to the next pass, and Index must not be called again.
func (p *Pass) Index(f wal.Frame) (full bool, err error) {
	defer p.filter.Release()
	err = visitBatches(f, func(b record.Batch) error {
		if p.full {
			return nil
		}
		if b.Control() {
			p.txns.readMarker(b)
		} else if !p.txns.readBatch(b) {
			if err := p.indexBatch(b); err != nil {
				return err
			}
		}
		if !p.full {
			p.end = max(p.end, b.LastOffset()+1)
		}
		return nil
	})
	return p.full, err
}

func (p *Pass) indexBatch(b record.Batch) (err error) {
	if p.plan.config.IDCount > 0 && b.LastOffset() >= p.plan.window {
		if p.foundID, err = p.filter.MayContain(b, p.plan.config.IDHeader); err != nil || p.foundID {
			p.full, p.end = true, p.plan.From
			return err
		}
	}
	return p.filter.Select(b, p.indexRecord)
}

// FoundID reports whether Index has found a message id in the window. The pass then changes nothing, and the next plans need
// Bounds.HasIDs.
func (p *Pass) FoundID() bool { return p.foundID }

func (p *Pass) indexRecord(e record.Entry) bool {
	if !p.full && e.Key != nil && e.Offset >= p.end && !p.keys.Put(e.Key, e.Offset) {
		p.full, p.end = true, e.Offset
	}
	return false
}

// Groups ends the indexing, and returns the segments to rewrite.
func (p *Pass) Groups() []Group {
	if p.foundID {
		return nil
	}
	if !p.full {
		p.end = p.plan.To
	}
	p.txns = newTransactions(p.options.Aborted)
	n := 0
	for n < len(p.plan.groups) && p.plan.groups[n].BaseOffset < p.end {
		n++
	}
	return p.plan.groups[:n]
}

// End returns the offset up to which the log is compacted once all groups are replaced.
func (p *Pass) End() int64 { return p.end }

// Skip leaves the current group as it is, however much of it Rewrite has seen. That group may have older records of any key, and batches
// of any transaction. So all tombstones and markers stay from now on, and the log must not count as compacted up to End.
func (p *Pass) Skip() {
	p.options.Now, p.partial = time.Time{}, true
	p.txns = newTransactions(p.options.Aborted)
	p.txns.incomplete = true
}

// SetElapsed tells the pass how long it has run. New delete horizons count from then, so that a slow pass does not use up the time for
// which a marker outlasts its last record.
func (p *Pass) SetElapsed(d time.Duration) { p.elapsed = d }

// Partial reports whether the pass was resumed or has skipped a group. The log then must not count as compacted up to End.
func (p *Pass) Partial() bool { return p.partial }

// ResumeAt returns where the next pass should begin, or 0 if that is where the log is compacted. Otherwise every pass after a partial one
// would fill its key map with the same keys, and never reach the later records.
func (p *Pass) ResumeAt() int64 {
	if p.partial && p.full && !p.foundID {
		return p.end
	}
	return 0
}

// Aborted returns the aborted transactions whose markers were in the frames rewritten since the last call. Without
// those of which no records are left, since nobody has to know these any more.
func (p *Pass) Aborted() []wal.AbortedTransaction {
	kept := p.txns.kept
	p.txns.kept = nil
	return kept
}

// Rewrite returns what remains of a frame: f itself if nothing changes, or nil if nothing remains. The result is valid
// until the next call.
func (p *Pass) Rewrite(f wal.Frame) (wal.Frame, error) {
	defer p.filter.Release()
	out, same := append(p.frame[:0], make([]byte, wal.FrameHeader)...), true
	first, next, latest := int64(-1), int64(0), int64(record.NoTimestamp)
	err := visitBatches(f, func(b record.Batch) error {
		at := len(out)
		unchanged, err := p.rewriteBatch(b, (*[]byte)(&out))
		same = same && unchanged
		if len(out) > at {
			if first < 0 {
				first = b.BaseOffset()
			}
			next = b.LastOffset() + 1
			if kept := record.Batch(out[at:]); kept.Count() > 0 {
				latest = max(latest, kept.MaxTimestamp())
			}
		}
		return err
	})
	p.frame = out
	switch {
	case err != nil:
		return nil, err
	case same:
		return f, nil
	case first < 0:
		return nil, nil
	}
	out.Seal(wal.KindRecords, f.Term(), first, uint32(next-first), latest)
	if invariants.Enabled {
		assertRemains(out, f)
	}
	return out, nil
}

// rewriteBatch appends what remains of a batch to out. It reports whether that is the same batch.
func (p *Pass) rewriteBatch(b record.Batch, out *[]byte) (same bool, err error) {
	horizon, hasHorizon := b.DeleteHorizon()
	expired := hasHorizon && horizon <= p.options.Now.UnixMilli()
	deletable := false // there is something that may be removed after the delete horizon
	switch {
	case b.Control():
		deletable = p.txns.readMarker(b)
		// A marker is never emptied: the group coordinator and forks read its record.
		marks := !deletable || !expired || p.staysEmpty(b)
		err = p.filter.Select(b, func(record.Entry) bool { return marks })
	case p.txns.readBatch(b):
		p.filter.SelectNone(b)
	default:
		err = p.filter.Select(b, func(e record.Entry) bool { return p.stays(e, expired) })
		deletable = p.filter.KeptTombstones()
	}
	if err != nil {
		return false, err
	}
	kept := p.filter.Kept()
	if kept == 0 && !p.staysEmpty(b) {
		return false, nil
	}
	p.txns.keepBatch(b)
	newHorizon := int64(0)
	if deletable && kept > 0 && !hasHorizon && b.LastOffset() < p.end && !p.options.Now.IsZero() {
		newHorizon = max(p.options.Now.Add(p.elapsed).Add(p.plan.config.DeleteRetention).UnixMilli(), 1)
	}
	if kept == int(b.Count()) && newHorizon == 0 {
		*out = append(*out, b...)
		return true, nil
	}
	*out, err = p.filter.AppendTo(*out, newHorizon)
	return false, err
}

// stays reports whether a record stays that was not aborted.
func (p *Pass) stays(e record.Entry, expired bool) bool {
	switch {
	case e.Offset >= p.end: // the next pass decides
		return true
	case e.Key == nil: // from before the topic was compacted
		return false
	}
	return e.Offset >= p.keys.Last(e.Key) && !(e.Tombstone && expired)
}

// staysEmpty reports whether a batch stays even without records: the last one of the log, so that a consumer's position
// can reach the end, and the last one of an active producer.
func (p *Pass) staysEmpty(b record.Batch) bool {
	if b.LastOffset()+1 >= p.plan.To {
		return true
	}
	end, active := p.options.Producers[b.ProducerID()]
	if !active || b.ProducerID() < 0 {
		return false
	}
	if end.LastOffset >= 0 {
		return b.LastOffset() == end.LastOffset
	}
	return b.Control() && b.ProducerEpoch() == end.Epoch
}

// visitBatches calls visit for each batch of a frame.
func visitBatches(f wal.Frame, visit func(record.Batch) error) error {
	for rest := f.Payload(); len(rest) > 0; {
		b, after, err := record.Next(rest)
		if err == nil {
			err = visit(b)
		}
		if err != nil {
			return fmt.Errorf("compacting the frame at offset %d: %w", f.BaseOffset(), err)
		}
		rest = after
	}
	return nil
}
