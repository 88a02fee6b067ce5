package queue

import (
	"encoding/binary"
	"math"
)

// The format of State.Ranges in release 0.3.0 consists of unsigned varints:
//
//	1, the version
//	end - Start; nothing has happened from end on
//	for each range of unfinished records before end:
//		the number of finished offsets before it, its length, its failed deliveries,
//		0 to deliver, 1 rejected, 2 out of attempts, or else the earliest time of delivery in milliseconds since 1970

const (
	legacyVersion = 1
	// No further records are added to a queue with that many unfinished ones, or ranges.
	legacyUnfinished, legacyRanges = 65_536, 4096
)

// span is a range of unfinished records in the same state, from first to before end.
type span struct {
	first, end int64
	deliveries uint8
	phase      phase
	until      int64
}

func (q *Queue) saveLegacy(end int64) State {
	var spans []span
	for e := range q.between(0, end, unfinishedPhases) {
		saved := e.unlocked().saved()
		s := span{e.offset, e.offset + 1, saved.deliveries, saved.phase, saved.until}
		if last := len(spans) - 1; last >= 0 && s.continues(&spans[last]) {
			spans[last].end++
		} else {
			spans = append(spans, s)
		}
	}
	if last := len(spans) - 1; last >= 0 && (span{first: end, phase: ready}).continues(&spans[last]) {
		end, spans = spans[last].first, spans[:last]
	}
	q.journal.ranges = len(spans)
	state := State{Start: end, Totals: Totals{DeadLettered: q.totals.DeadLettered, Dropped: q.totals.Dropped}}
	if len(spans) > 0 {
		state.Start = spans[0].first
		state.Ranges, state.Finished = encode(spans, end)
	}
	return state
}

func (q *Queue) loadLegacy(state State, logEnd int64) error {
	spans, end, err := decode(state.Start, state.Ranges)
	for _, s := range spans {
		for offset := s.first; offset < min(s.end, logEnd); offset++ {
			q.restoring = append(q.restoring, entry{offset: offset, deliveries: s.deliveries, phase: s.phase, until: s.until})
		}
	}
	q.touched, q.journal.ranges = end, len(spans)
	return err
}

func (s span) continues(before *span) bool {
	return s.first == before.end && s.deliveries == before.deliveries && s.phase == before.phase && s.until == before.until
}

var phaseCodes = [...]phase{ready, rejected, exhausted}

func encode(spans []span, end int64) (data []byte, finished int64) {
	at := spans[0].first
	data = binary.AppendUvarint(append(make([]byte, 0, 8+4*len(spans)), legacyVersion), uint64(end-at))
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

func decode(start int64, data []byte) (spans []span, end int64, _ error) {
	if len(data) == 0 {
		return nil, start, nil
	}
	r := reader{data: data}
	version := r.number(legacyVersion)
	end = start + r.number(math.MaxInt64-start)
	for at, records := start, int64(0); len(r.data) > 0; {
		s := span{first: at + r.number(end-at), phase: delayed}
		s.end = s.first + r.number(min(end-s.first, 2*legacyUnfinished-records))
		s.deliveries, s.until = uint8(r.number(math.MaxUint8-1)), min(r.number(math.MaxInt64), latestTime)
		if s.until < int64(len(phaseCodes)) {
			s.phase, s.until = phaseCodes[s.until], 0
		}
		spans, at, records = append(spans, s), s.end, records+s.end-s.first
	}
	if r.failed || version != legacyVersion {
		return nil, 0, errCorrupt
	}
	return spans, end, nil
}
