package queue

import (
	"math"
	"time"

	"github.com/troupe/troupe/wal/invariants"
)

// Demand is a member's request for records.
type Demand struct {
	Member string
	// Max is the number of records that it wants. With WholeBatches it also takes the rest of the last one's batch, up to a quarter of
	// the locks.
	Max          int
	WholeBatches bool
	// Fresh is the part of Max that only first deliveries may fill.
	Fresh int
	// Accompanied is set if the member gets records of another partition in the same response, which rules out a last attempt.
	Accompanied bool
	// New is set until the member has acknowledged something.
	New bool
	// Waiting is the number of requests that wait for this queue, this one included.
	Waiting int
	// Unread is the number of offsets that the log has from Next on.
	Unread int64
}

// Range is adjacent records that are locked for a member. Deliveries is 1 for their first delivery.
type Range struct {
	First      int64 `json:"first"`
	Last       int64 `json:"last"`
	Deliveries int   `json:"deliveries"`
}

// Verdict says whether a record can be delivered.
type Verdict int

const (
	// Fits means that it will be in the response.
	Fits Verdict = iota
	// Gone means that retention or compaction has removed it.
	Gone
	// Stop ends the acquisition before it.
	Stop
)

// share returns how many more locks a member may have. Those that hold locks or wait get equal parts of the limit. It never gets all
// that others have left, and a new one even less, as the next members may be about to come.
func (q *Queue) share(d Demand) int {
	held, members := q.holders.held(d.Member), len(q.holders.byMember)
	if held == 0 {
		members++
	}
	free := q.settings.MaxLocks - q.counts[locked]
	n := min(free, max(1, q.settings.MaxLocks/max(members, d.Waiting))-held)
	if d.New {
		n = min(n, max(1, free/(members+2)))
	} else if q.counts[locked] > held {
		n = min(n, max(1, free/4))
	}
	return min(n, max(d.Max, q.settings.MaxLocks/4))
}

// Wants reports whether more of the log should be added before a demand is served.
func (q *Queue) Wants(d Demand) bool {
	n := min(q.share(d), d.Max)
	if q.settings.Ordered {
		n *= max(d.Waiting, 1) // nothing is known of unread records, so Acquire divides only those that are ready
	}
	return q.counts[ready] < n && !q.Full()
}

// Acquire locks the first ready records for a member, and returns them in the order of their offsets. It asks check about each.
// Requests that wait together get equal parts of what there is.
func (q *Queue) Acquire(d Demand, now time.Time, check func(offset int64) Verdict) (taken []Range) {
	backlog, waiting := int64(q.counts[ready]), int64(max(d.Waiting, 1))
	if !q.settings.Ordered {
		backlog += d.Unread
	}
	limit, n := int(min(int64(q.share(d)), (backlog+waiting-1)/waiting)), 0
	until, batch := after(now, q.settings.Lock), uint32(0)
	for e := range q.all(1 << ready) {
		if n >= d.Max && !(d.WholeBatches && n > 0 && e.batch == batch) {
			break
		}
		if limit = min(limit, q.company(e, d)); n >= limit {
			break
		}
		verdict := check(e.offset)
		if verdict == Stop {
			break
		} else if verdict == Gone {
			q.discard(e)
			continue
		}
		e.holder, e.deliveries, batch = q.holders.take(d.Member), e.deliveries+1, e.batch
		q.set(e, locked, until)
		taken, n, q.touched = extend(taken, e), n+1, max(q.touched, e.offset+1)
	}
	invariants.Check(n == 0 || q.counts[locked] <= q.settings.MaxLocks, "a queue keeps its limit of locks")
	q.tally.Delivered += int64(n)
	q.tidy()
	return taken
}

// company returns with how many records one may be delivered. A record that crashes its worker uses up the attempts of those beside it.
// So from half the delivery limit on deliveries shrink, as in Kafka, and the last attempt comes alone.
func (q *Queue) company(e *entry, d Demand) int {
	limit, wanted := q.settings.DeliveryLimit, d.Max-d.Fresh
	switch made, half := int(e.deliveries), max(2, (limit+1)/2); {
	case made == 0, made < min(half, limit-1) && d.Fresh == 0:
		return math.MaxInt
	case made < min(half, limit-1), wanted <= 0:
		return wanted
	case made >= limit-1 && d.Accompanied:
		return 0
	case made >= limit-1:
		return 1
	default:
		return max(1, wanted>>(made-half+1))
	}
}

// IsLastAttempt reports whether Acquire has returned a record that is given up if it fails. The response must get no further records.
func (q *Queue) IsLastAttempt(taken []Range) bool {
	return len(taken) > 0 && taken[0].Deliveries >= q.settings.DeliveryLimit
}

// WereReleased reports whether Acquire has returned retries, and members have released them after all their earlier deliveries.
func (q *Queue) WereReleased(taken []Range) (released bool) {
	for _, r := range taken {
		if r.Deliveries == 1 {
			continue
		}
		for e := range q.between(r.First, r.Last+1, 1<<locked) {
			if !e.released {
				return false
			}
		}
		released = true
	}
	return released
}

func extend(all []Range, e *entry) []Range {
	if last := len(all) - 1; last >= 0 && all[last].Last == e.offset-1 && all[last].Deliveries == int(e.deliveries) {
		all[last].Last = e.offset
		return all
	}
	return append(all, Range{e.offset, e.offset, int(e.deliveries)})
}

// Holds reports whether a member has a lock.
func (q *Queue) Holds(member string) bool { return q.holders.held(member) > 0 }

// HoldsAny reports whether a member for which is returns true has a lock.
func (q *Queue) HoldsAny(is func(member string) bool) bool {
	for member := range q.holders.byMember {
		if is(member) {
			return true
		}
	}
	return false
}

// holders numbers the members that have locks.
type holders struct {
	byMember map[string]*holder
	byNumber map[uint32]*holder
	last     *holder
	numbers  uint32
}

type holder struct {
	member string
	number uint32
	locks  int
}

func (h *holders) held(member string) int {
	if m := h.byMember[member]; m != nil {
		return m.locks
	}
	return 0
}

// take counts a lock of a member, and returns its number.
func (h *holders) take(member string) uint32 {
	if h.last == nil || h.last.member != member {
		h.last = h.byMember[member]
	}
	if h.last == nil {
		h.numbers++
		h.last = &holder{member: member, number: h.numbers}
		h.byMember[member], h.byNumber[h.numbers] = h.last, h.last
	}
	h.last.locks++
	return h.last.number
}

func (h *holders) release(number uint32) {
	if h.last == nil || h.last.number != number {
		h.last = h.byNumber[number]
	}
	if h.last.locks--; h.last.locks == 0 {
		delete(h.byMember, h.last.member)
		delete(h.byNumber, number)
		h.last = nil
	}
}
