package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
)

// The journal is one append-only file for all logs of a node:
//
//	 0  16  "TROUPE-JOURNAL 2"; version 1 had no records of type 6, and only version 3 has those of types 8 and 9
//	16      records; those of type 7 don't exist in directories of format 1
//
// A record is
//
//	0  4  CRC-32C of everything after this field
//	4  4  payload length
//	8  1  type
//	9     payload
//
// with one of these payloads. Integers are big-endian; those marked v are uvarints.
//
//	1 name      id 4, name                assigns the log an id, which the other records use
//	2 state     id 4, term 8, vote 8, commit 8
//	3 synced    per log: id v, number of the segment v, byte position in it v, last index v
//	4 forget    id 4                      the log was removed
//	5 durable   position 8                the journal was durable up to there when this record was written
//	6 owner     id 4, replica 8, flags 1  flag 1: appended to without syncs; flag 2: acknowledged entries may be missing;
//	                                      flag 4: the log was on a disk that is gone
//	7 closed    id 4, then the fields of a ClosedLog in their order, 8 each; without them, the log was written since;
//	            in format 4, those of its ClosedTier may follow
//	8 generation  id 4, generation 8      of the log's appends in the commit log
//	9 commit log  the fields of a commitMark in their order, 8 each; another salt ends all generations
const (
	recordName       = 1
	recordState      = 2
	recordSynced     = 3
	recordForget     = 4
	recordDurable    = 5
	recordOwner      = 6
	recordClosed     = 7
	recordGeneration = 8
	recordCommitMark = 9

	recordHeader = 9
	durableSize  = recordHeader + 8
)

const (
	journalMagic    = "TROUPE-JOURNAL 2"
	oldJournalMagic = "TROUPE-JOURNAL 1"
	// commitLogJournalMagic is that of a journal whose commit log may have to be replayed.
	commitLogJournalMagic = "TROUPE-JOURNAL 3"
)

// position is a place in a log, after one of its entries.
type position struct {
	file uint64 // number of the segment
	pos  int64  // offset in the file
	last uint64 // index of the last entry before it
}

// before reports whether p is before q.
func (p position) before(q position) bool {
	return p.file < q.file || p.file == q.file && p.pos < q.pos
}

// startRecord starts a record at the end of buf, and finishRecord completes it.
func startRecord(buf []byte, kind byte) []byte {
	return append(buf, 0, 0, 0, 0, 0, 0, 0, 0, kind)
}

func finishRecord(buf []byte, at int) []byte {
	binary.BigEndian.PutUint32(buf[at+4:], uint32(len(buf)-at-recordHeader))
	binary.BigEndian.PutUint32(buf[at:], crc32.Checksum(buf[at+4:], castagnoli))
	return buf
}

func appendName(buf []byte, id uint32, name string) []byte {
	at := len(buf)
	buf = binary.BigEndian.AppendUint32(startRecord(buf, recordName), id)
	return finishRecord(append(buf, name...), at)
}

func appendState(buf []byte, id uint32, hs HardState) []byte {
	at := len(buf)
	buf = binary.BigEndian.AppendUint32(startRecord(buf, recordState), id)
	for _, v := range []uint64{hs.Term, hs.Vote, hs.Commit} {
		buf = binary.BigEndian.AppendUint64(buf, v)
	}
	return finishRecord(buf, at)
}

func appendOwner(buf []byte, id uint32, o Owner) []byte {
	at := len(buf)
	buf = binary.BigEndian.AppendUint32(startRecord(buf, recordOwner), id)
	return finishRecord(append(binary.BigEndian.AppendUint64(buf, o.Replica), o.flags()), at)
}

func appendGeneration(buf []byte, id uint32, generation uint64) []byte {
	at := len(buf)
	buf = binary.BigEndian.AppendUint32(startRecord(buf, recordGeneration), id)
	return finishRecord(binary.BigEndian.AppendUint64(buf, generation), at)
}

// commitMarkSize is the size of an encoded commitMark.
const commitMarkSize = 4 * 8

func appendCommitMark(buf []byte, m commitMark) []byte {
	at := len(buf)
	buf = startRecord(buf, recordCommitMark)
	for _, v := range []uint64{m.salt, m.first, uint64(m.offset), m.last} {
		buf = binary.BigEndian.AppendUint64(buf, v)
	}
	return finishRecord(buf, at)
}

func decodeCommitMark(p []byte) commitMark {
	at := func(i int) uint64 { return binary.BigEndian.Uint64(p[8*i:]) }
	return commitMark{salt: at(0), first: at(1), offset: int64(at(2)), last: at(3)}
}

// closedLogSize is the size of an encoded ClosedLog.
const closedLogSize = 7 * 8

// appendClosed appends what is known of a closed log, or that it was written if c is nil.
func appendClosed(buf []byte, id uint32, c *ClosedLog) []byte {
	at := len(buf)
	buf = binary.BigEndian.AppendUint32(startRecord(buf, recordClosed), id)
	if c != nil {
		for _, v := range []uint64{uint64(c.Start), uint64(c.End), c.StartTerm, c.Term, uint64(c.Size), uint64(c.FirstSize),
			uint64(c.Oldest)} {
			buf = binary.BigEndian.AppendUint64(buf, v)
		}
		buf = appendClosedTier(buf, c.Tier)
	}
	return finishRecord(buf, at)
}

func decodeClosedLog(p []byte) *ClosedLog {
	at := func(i int) uint64 { return binary.BigEndian.Uint64(p[8*i:]) }
	return &ClosedLog{Start: int64(at(0)), End: int64(at(1)), StartTerm: at(2), Term: at(3), Size: int64(at(4)), FirstSize: int64(at(5)),
		Oldest: int64(at(6)), Tier: decodeClosedTier(p[closedLogSize:])}
}

// appendPosition adds one log to a synced record.
func appendPosition(buf []byte, id uint32, p position) []byte {
	for _, v := range []uint64{uint64(id), p.file, uint64(p.pos), p.last} {
		buf = binary.AppendUvarint(buf, v)
	}
	return buf
}

func appendForget(buf []byte, id uint32) []byte {
	at := len(buf)
	return finishRecord(binary.BigEndian.AppendUint32(startRecord(buf, recordForget), id), at)
}

func appendDurable(buf []byte, pos int64) []byte {
	at := len(buf)
	return finishRecord(binary.BigEndian.AppendUint64(startRecord(buf, recordDurable), uint64(pos)), at)
}

// nextRecord returns the first record of p and what follows it.
func nextRecord(p []byte) (kind byte, payload, rest []byte, err error) {
	if len(p) < recordHeader {
		return 0, nil, nil, errors.New("the record is cut off")
	}
	n := uint64(binary.BigEndian.Uint32(p[4:]))
	if n > uint64(len(p)-recordHeader) {
		return 0, nil, nil, errors.New("the record reaches beyond the file's end")
	}
	end := recordHeader + int(n)
	if crc32.Checksum(p[4:end], castagnoli) != binary.BigEndian.Uint32(p) {
		return 0, nil, nil, errChecksum
	}
	return p[8], p[recordHeader:end], p[end:], nil
}

// replay applies one record.
func (k *journalEntries) replay(kind byte, p []byte) error {
	switch {
	case kind == recordSynced:
		return k.replayRecoveryPoints(p)
	case kind == recordDurable && len(p) == 8:
		return nil
	case kind == recordCommitMark && len(p) == commitMarkSize:
		k.setCommitMark(decodeCommitMark(p))
		return nil
	case len(p) < 4:
		return fmt.Errorf("a record of type %d has %d bytes", kind, len(p))
	}
	id, p := binary.BigEndian.Uint32(p), p[4:]
	if kind == recordName {
		k.assignID(id, string(p))
		return nil
	}
	e := k.byID[id]
	switch {
	case e == nil:
		return fmt.Errorf("a record of type %d is about log number %d, which has no name", kind, id)
	case kind == recordState && len(p) == 24:
		e.state = HardState{binary.BigEndian.Uint64(p), binary.BigEndian.Uint64(p[8:]), binary.BigEndian.Uint64(p[16:])}
		e.hasState = true
	case kind == recordOwner && len(p) == 9:
		e.owner = ownerOf(binary.BigEndian.Uint64(p), p[8])
	case kind == recordClosed && len(p) == 0:
		e.closed, e.hasClosed = nil, true
	case kind == recordClosed && (len(p) == closedLogSize || len(p) >= closedLogSize+closedTierSize):
		e.closed, e.hasClosed = decodeClosedLog(p), true
	case kind == recordGeneration && len(p) == 8:
		e.generation = binary.BigEndian.Uint64(p)
	case kind == recordForget && len(p) == 0:
		k.remove(e.name)
	default:
		return fmt.Errorf("a record of type %d with %d bytes is not known here", kind, len(p)+4)
	}
	return nil
}

func (k *journalEntries) replayRecoveryPoints(p []byte) error {
	for len(p) > 0 {
		var v [4]uint64
		for i := range v {
			n := 0
			if v[i], n = binary.Uvarint(p); n <= 0 {
				return errors.New("a recovery point is cut off")
			}
			p = p[n:]
		}
		e := k.byID[uint32(v[0])]
		if e == nil {
			return fmt.Errorf("a recovery point is about log number %d, which has no name", v[0])
		}
		e.recoveryPoint, e.hasRecoveryPoint = position{v[1], int64(v[2]), v[3]}, true
	}
	return nil
}

// journalEntry is what the journal knows about one log. There is one for each log of the node, so the fields are ordered to
// leave no gaps.
type journalEntry struct {
	name          string
	state         HardState
	recoveryPoint position
	owner         Owner
	closed        *ClosedLog // nil if the log was written since it was last closed
	generation    uint64     // 0 if the commit log has nothing for the log
	id            uint32
	openings      uint32 // how often this process has opened the log

	written          bool // the file has its name record
	hasState         bool
	hasRecoveryPoint bool
	// hasClosed is set if the file may have a record of closed, which only another one replaces.
	hasClosed bool
}

// journalEntries is the content of the journal.
type journalEntries struct {
	byName map[string]*journalEntry
	byID   map[uint32]*journalEntry // only while the journal is read, nil after that
	lastID uint32
	commit commitMark
}

func newJournalEntries() journalEntries {
	return journalEntries{byName: map[string]*journalEntry{}, byID: map[uint32]*journalEntry{}}
}

func (k *journalEntries) assignID(id uint32, name string) *journalEntry {
	if old := k.byName[name]; old != nil {
		if old.id == id {
			return old
		}
		delete(k.byID, old.id)
	}
	e := &journalEntry{id: id, name: name, written: true}
	k.byName[name] = e
	if k.byID != nil {
		k.byID[id] = e
	}
	k.lastID = max(k.lastID, id)
	return e
}

func (k *journalEntries) remove(name string) {
	if e := k.byName[name]; e != nil {
		delete(k.byName, name)
		delete(k.byID, e.id)
	}
}

// getOrCreate returns the entry of a log, and creates it if necessary.
func (k *journalEntries) getOrCreate(name string) *journalEntry {
	if e := k.byName[name]; e != nil {
		return e
	}
	e := k.assignID(k.lastID+1, name)
	e.written = false
	return e
}
