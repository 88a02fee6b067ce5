package replica

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
)

// lastFile is what decides whether a frame still belongs to the log's last file. The rules are Kafka's: a file holds at
// most segment.bytes, unless a single frame is larger, and no records that are more than segment.ms newer than its first
// ones. Else old records would stay for as long as the newest one in their file.
type lastFile struct {
	first  uint64 // index of its first entry, 0 if the file is not known
	bytes  int64
	oldest int64 // greatest timestamp of its first frame with timestamps, or -1
}

func (l *lastFile) endsBefore(f wal.Frame, config *msg.TopicConfig) bool {
	switch {
	case l.bytes == 0:
		return false
	case config.SegmentBytes > 0 && l.bytes+int64(len(f)) > config.SegmentBytes:
		return true
	case f.Kind() == wal.KindRemote && l.oldest >= 0: // the file with a manifest is kept, so it must not be one that is wholly uploaded
		_, remote, _ := decodeRemoteEntry(f.Payload())
		return remote.End == f.BaseOffset()
	}
	return isNewer(l.oldest, f.MaxTimestamp(), config.SegmentTime)
}

// isNewer reports whether records with the timestamp next have to be in a later file than those with the timestamp
// first. A negative timestamp means that there is none.
func isNewer(first, next int64, segmentTime time.Duration) bool {
	return segmentTime > 0 && first >= 0 && next-first > segmentTime.Milliseconds()
}

func (l *lastFile) add(f wal.Frame) {
	l.bytes += int64(len(f))
	if l.oldest < 0 {
		l.oldest = firstTimestamp(f)
	}
}

// firstTimestamp returns the greatest timestamp of a frame's first batch, or -1. f may be heads.
func firstTimestamp(f wal.Frame) int64 {
	if f.Kind() != wal.KindRecords {
		return -1
	}
	return record.Batch(f.Payload()).MaxTimestamp()
}

// splitFrames tells the owner of the log before which of the frames it has to begin a new file.
func (c *Core) splitFrames(out *Ready) {
	if len(out.Frames) == 0 {
		return
	}
	if f := out.Frames[0]; len(out.Frames) == 1 && f.Kind() == wal.KindEmpty && c.fitsLastFile(f, out.First) {
		return // after a start, each election would otherwise read its log
	}
	file := c.lastFile(out.First)
	for i, f := range out.Frames {
		if file.endsBefore(f, c.TopicConfig) {
			out.RollBefore = append(out.RollBefore, i)
			file = lastFile{first: out.First + uint64(i), oldest: -1}
		}
		file.add(f)
	}
	c.maintenance.lastFile = file
}

// fitsLastFile reports whether a frame without timestamps continues the last file.
func (c *Core) fitsLastFile(f wal.Frame, index uint64) bool {
	file := lastFile{bytes: c.Log.Tail().Bytes, oldest: -1}
	return index > c.Log.LastIndex() && !file.endsBefore(f, c.TopicConfig)
}

// lastFile describes the file that ends before the entry at next.
func (c *Core) lastFile(next uint64) lastFile {
	if next <= c.Log.LastIndex() {
		return lastFile{first: next, oldest: -1} // a log that was truncated continues in a new file
	}
	file, tail := c.maintenance.lastFile, c.Log.Tail()
	if file.first != tail.FirstIndex {
		file = lastFile{first: tail.FirstIndex, oldest: -1}
		if tail.MaxTimestamp >= 0 {
			file.oldest = c.findFirstTimestamp(tail.FirstIndex, next)
		}
	}
	file.bytes = tail.Bytes
	return file
}

// findFirstTimestamp returns the greatest timestamp of the first batch that has any, among the entries from lo up to but
// not including hi. Damage is left to those who need these entries.
func (c *Core) findFirstTimestamp(lo, hi uint64) int64 {
	for lo < hi {
		heads, err := c.Log.Heads(lo, hi, 1)
		if err != nil || len(heads) == 0 {
			return -1
		}
		for _, f := range heads {
			if ts := firstTimestamp(f); ts >= 0 {
				return ts
			}
		}
		lo += uint64(len(heads))
	}
	return -1
}
