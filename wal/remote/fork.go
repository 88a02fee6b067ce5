package remote

import (
	"cmp"
	"slices"

	"github.com/troupe/troupe/wal"
)

// FrameAcross returns the frame that has records before the offset end and from it on, or nil if there is none. It also returns the
// aborted transactions whose markers are in that frame, in the order of these.
func (m Manifest) FrameAcross(get Get, end int64) (frame wal.Frame, aborted []wal.AbortedTransaction, err error) {
	var o Object
	for o, err = range m.Objects(get, end) {
		break
	}
	if err != nil {
		return nil, nil, err
	}
	for frame, err = range o.Frames(get, end, end+1) {
		break
	}
	if frame == nil || frame.BaseOffset() == end {
		return nil, nil, err
	}
	footer, err := ReadFooter(get, o)
	if err != nil {
		return nil, nil, err
	}
	for _, a := range footer.aborted {
		if a.Last >= frame.BaseOffset() && a.Last < frame.NextOffset() {
			aborted = append(aborted, wal.AbortedTransaction{ProducerID: a.ProducerID, FirstOffset: a.First, LastOffset: a.Last})
		}
	}
	slices.SortFunc(aborted, func(a, b wal.AbortedTransaction) int { return cmp.Compare(a.LastOffset, b.LastOffset) })
	return frame, aborted, nil
}
