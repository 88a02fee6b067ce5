package repair

import (
	"maps"
	"time"
)

// A replica whose log can't be patched fetches all of it, and neither votes nor acknowledges meanwhile. It keeps what it
// has, and asks the other members for the log until it has an intact one:
//
//	member   asks all others, with a number of its own, every roundTicks ticks
//	leader   notes the end of its log when it first gets that number; once it has applied everything up to there, it
//	         offers its log to the member, with a snapshot that carries the number
//	member   takes that snapshot, and no other
//
// Whatever the member has acknowledged, to this leader or to an earlier one, lies before the end that the leader has
// noted: the member has acknowledged nothing since. So with this snapshot it forgets nothing, and may vote again.

// logRequest is a replica's request for the whole log.
type logRequest struct {
	number uint64 // 0 if there is no request
	// cramped is set if the log that was offered fits on the disk only in place of the replica's own.
	cramped bool
}

// requestLog asks for the log, unless an answer is being fetched. The replica must have stopped voting.
func (c *Core) requestLog(r Replica) (effects []Effect) {
	if c.whole.number == 0 {
		c.whole.number = uint64(r.Now.UnixNano())
		effects = append(effects, ReportFetch{})
	}
	if !r.Fetching && !r.FetchPaused {
		effects = append(effects, RequestLog{c.whole.number}, RequestLeave{})
	}
	return effects
}

// Accepts reports whether a replica that does not vote may install a snapshot with this number. With any but the answer to its own
// request, it could forget what it has acknowledged.
func (c *Core) Accepts(number uint64) bool { return number != 0 && number == c.whole.number }

// NoSpace reports that the disk lacks a number of bytes for the files of a snapshot.
func (c *Core) NoSpace(r Replica, missing int64) []Effect {
	if c.whole.number == 0 || missing > r.Size || c.config.Metadata {
		return nil
	}
	c.whole.cramped = true
	return c.Check(r)
}

// Requests is what a leader knows of its members' requests for the log. The zero value has none.
type Requests struct{ byMember map[uint64]memberRequest }

type memberRequest struct {
	number, term uint64 // term is the leader's own
	end          uint64 // index of the last entry when the number first came in that term
	last         time.Time
}

// Note records a request that reaches a leader whose log ends at the index end. It returns the index that the answer has to include.
func (q *Requests) Note(member, number, term, end uint64, now time.Time) uint64 {
	if q.byMember == nil {
		q.byMember = map[uint64]memberRequest{}
	}
	asked := q.byMember[member]
	if asked.number != number || asked.term != term {
		asked = memberRequest{number: number, term: term, end: end}
	}
	asked.last = now
	q.byMember[member] = asked
	return asked.end
}

// Has reports whether a member has asked for the log.
func (q *Requests) Has(member uint64) bool { return q.byMember[member].number != 0 }

// Expire forgets the requests that were last repeated before a time.
func (q *Requests) Expire(before time.Time) {
	maps.DeleteFunc(q.byMember, func(_ uint64, asked memberRequest) bool { return asked.last.Before(before) })
}
