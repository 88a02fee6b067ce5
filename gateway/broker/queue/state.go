package queue

import (
	"encoding/binary"
	"errors"
	"math"
)

// State is what survives a failover.
type State struct {
	// Start is the offset before which all records are finished. Finished is the number of finished offsets after it.
	Start, Finished int64
	// Ranges says which these are. It is empty if nothing has happened to any record from Start on. This is a stored format, of
	// unsigned varints:
	//
	//	1, the version
	//	end - Start; nothing has happened from end on
	//	for each range of unfinished records before end:
	//		the number of finished offsets before it, its length, its failed deliveries,
	//		0 to deliver, 1 rejected, 2 out of attempts, or else the earliest time of delivery in milliseconds since 1970
	Ranges []byte
	Totals
}

// Totals count the records that were ever given up, with and without a dead letter.
type Totals struct{ DeadLettered, Dropped int64 }

const stateVersion = 1

// span is a range of unfinished records in the same state, from first to before end.
type span struct {
	first, end int64
	deliveries uint8
	phase      phase
	until      int64
}

// Changed reports whether the state differs from that of the last Save.
func (q *Queue) Changed() bool { return q.changed }

// Save returns the state. It must not be called while the queue is restoring.
func (q *Queue) Save() State {
	var spans []span
	touched, end := q.search(q.delivered), q.next
	if touched < len(q.entries) {
		end = q.entries[touched].offset
	}
	for i := range q.entries[:touched] {
		if q.entries[i].phase == finished {
			continue
		}
		s := q.entries[i].saved()
		if last := len(spans) - 1; last >= 0 && s.continues(&spans[last]) {
			spans[last].end++
		} else {
			spans = append(spans, s)
		}
	}
	if last := len(spans) - 1; last >= 0 && (span{first: end, phase: ready}).continues(&spans[last]) {
		end, spans = spans[last].first, spans[:last]
	}
	q.changed, q.ranges, q.order.saving = false, len(spans), len(q.order.freed)
	if len(spans) == 0 {
		return State{Start: end, Totals: q.totals}
	}
	state := State{Start: spans[0].first, Totals: q.totals}
	state.Ranges, state.Finished = encode(spans, end)
	return state
}

// saved returns the record as a failover leaves it.
func (e *entry) saved() span {
	s := span{first: e.offset, end: e.offset + 1, deliveries: e.deliveries, phase: e.phase, until: e.until}
	switch {
	case e.phase == locked:
		s.deliveries, s.phase, s.until = e.deliveries-1, ready, 0
	case e.phase == blocked && e.until > 0:
		s.phase = delayed
	case e.phase == blocked:
		s.phase = ready
	}
	return s
}

func (s span) continues(before *span) bool {
	return s.first == before.end && s.deliveries == before.deliveries && s.phase == before.phase && s.until == before.until
}

var phaseCodes = [...]phase{ready, rejected, exhausted}

func encode(spans []span, end int64) (data []byte, finished int64) {
	at := spans[0].first
	data = binary.AppendUvarint(append(make([]byte, 0, 8+4*len(spans)), stateVersion), uint64(end-at))
	for _, s := range spans {
		code := max(s.until, int64(len(phaseCodes)))
		for n, p := range phaseCodes {
			if p == s.phase {
				code = int64(n)
			}
		}
		for _, n := range [...]int64{s.first - at, s.end - s.first, int64(s.deliveries), code} {
			data = binary.AppendUvarint(data, uint64(n))
		}
		finished, at = finished+s.first-at, s.end
	}
	return data, finished + end - at
}

var errCorrupt = errors.New("the saved state is corrupt, or from a later release: reset the group's offset for the partition")

func decode(start int64, data []byte) (spans []span, end int64, _ error) {
	if len(data) == 0 {
		return nil, start, nil
	}
	valid := true
	next := func(most int64) int64 {
		n, size := binary.Uvarint(data)
		if valid = valid && size > 0 && n <= uint64(most); !valid {
			return 0
		}
		data = data[size:]
		return int64(n)
	}
	version := next(stateVersion)
	end = start + next(math.MaxInt64-start)
	for at, records := start, int64(0); valid && len(data) > 0; {
		s := span{first: at + next(end-at), phase: delayed}
		s.end = s.first + next(min(end-s.first, 2*maxUnfinished-records))
		s.deliveries, s.until = uint8(next(math.MaxUint8-1)), next(math.MaxInt64)
		if s.until < int64(len(phaseCodes)) {
			s.phase, s.until = phaseCodes[s.until], 0
		}
		spans, at, records = append(spans, s), s.end, records+s.end-s.first
	}
	if !valid || version != stateVersion {
		return nil, 0, errCorrupt
	}
	return spans, end, nil
}

// New returns a queue with a saved state. The log ends at logEnd: what the state says about later offsets is ignored, since new records
// will get them. While the queue is Restoring, the caller must only add records, from which it learns their keys again.
func New(settings Settings, state State, logEnd int64) (*Queue, error) {
	state.Start = max(state.Start, 0)
	spans, end, err := decode(state.Start, state.Ranges)
	if err != nil {
		return nil, err
	}
	q := &Queue{
		settings: settings, delivered: min(end, logEnd), firstReady: math.MaxInt64, due: math.MaxInt64, totals: state.Totals,
		holders: holders{byMember: map[string]*holder{}, byNumber: map[uint32]*holder{}}, order: order{behind: map[Key][]int64{}},
		reasons: map[int64]string{}, changed: end > logEnd, ranges: len(spans),
	}
	for _, s := range spans {
		if s.end = min(s.end, logEnd); s.first < s.end {
			q.restoring = append(q.restoring, s)
		}
	}
	q.advance(min(state.Start, logEnd))
	return q, nil
}

// Restoring reports whether records of the saved state have yet to be added.
func (q *Queue) Restoring() bool { return len(q.restoring) > 0 }

// advance moves next to an offset, and on past those that the saved state has as finished.
func (q *Queue) advance(to int64) {
	q.next = max(q.next, to)
	for len(q.restoring) > 0 && q.restoring[0].end <= q.next {
		q.restoring = q.restoring[1:]
	}
	if q.Restoring() {
		q.next = max(q.next, q.restoring[0].first)
	} else {
		q.next = max(q.next, q.delivered)
	}
}
