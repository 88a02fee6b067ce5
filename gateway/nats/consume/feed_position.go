package consume

import "github.com/troupe/troupe/actors/msg"

// span is the offsets from next up to end, without end.
type span struct{ next, end int64 }

// position is what a feed has yet to send of a partition.
type position struct {
	id msg.TopicPartition
	// owed are the announced records that were not sent, in the order of sending. No span is empty. There are several only if a leader
	// has sent the records between them itself, or if its first announcement was overtaken.
	owed []span
	// The announcements so far reach from first to end. leader and epoch are those of the latest leader.
	first, end int64
	leader     msg.NodeID
	epoch      int32

	// busy means that a read of the first span is queued, in flight or to be repeated, or that its result is being sent.
	busy bool
	// failures counts the reads since the last one that found records.
	failures int
	gap      gap
}

func newPosition(news tailNews) *position {
	return &position{id: news.Partition, first: news.From, end: news.From, leader: news.Leader, epoch: news.Epoch}
}

// hear adds what is new in an announcement. That includes the records of lost ones, and those that a failed leader has not announced.
func (p *position) hear(news tailNews) {
	switch {
	case news.Sent:
		p.end = max(p.end, news.End)
		return
	case news.Epoch < p.epoch:
		if news.From < min(p.first, news.End) {
			p.owe(news.From, p.first)
			p.first = news.From
		}
	case news.Epoch > p.epoch && news.End < p.end: // a forced recovery has cut the log
		p.cutAt(news.From)
		fallthrough
	default:
		p.leader, p.epoch = news.Leader, news.Epoch
	}
	if news.End > p.end && news.Epoch == p.epoch {
		p.owe(p.end, news.End)
		p.end = news.End
	}
}

func (p *position) owe(from, end int64) {
	if last := len(p.owed) - 1; last >= 0 && p.owed[last].end == from {
		p.owed[last].end = end
		return
	}
	p.owed = append(p.owed, span{from, end})
}

// cutAt continues at an offset of a log that has lost its end.
func (p *position) cutAt(offset int64) { p.owed, p.first, p.end = nil, min(p.first, offset), offset }

// isAt reports whether the next record to send is at this offset.
func (p *position) isAt(offset int64) bool { return len(p.owed) > 0 && p.owed[0].next == offset }

// advance ends the first span's debt below an offset.
func (p *position) advance(next int64) {
	p.owed[0].next = max(p.owed[0].next, next)
	if next >= p.owed[0].end {
		p.owed = p.owed[1:]
	}
}
