package record

import (
	"bytes"
	"encoding/binary"
	"iter"

	"github.com/klauspost/compress/zstd"
)

// Reserve is called before a batch uses more than unreservedMemory at once, with all the bytes that it is about to use. It may
// block. An error ends the operation with that error.
type Reserve func(bytes int) error

// Memory pays for one batch after the other.
type Memory interface {
	// Reserve is a Reserve. It keeps the most that it was called with, until Release.
	Reserve(bytes int) error
	Release()
}

// unreservedMemory is the memory that a batch may use at once without a call of Reserve.
const unreservedMemory = 1 << 20

func (r Reserve) call(bytes int) error {
	if r == nil || bytes <= unreservedMemory {
		return nil
	}
	return r(bytes)
}

// DecoderMemory returns the memory that reading b takes beside the records that are returned, and a few hundred KiB. Few
// producers send batches that need more than some MiB, but one of 100 bytes can need 128 MiB.
func (b Batch) DecoderMemory() int {
	n := decoderMemory(b.Compression(), b.payload())
	if b.Compression() == Zstd {
		n += zstdBufferSize(b.payload())
	}
	return n
}

// MaxUncompressedSize returns the most that the records of b can decompress to.
func (b Batch) MaxUncompressedSize() int {
	ratio := 1
	switch b.Compression() {
	case Gzip:
		ratio = 1032
	case Snappy:
		ratio = maxSnappyRatio
	case Lz4:
		ratio = 255
	case Zstd:
		ratio = 1 << 15 // a block of 4 bytes repeats one byte 128 KiB times
	}
	return min(ratio*len(b.payload()), MaxDecompressed)
}

// decoderMemory estimates the memory that a streaming decoder needs at once for src, in addition to a few hundred KiB.
func decoderMemory(c Compression, src []byte) int {
	switch c {
	case Snappy:
		return largestSnappyBlock(src)
	case Lz4:
		return lz4Memory(src)
	case Zstd:
		return zstdMemory(src)
	}
	return 0
}

// The first bytes of frames.
var (
	lz4Magic       = []byte{0x04, 0x22, 0x4d, 0x18}
	lz4LegacyMagic = []byte{0x02, 0x21, 0x4c, 0x18}
	zstdMagic      = []byte{0x28, 0xb5, 0x2f, 0xfd}
)

// frames iterates over the suffixes of src that may be frames. Each frame of a stream states its own needs. Data that only looks
// like the start of a frame makes an estimate too high, which is harmless.
func frames(src, magic []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for at := bytes.Index(src, magic); at >= 0 && yield(src[at:]); at = bytes.Index(src, magic) {
			src = src[at+len(magic):]
		}
	}
}

// lz4Memory returns the size of a compressed and a decompressed block. Nearly all clients use blocks of 64 KiB.
func lz4Memory(src []byte) int {
	// Position of the block size field, and its value for 64 KiB; each increment multiplies the size by four.
	const at, is64K, legacyBlock = 5, 4, 8 << 20
	if isOneLz4Frame(src) {
		src = src[:at+1] // searching all of it takes a quarter as long as decompressing it
	}
	if bytes.Contains(src, lz4LegacyMagic) {
		return 2 * legacyBlock
	}
	block := 0
	for frame := range frames(src, lz4Magic) {
		if len(frame) > at {
			block = max(block, 64<<10<<(2*max(int(frame[at]>>4&7)-is64K, 0)))
		}
	}
	return 2 * block
}

// isOneLz4Frame reports whether src is exactly one frame without a dictionary, as every client sends it.
func isOneLz4Frame(src []byte) bool {
	const flagsAt, headerSize, isStored = 4, 7, 1 << 31
	const dictionary, contentChecksum, contentSize, blockChecksum = 1 << 0, 1 << 2, 1 << 3, 1 << 4
	if len(src) < headerSize || !bytes.HasPrefix(src, lz4Magic) || src[flagsAt]&dictionary != 0 {
		return false
	}
	optional := func(flag byte, size int64) int64 { return size * int64(min(1, src[flagsAt]&flag)) }
	for at := headerSize + optional(contentSize, 8); at+4 <= int64(len(src)); {
		header := binary.LittleEndian.Uint32(src[at:])
		size := int64(header &^ isStored)
		if size == 0 {
			return header == 0 && at+4+optional(contentChecksum, 4) == int64(len(src))
		}
		at += 4 + size + optional(blockChecksum, 4)
	}
	return false
}

// zstdMemory returns the memory that the streaming decoder allocates for the largest window of src.
func zstdMemory(src []byte) int {
	var largest uint64
	for frame := range frames(src, zstdMagic) {
		var h zstd.Header
		switch {
		case h.Decode(frame) != nil:
		case h.SingleSegment:
			largest = max(largest, h.FrameContentSize)
		default:
			largest = max(largest, h.WindowSize)
		}
	}
	return int(min(largest, maxZstdWindow))
}
