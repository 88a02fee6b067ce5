package queue

import "math"

// Release 0.3.0 has stored State.Ranges in this format, which is only read. It consists of unsigned varints:
//
//	1, the version
//	end - Start; nothing has happened from end on
//	for each range of unfinished records before end:
//		the number of finished offsets before it, its length, its failed deliveries,
//		0 to deliver, 1 rejected, 2 out of attempts, or else the earliest time of delivery in milliseconds since 1970

const (
	legacyVersion = 1
	// legacyUnfinished is the number of unfinished records at which that release added no more to a queue.
	legacyUnfinished = 65_536
)

// span is a range of unfinished records in the same state, from first to before end.
type span struct {
	first, end int64
	deliveries uint8
	phase      phase
	until      int64
}

func (q *Queue) loadLegacy(state State, logEnd int64) error {
	spans, end, err := decode(state.Start, state.Ranges)
	for _, s := range spans {
		for offset := s.first; offset < min(s.end, logEnd); offset++ {
			q.restoring = append(q.restoring, entry{offset: offset, deliveries: s.deliveries, phase: s.phase, until: s.until})
		}
	}
	q.touched = end
	return err
}

var phaseCodes = [...]phase{ready, rejected, exhausted}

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
