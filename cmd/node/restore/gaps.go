package restore

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/upload"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
	"github.com/troupe/troupe/wal/remote"
)

// gapFiller passes on the frames that can be read, and fills the offsets of the others with batches without records.
//
// A gap may have had the markers of transactions that began before it. These are aborted in the gap: otherwise they would share the
// outcome of their producers' next transactions, and aborted records could become visible. Only a gap that provably had no marker
// aborts nothing. The footers' lists of aborts can't decide the other cases, since those of a point may be incomplete.
type gapFiller struct {
	*download
	yield func(wal.Frame, error) bool
	// next and term follow the last frame. inGap is set if the records from next on are lost.
	next  int64
	term  uint64
	inGap bool
	// undecided are the transactions that are open at next, and end before the point.
	undecided []undecidedTransaction
	// last is the header of the last batch that was read.
	last record.Batch
}

// undecidedTransaction has the end of its last batch so far.
type undecidedTransaction struct {
	msg.OpenTransaction
	end int64
}

var errStopped = errors.New("no more frames are wanted")

// remainingFrames is allFrames without what the store has lost. Losses are confirmed, so that all replicas get the same frames.
func (d *download) remainingFrames(yield func(wal.Frame, error) bool) {
	g := &gapFiller{download: d, yield: yield, next: d.LogStart, term: 1}
	if err := g.addAll(); err != nil && !errors.Is(err, errStopped) {
		yield(nil, err)
	}
}

func (g *gapFiller) addAll() error {
	remaining, err := remote.ListRemaining(g.get, upload.ManifestOf(g.Remote), g.LogStart)
	if err != nil {
		return err
	}
	covered := g.LogStart
	for _, o := range remaining {
		g.inGap, covered = g.inGap || o.Start > covered, o.End
		if err := g.addObject(o); err != nil {
			return err
		}
	}
	if g.next < g.End && (g.inGap || covered < g.End) {
		return g.fill(g.End, false)
	}
	return nil
}

// addObject reads ahead until it meets a loss, and salvages the rest block by block.
func (g *gapFiller) addObject(o remote.Object) error {
	for frame, err := range o.Frames(o.ReadAhead(g.get), g.next, g.End) {
		if remote.IsLost(err) {
			return g.salvage(o)
		} else if err == nil {
			err = g.add(frame)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (g *gapFiller) salvage(o remote.Object) error {
	for frame, err := range o.Salvage(g.get, g.next, g.End) {
		if remote.IsLost(err) {
			g.inGap, err = true, nil
		} else if err == nil {
			err = g.add(frame)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (g *gapFiller) add(frame wal.Frame) error {
	if g.inGap {
		if frame.BaseOffset()-g.next < int64(len(g.undecided)) {
			return nil // the gap grows until it has an offset for each marker
		}
		if err := g.fill(frame.BaseOffset(), g.hadNoMarker(frame)); err != nil {
			return err
		}
	}
	if err := replica.EachBatch(frame, g.followTransaction); err != nil {
		return err
	}
	return g.emit(frame)
}

// hadNoMarker reports whether the gap before a frame had only records of the producer on both its sides: markers and the records of others
// take offsets, but none of its sequence numbers.
//
// A gap that the aborts would fill doesn't count. Earlier releases always abort, and replicas are compared by their numbers of frames.
func (g *gapFiller) hadNoMarker(frame wal.Frame) (proven bool) {
	if len(g.undecided) == 0 || frame.BaseOffset()-g.next == int64(len(g.undecided)) {
		return false
	}
	_ = replica.EachBatch(frame, func(b record.Batch) error { // add reports a malformed frame
		proven = continues(g.last, b)
		return errStopped
	})
	return proven
}

// continues reports whether all offsets between two batches were records of their producer.
func continues(before, after record.Batch) bool {
	isNumbered := func(b record.Batch) bool { return !b.Control() && b.ProducerID() >= 0 && b.BaseSequence() >= 0 }
	return isNumbered(before) && isNumbered(after) &&
		before.ProducerID() == after.ProducerID() && before.ProducerEpoch() == after.ProducerEpoch() &&
		int64((after.BaseSequence()-before.LastSequence())&math.MaxInt32) == after.BaseOffset()-before.LastOffset()
}

func (g *gapFiller) followTransaction(b record.Batch) error {
	g.last = append(g.last[:0], b[:record.HeaderSize]...)
	if !b.Transactional() {
		return nil
	}
	isIts := func(t msg.OpenTransaction) bool {
		return t.ProducerID == b.ProducerID() && t.FirstOffset <= b.BaseOffset()
	}
	first := b.BaseOffset()
	if i := slices.IndexFunc(g.undecided, func(t undecidedTransaction) bool { return isIts(t.OpenTransaction) }); i >= 0 {
		first = g.undecided[i].FirstOffset
		g.undecided = slices.Delete(g.undecided, i, i+1)
	}
	if !b.Control() && !slices.ContainsFunc(g.Open, isIts) {
		open := msg.OpenTransaction{ProducerID: b.ProducerID(), Epoch: b.ProducerEpoch(), FirstOffset: first}
		g.undecided = append(g.undecided, undecidedTransaction{open, b.LastOffset() + 1})
	}
	return nil
}

// fill ends the gap before an offset.
func (g *gapFiller) fill(to int64, hadNoMarker bool) (err error) {
	g.gaps = msg.AppendRange(g.gaps, msg.OffsetRange{From: g.next, To: to})
	if len(g.undecided) > 0 && !hadNoMarker {
		err = g.abortUndecided()
	}
	for err == nil && g.next < to {
		count := int32(min(to-g.next, math.MaxInt32))
		b := record.Gap(count)
		b.Stamp(g.next, int32(g.term))
		frame := append(wal.NewFrame(len(b)), b...)
		frame.Seal(wal.KindRecords, g.term, g.next, uint32(count), b.MaxTimestamp())
		err = g.emit(frame)
	}
	g.inGap = false
	return err
}

func (g *gapFiller) abortUndecided() error {
	var open []msg.OpenTransaction
	for _, t := range g.undecided {
		open = append(open, t.OpenTransaction)
		g.hidden = msg.AppendRange(g.hidden, msg.OffsetRange{From: t.FirstOffset, To: t.end})
	}
	g.undecided = nil
	return g.emit(abortsOf(open, g.next, g.term, g.taken))
}

func (g *gapFiller) emit(frame wal.Frame) error {
	g.next, g.term = frame.NextOffset(), frame.Term()
	if !g.yield(frame, nil) {
		return errStopped
	}
	return nil
}

func describeGap(topic string, partition int32, gap msg.OffsetRange) string {
	return fmt.Sprintf("partition %d of topic %s lacks the offsets %d to %d, which the store has lost",
		partition, topic, gap.From, gap.To-1)
}

func describeHidden(topic string, partition int32, hidden msg.OffsetRange) string {
	return fmt.Sprintf("partition %d of topic %s hides intact records among the offsets %d to %d from read_committed consumers: their "+
		"transaction is aborted, since its outcome may have been in a gap; read_uncommitted consumers get them",
		partition, topic, hidden.From, hidden.To-1)
}
