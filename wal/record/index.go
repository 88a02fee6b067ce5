package record

import (
	"bytes"
	"hash/crc32"
	"io"
	"slices"
	"sort"
	"unsafe"

	"github.com/twmb/franz-go/pkg/kerr"
)

// blockBytes is the size at which a block of an Index ends, with the record that reaches it.
const blockBytes = 2 << 10

// Index finds a few records of a large batch without reading all of it. A batch's checksum covers all its records, so the index divides
// them into blocks that have their own. It holds no records, unless they are compressed. It is immutable.
type Index struct {
	header Batch
	// blocks begins with an empty one.
	blocks []block
	// unpacked has the records of a compressed batch, and is nil for others.
	unpacked []byte
}

// block describes the records up to its end: their size and number, the offset delta of the last one, and the CRC-32C of them all.
type block struct {
	end, count, last int32
	crc              uint32
}

// NewIndex indexes a batch that is known to be intact. It fails if the records decompress to more than maxFilterBuffer, or if their
// offsets don't ascend.
func NewIndex(b Batch, reserve Reserve) (*Index, error) {
	f := Filter{Memory: keptMemory(reserve), batch: b}
	p, err := f.open()
	if err != nil {
		return nil, err
	}
	if f.whole == nil {
		return nil, errorf(kerr.MessageTooLarge, "the decompressed records are too large for an index")
	}
	x := &Index{header: bytes.Clone(b[:HeaderSize]), blocks: []block{{last: -1}}}
	before, last := x.blocks[0], int64(-1)
	for i := range b.Count() {
		delta, length, err := p.peek(i)
		if err != nil {
			return nil, err
		}
		if delta <= last || delta > int64(b.LastOffsetDelta()) {
			return nil, &InvalidRecord{Index: i, Detail: "its offset is out of order"}
		}
		last = delta
		if end := int32(len(f.whole) - len(p.buf) + length); end-before.end >= blockBytes || i == b.Count()-1 {
			before = block{end, i + 1, int32(delta), crc32.Update(before.crc, castagnoli, f.whole[before.end:end])}
			x.blocks = append(x.blocks, before)
		}
	}
	if err := p.end(); err != nil {
		return nil, err
	}
	if b.Compression() != None {
		if err := f.use(&f.used.output, len(f.whole)); err != nil {
			return nil, err
		}
		x.unpacked = slices.Clone(f.whole) // the buffer may be twice as large
	}
	return x, nil
}

// keptMemory is a Memory that its caller releases.
type keptMemory Reserve

func (m keptMemory) Reserve(bytes int) error { return Reserve(m).call(bytes) }
func (keptMemory) Release()                  {}

// Memory returns the bytes that the index holds.
func (x *Index) Memory() int {
	return cap(x.header) + cap(x.blocks)*int(unsafe.Sizeof(block{})) + cap(x.unpacked)
}

// Excerpt returns an uncompressed batch with at least n records from an offset on, or with all that are left. It may have a few before
// that offset, and no record is missing up to its LastOffset. stored reads the indexed batch.
//
// It returns nil if the caller has to read the whole batch: that is no larger, has no such record, or does not match the checksums.
func (x *Index) Excerpt(stored io.ReaderAt, from int64, n int) Batch {
	delta, final := from-x.header.BaseOffset(), len(x.blocks)-1
	first := sort.Search(len(x.blocks), func(i int) bool { return int64(x.blocks[i].last) >= delta })
	if delta < 0 || first > final {
		return nil
	}
	last := first + sort.Search(final-first, func(i int) bool { return 1+int(x.blocks[first+i].count-x.blocks[first].count) >= n })
	before, to := x.blocks[first-1], x.blocks[last]
	size := HeaderSize + int(to.end-before.end)
	if size >= x.header.Size() {
		return nil
	}
	b := make(Batch, size)
	copy(b, x.header)
	if x.unpacked != nil {
		copy(b.payload(), x.unpacked[before.end:])
	} else if _, err := stored.ReadAt(b.payload(), HeaderSize+int64(before.end)); err != nil ||
		crc32.Update(before.crc, castagnoli, b.payload()) != to.crc {
		return nil
	}
	if last < final {
		b.putInt32(lastOffsetDeltaAt, to.last)
	}
	b.sealExcerpt(to.count - before.count)
	return b
}
