package consume

import (
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// span is the offsets from next up to end, without end.
type span struct {
	next, end int64
	shares    []groupShare
	// only is empty if the span is for all subscribers that get every record. Otherwise it is the part for the groups of shares.
	only      part
	handovers uint8
}

func (s *span) isForGroups() bool { return !s.only.isEmpty() }

// isFor reports whether the members of a queue group get the span's messages. The group is "" for other subscribers.
func (s *span) isFor(subject, group string) bool {
	if group == "" {
		return !s.isForGroups()
	}
	p, named := partOf(s.shares, idOfGroup(subject, group))
	if s.isForGroups() {
		return p == s.only
	}
	return !named || p == wholePart
}

// byPart returns a span for each part in the shares. It leaves out the empty part, and the one given.
func (s *span) byPart(except part) (all []span) {
	for _, one := range s.shares {
		if one.Part.isEmpty() || one.Part == except {
			continue
		}
		i := slices.IndexFunc(all, func(other span) bool { return other.only == one.Part })
		if i < 0 {
			i, all = len(all), append(all, span{next: s.next, end: s.end, only: one.Part, handovers: s.handovers})
		}
		all[i].shares = append(all[i].shares, one)
	}
	return all
}

// position is what a feed has yet to send of a partition.
type position struct {
	id msg.TopicPartition
	// owed are the announced records that were not sent, in the order of sending. No span is empty. There are several only for queue
	// groups, if a leader has sent the records between them itself, or if its first announcement was overtaken.
	owed []span
	// The announcements so far reach from first to end. leader and epoch are those of the latest leader.
	first, end int64
	leader     msg.NodeID
	epoch      int32
	// begun means that a leader has announced records. Shares may be handed over before.
	begun bool

	// busy means that a read of the first span is queued, in flight or to be repeated, or that its result is being sent.
	busy bool
	// failures counts the reads since the last one that found records.
	failures int
	// gaps has the gap of each span.only that is being sent, or has one to report.
	gaps map[part]*gap
}

// hear adds what is new in an announcement. That includes the records of lost ones, and those that a failed leader has not announced.
// The present shares apply to these, too, so a queue group may get some of them twice.
func (p *position) hear(news tailNews, shares []groupShare) {
	if news.Handovers > 0 {
		passed := span{next: news.From, end: news.End, shares: shares, handovers: news.Handovers}
		p.owed = append(p.owed, passed.byPart(part{})...)
		return
	}
	if !p.begun {
		p.begun, p.first, p.end, p.epoch = true, news.From, news.From, news.Epoch
	}
	switch {
	case news.Sent:
		p.end = max(p.end, news.End)
		return
	case news.Epoch < p.epoch:
		if news.From < min(p.first, news.End) {
			p.owe(news.From, p.first, shares)
			p.first = news.From
		}
	case news.Epoch > p.epoch && news.End < p.end: // a forced recovery has cut the log
		p.cutAt(news.From)
		fallthrough
	default:
		p.leader, p.epoch = news.Leader, news.Epoch
	}
	if news.End > p.end && news.Epoch == p.epoch {
		p.owe(p.end, news.End, shares)
		p.end = news.End
	}
}

func (p *position) owe(from, end int64, shares []groupShare) {
	if len(p.owed) > 0 {
		if last := &p.owed[len(p.owed)-1]; last.end == from && !last.isForGroups() && slices.Equal(last.shares, shares) {
			last.end = end
			return
		}
	}
	p.owed = append(p.owed, span{next: from, end: end, shares: shares})
}

// gap returns that of the first span's subscribers.
func (p *position) gap() *gap {
	only := p.owed[0].only
	if p.gaps[only] == nil {
		p.gaps[only] = new(gap)
	}
	return p.gaps[only]
}

// cutAt continues at an offset of a log that has lost its end.
func (p *position) cutAt(offset int64) { p.owed, p.first, p.end = nil, min(p.first, offset), offset }

// isAt reports whether the next record to send is at this offset.
func (p *position) isAt(offset int64) bool { return len(p.owed) > 0 && p.owed[0].next == offset }

// advance ends the first span's debt below an offset, and reports whether that span is still the first. The queue groups that get only a
// part of these records are next.
func (p *position) advance(next int64) (sameSpan bool) {
	done := p.owed[0]
	if next <= done.next {
		return true
	}
	done.end = min(done.end, next)
	p.owed[0].next, sameSpan = done.end, next < p.owed[0].end
	if !sameSpan {
		p.owed = p.owed[1:]
	}
	if done.isForGroups() {
		if !p.gaps[done.only].isOpen() {
			delete(p.gaps, done.only)
		}
		return sameSpan
	}
	parts := done.byPart(wholePart)
	p.owed = slices.Insert(p.owed, 0, parts...)
	return sameSpan && len(parts) == 0
}
