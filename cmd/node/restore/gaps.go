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
// outcome of their producers' next transactions, and aborted records could become visible.
type gapFiller struct {
	*download
	yield func(wal.Frame, error) bool
	// next and term follow the last frame. inGap is set if the records from next on are lost.
	next  int64
	term  uint64
	inGap bool
	// undecided are the transactions that are open at next, and end before the point.
	undecided []msg.OpenTransaction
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
		return g.fill(g.End)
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
		if err := g.fill(frame.BaseOffset()); err != nil {
			return err
		}
	}
	if err := replica.EachBatch(frame, g.followTransaction); err != nil {
		return err
	}
	return g.emit(frame)
}

func (g *gapFiller) followTransaction(b record.Batch) error {
	if !b.Transactional() {
		return nil
	}
	isIts := func(t msg.OpenTransaction) bool {
		return t.ProducerID == b.ProducerID() && t.FirstOffset <= b.BaseOffset()
	}
	g.undecided = slices.DeleteFunc(g.undecided, isIts)
	if !b.Control() && !slices.ContainsFunc(g.Open, isIts) {
		g.undecided = append(g.undecided, msg.OpenTransaction{ProducerID: b.ProducerID(), Epoch: b.ProducerEpoch()})
	}
	return nil
}

// fill ends the gap before an offset.
func (g *gapFiller) fill(to int64) (err error) {
	g.gaps = msg.AppendRange(g.gaps, msg.OffsetRange{From: g.next, To: to})
	if len(g.undecided) > 0 {
		err = g.emit(abortsOf(g.undecided, g.next, g.term, g.taken))
	}
	for err == nil && g.next < to {
		count := int32(min(to-g.next, math.MaxInt32))
		b := record.Gap(count)
		b.Stamp(g.next, int32(g.term))
		frame := append(wal.NewFrame(len(b)), b...)
		frame.Seal(wal.KindRecords, g.term, g.next, uint32(count), b.MaxTimestamp())
		err = g.emit(frame)
	}
	g.inGap, g.undecided = false, nil
	return err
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
