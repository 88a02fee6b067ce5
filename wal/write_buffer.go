package wal

import (
	"os"
	"sync"
	"sync/atomic"
)

// writeBuffer holds the last entries of a segment until they are written to its file (write_behind.go). It changes only under the
// mutex of the segment's tailWriter, which therefore reads it without mu.
type writeBuffer struct {
	mu      sync.RWMutex // never held during I/O
	start   int64        // position of entries, and the length of the file
	entries []byte       // as they will be in the file
	memory  *readBuffer
}

// size returns the memory that the buffer holds.
func (b *writeBuffer) size() int { return cap(b.entries) }

// grow makes room for n more bytes, and reports whether the budget allows that.
func (b *writeBuffer) grow(n int, budget *atomic.Int64) bool {
	need := len(b.entries) + n
	if need <= b.size() {
		return true
	}
	if need > writeBufferBytes {
		return false
	}
	larger := newReadBuffer(need)
	if more := int64(len(larger.mem) - b.size()); budget.Add(-more) < 0 {
		budget.Add(more)
		larger.release()
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.entries = append(larger.mem[:0], b.entries...)
	if b.memory != nil {
		b.memory.release()
	}
	b.memory = larger
	return true
}

// add adds frames, for which grow has made room, at the segment's end.
func (b *writeBuffer) add(end int64, frames []Frame) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.start = end - int64(len(b.entries))
	for _, f := range frames {
		b.entries = appendEntry(b.entries, f)
	}
}

// release empties the buffer, and returns its memory to the budget.
func (b *writeBuffer) release(budget *atomic.Int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	budget.Add(int64(b.size()))
	b.memory.release()
	b.entries, b.memory = nil, nil
}

// fileHas reports whether the file has the segment's bytes up to end.
func (b *writeBuffer) fileHas(end int64) bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return len(b.entries) == 0 || end <= b.start
}

// fillEnd fills the end of p, which is for the segment's bytes from pos on, and returns how many bytes before that are in the file.
func (b *writeBuffer) fillEnd(p []byte, pos int64) (inFile int) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	if len(b.entries) == 0 || pos+int64(len(p)) <= b.start {
		return len(p)
	}
	inFile = int(max(b.start-pos, 0))
	copy(p[inFile:], b.entries[max(pos-b.start, 0):])
	return inFile
}

// bufferedDisk reads a segment together with its buffered entries. Reads must end within the segment.
type bufferedDisk struct {
	Disk
	seg *segment
}

func (d bufferedDisk) ReadAt(f *os.File, p []byte, pos int64) (int, error) {
	if inFile := d.seg.buffer.fillEnd(p, pos); inFile > 0 {
		if n, err := d.Disk.ReadAt(f, p[:inFile], pos); n < inFile {
			return n, err
		}
	}
	return len(p), nil
}
