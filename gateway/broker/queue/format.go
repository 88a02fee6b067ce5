package queue

import (
	"cmp"
	"encoding/binary"
	"errors"
	"maps"
	"math"
	"slices"
)

// State.Ranges is the version, 2, followed by updates. Each replaces what earlier ones say about its offsets and keys. Offsets before
// the end that none mentions are finished, or in a backlog. Numbers are varints, and keys 8 bytes, big-endian.
//
//	update   the end, from which on nothing has happened; runs; 0; the number of backlogs; backlogs
//	run      its length; its distance from the end of the previous run, or from 0; deliveries<<5 | has a key<<4 | postponed<<3 | phase;
//	         if postponed, by how many offsets;
//	         if delayed or locked, until when in milliseconds, signed, relative to the update's previous time or to 1970;
//	         the key, if it has one; if locked, the number of its holder, which is followed by a length and a name the first time,
//	         and for number 0 by the time of the handover
//	backlog  key; first offset; the number of offsets up to the last, 0 to remove it; records<<1 | trimmed
//
// The phases are 0 finished, 2 ready, 3 locked, 4 delayed, 5 rejected and 6 out of attempts.

const (
	stateVersion                         = 2
	postponedBit, keyBit, deliveriesUnit = 1 << 3, 1 << 4, 1 << 5
	// journalRecords is more than all updates of a state ever mention.
	journalRecords = 4 * maxUnfinished
	// latestTime is the greatest time in a state, in milliseconds. The format of release 0.3.0 has no such limit.
	latestTime = 1<<61 - 1
)

// update encodes one.
type update struct {
	data []byte
	// run is the first of length records that are not written yet. at and until are the end and the time of the previous run.
	run               entry
	length, at, until int64
	holders           *holders
	handedOver        int64
	numbers           map[uint32]int64
}

func (u *update) put(numbers ...int64) {
	for _, n := range numbers {
		u.data = binary.AppendUvarint(u.data, uint64(n))
	}
}

// add takes records in the order of their offsets.
func (u *update) add(e entry) {
	next := u.run
	next.offset += u.length
	if e != next {
		u.flush()
		u.run = e
	}
	u.length++
}

func (u *update) flush() {
	if u.length == 0 {
		return
	}
	e := &u.run
	flags := int64(e.deliveries)*deliveriesUnit | bit(e.key != 0)*keyBit | bit(e.postponed > 0)*postponedBit | int64(e.phase)
	u.put(u.length, e.offset-u.at, flags)
	u.at, u.length = e.offset+u.length, 0
	if e.postponed > 0 {
		u.put(int64(e.postponed))
	}
	if e.phase == delayed || e.phase == locked {
		u.data, u.until = binary.AppendVarint(u.data, e.until-u.until), e.until
	}
	if e.key != 0 {
		u.data = binary.BigEndian.AppendUint64(u.data, uint64(e.key))
	}
	if e.phase == locked {
		u.putHolder(e.holder)
	}
}

func (u *update) putHolder(holder uint32) {
	if number, known := u.numbers[holder]; known {
		u.put(number)
		return
	}
	number, member := int64(len(u.numbers)), u.holders.byNumber[holder].member
	u.put(number, int64(len(member)))
	u.data, u.numbers[holder] = append(u.data, member...), number
	if number == 0 {
		u.put(u.handedOver)
	}
}

func (u *update) finish(all []*backlog) []byte {
	u.flush()
	u.put(0, int64(len(all)))
	for _, b := range all {
		u.data = binary.BigEndian.AppendUint64(u.data, uint64(b.key))
		u.put(b.first, b.last+1-b.first, int64(b.records)<<1|bit(b.trimmed))
	}
	return u.data
}

func bit(set bool) int64 {
	if set {
		return 1
	}
	return 0
}

var errCorrupt = errors.New("the saved state is corrupt, or from a later release: reset the group's offset for the partition")

// reader decodes a state. After a failure it has no data, and returns zeros.
type reader struct {
	data   []byte
	failed bool
	// records counts those that the runs so far have mentioned.
	records int64
}

func (r *reader) need(valid bool) bool {
	if !valid {
		r.data, r.failed = nil, true
	}
	return valid
}

func (r *reader) number(most int64) int64 {
	n, size := binary.Uvarint(r.data)
	if !r.need(size > 0 && most >= 0 && n <= uint64(most)) {
		return 0
	}
	r.data = r.data[size:]
	return int64(n)
}

func (r *reader) bytes(n int64) (b []byte) {
	if r.need(n <= int64(len(r.data))) {
		b, r.data = r.data[:n], r.data[n:]
	}
	return b
}

func (r *reader) key() Key {
	if b := r.bytes(8); b != nil {
		return Key(binary.BigEndian.Uint64(b))
	}
	return 0
}

// load applies updates to a new queue, as far as they concern offsets before logEnd.
func (q *Queue) load(updates []byte, logEnd int64) error {
	r, records := &reader{data: updates}, map[int64]entry{}
	r.need(len(updates) > 0)
	for len(r.data) > 0 {
		end := r.number(math.MaxInt64)
		r.need(end >= q.touched)
		q.touched = end
		q.loadRuns(r, records, logEnd)
		for n := r.number(journalRecords); n > 0 && !r.failed; n-- {
			q.loadBacklog(r, logEnd)
		}
	}
	if r.failed {
		return errCorrupt
	}
	q.restoring = slices.AppendSeq(make([]entry, 0, len(records)), maps.Values(records))
	slices.SortFunc(q.restoring, func(a, b entry) int { return cmp.Compare(a.offset, b.offset) })
	for key, b := range q.backlogs.byKey {
		q.backlogs.wanted[key] = b
		q.backlogs.records += b.records
	}
	return nil
}

func (q *Queue) loadRuns(r *reader, into map[int64]entry, logEnd int64) {
	for at, until := int64(0), int64(0); ; {
		length := r.number(journalRecords - r.records)
		if length == 0 {
			return
		}
		first, flags := at+r.number(q.touched-at-length), r.number(math.MaxUint8*deliveriesUnit-1)
		e := entry{deliveries: uint8(flags / deliveriesUnit), phase: phase(flags % postponedBit)}
		r.need(e.phase != blocked && e.phase < phases && (e.phase != locked || e.deliveries > 0))
		if flags&postponedBit != 0 {
			e.postponed = uint32(r.number(math.MaxUint32))
		}
		if e.phase == delayed || e.phase == locked {
			zigzag := r.number(math.MaxInt64)
			until += zigzag>>1 ^ -(zigzag & 1)
			e.until = until
			r.need(until >= 0 && until <= latestTime)
		}
		if flags&keyBit != 0 {
			e.key = r.key()
		}
		if e.phase == locked {
			e.holder = q.loadHolder(r)
		}
		at, r.records = first+length, r.records+length
		for e.offset = first; e.offset < min(at, logEnd); e.offset++ {
			if e.phase == finished {
				delete(into, e.offset)
			} else {
				into[e.offset] = e
			}
		}
	}
}

func (q *Queue) loadHolder(r *reader) uint32 {
	known := int64(len(q.savedHolders))
	number := r.number(known)
	if number == known {
		q.savedHolders = append(q.savedHolders, string(r.bytes(r.number(math.MaxInt32))))
	}
	if known == 0 {
		q.handedOver = r.number(math.MaxInt64)
	}
	return uint32(number)
}

func (q *Queue) loadBacklog(r *reader, logEnd int64) {
	b := &backlog{key: r.key(), first: r.number(q.touched)}
	b.last = min(b.first+r.number(q.touched-b.first), logEnd) - 1
	count := r.number(math.MaxInt)
	b.records, b.trimmed = int(count>>1), count&1 != 0
	if b.first <= b.last {
		q.backlogs.byKey[b.key] = b
	} else {
		delete(q.backlogs.byKey, b.key)
	}
}
