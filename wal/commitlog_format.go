package wal

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"unsafe"
)

// The commit log is one file of cycles. Each is written with one direct write, begins at a multiple of commitBlock, and is filled up
// with zeros to the next one:
//
//	 0  4  CRC-32C of the rest of the cycle, without the filling
//	 4  4  length of the cycle, with this header and without the filling
//	 8  8  salt
//	16  8  number
//	24     appends
//
// The integers of the header are big-endian. An append consists of five uvarints and the bytes:
//
//	generation of the log, number of the segment, position after the bytes, index of the last entry, length of the bytes
//
// Numbers begin with 1 at each start. A cycle follows the previous one, or begins at the start of the file. The salt is random for
// each start and known to no client, so that neither an old cycle nor the records in one can be taken for a new one. The journal
// has the salt and the first cycle that is needed (commitMark).
const (
	commitBlock = 4096
	cycleHeader = 24
	// maxCycleBytes is the greatest length of a cycle.
	maxCycleBytes = 4 << 20
)

// commitMark is what the journal knows about the commit log.
type commitMark struct {
	salt   uint64 // 0 if the commit log holds nothing
	first  uint64 // number of the first cycle that replay needs
	offset int64  // where that cycle is, unless it is at the start of the file
	last   uint64 // number of a cycle that was acknowledged, or 0
}

// committed is an append in the commit log: whole entries, as they are in the segment.
type committed struct {
	generation uint64
	end        position
	entries    []byte
}

// start returns the position of the entries in their segment.
func (a *committed) start() int64 { return a.end.pos - int64(len(a.entries)) }

// committedSize returns how much an append adds to a cycle at most, even to an empty one.
func committedSize(entries []byte) int { return cycleHeader + 5*binary.MaxVarintLen64 + len(entries) }

func wholeBlocks(n int64) int64 { return (n + commitBlock - 1) / commitBlock * commitBlock }

// alignedBuffer returns n bytes that a direct write accepts. n must be a multiple of commitBlock.
func alignedBuffer(n int64) []byte {
	b := make([]byte, n+commitBlock)
	skip := int64(-uintptr(unsafe.Pointer(unsafe.SliceData(b))) % commitBlock)
	return b[skip : skip+n : skip+n]
}

// appendCommitted adds an append to a cycle, which may be empty. The result is aligned, and has room for its filling.
func appendCommitted(cycle []byte, a committed) []byte {
	if need := len(cycle) + committedSize(a.entries); need > cap(cycle) {
		cycle = append(alignedBuffer(wholeBlocks(int64(max(need, min(2*need, maxCycleBytes)))))[:0], cycle...)
	}
	cycle = cycle[:max(len(cycle), cycleHeader)]
	for _, v := range [...]uint64{a.generation, a.end.file, uint64(a.end.pos), a.end.last, uint64(len(a.entries))} {
		cycle = binary.AppendUvarint(cycle, v)
	}
	return append(cycle, a.entries...)
}

// sealCycle completes the header of a cycle, and returns the blocks to write.
func sealCycle(cycle []byte, salt, number uint64) []byte {
	binary.BigEndian.PutUint32(cycle[4:], uint32(len(cycle)))
	binary.BigEndian.PutUint64(cycle[8:], salt)
	binary.BigEndian.PutUint64(cycle[16:], number)
	binary.BigEndian.PutUint32(cycle, crc32.Checksum(cycle[4:], castagnoli))
	blocks := cycle[:wholeBlocks(int64(len(cycle)))]
	clear(blocks[len(cycle):])
	return blocks
}

// parseCycleHeader returns the number and the length of the cycle that begins with p, if it has that salt.
func parseCycleHeader(p []byte, salt uint64) (number uint64, length int64, ok bool) {
	if len(p) < cycleHeader || binary.BigEndian.Uint64(p[8:]) != salt {
		return 0, 0, false
	}
	length = int64(binary.BigEndian.Uint32(p[4:]))
	return binary.BigEndian.Uint64(p[16:]), length, length >= cycleHeader && length <= maxCycleBytes
}

// cycleIsWhole reports whether a cycle, without its filling, has the right checksum.
func cycleIsWhole(cycle []byte) bool {
	return crc32.Checksum(cycle[4:], castagnoli) == binary.BigEndian.Uint32(cycle)
}

var errBadAppend = errors.New("an append in the commit log is invalid, although its cycle has the right checksum")

// nextCommitted returns the first append of p, and what follows it.
func nextCommitted(p []byte) (a committed, rest []byte, err error) {
	var v [5]uint64
	for i := range v {
		n := 0
		if v[i], n = binary.Uvarint(p); n <= 0 {
			return a, nil, errBadAppend
		}
		p = p[n:]
	}
	pos, length := int64(v[2]), v[4]
	if length > uint64(len(p)) || pos < int64(length) {
		return a, nil, errBadAppend
	}
	return committed{v[0], position{v[1], pos, v[3]}, p[:length]}, p[length:], nil
}
