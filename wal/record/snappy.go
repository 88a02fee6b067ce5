package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"

	"github.com/klauspost/compress/snappy"
)

// Snappy records have one of two formats: a single raw snappy block, or xerial's stream, which the Java client and most
// others write. The integers in it are big-endian.
//
//	 0  8  0x82 S N A P P Y 0x00
//	 8  4  version               1
//	12  4  compatible version    1, the minimum version of a reader
//	then, for each block:
//	    4  size
//	       a raw snappy block of that size
var (
	xerialMagic  = []byte("\x82SNAPPY\x00")
	xerialHeader = append(bytes.Clone(xerialMagic), 0, 0, 0, 1, 0, 0, 0, 1)
)

// xerialBlock is the number of bytes that the Java client puts in a block.
const xerialBlock = 32 << 10

// maxSnappyRatio is an upper limit of the compression ratio of a snappy block, whose densest element copies 64 bytes in
// 3. A block that claims more isn't decoded, because decoding allocates the claimed size.
const maxSnappyRatio = 22

var (
	errXerialCut    = errors.New("a xerial block is cut short")
	errSnappyClaims = errors.New("a snappy block claims more than it can hold")
)

// snappyReader decompresses both formats, block by block.
type snappyReader struct {
	src    []byte // blocks not yet unpacked
	raw    bool   // src is one raw block
	block  []byte // the current block
	unread []byte // the unread part of it
}

func newSnappyReader(src []byte) *snappyReader {
	r := new(snappyReader)
	r.reset(src)
	return r
}

// reset starts decompressing src, and reuses the memory of the last block.
func (r *snappyReader) reset(src []byte) {
	xerial := len(src) >= len(xerialHeader) && bytes.HasPrefix(src, xerialMagic)
	if xerial {
		src = src[len(xerialHeader):]
	}
	*r = snappyReader{src: src, raw: !xerial, block: r.block}
}

// largestSnappyBlock returns the greatest decompressed size that a block of src claims.
func largestSnappyBlock(src []byte) (largest int) {
	for r := newSnappyReader(src); len(r.src) > 0; {
		block, err := r.nextBlock()
		if err != nil {
			return largest
		}
		if size, err := snappy.DecodedLen(block); err == nil {
			largest = max(largest, min(size, maxSnappyRatio*len(block)))
		}
	}
	return largest
}

func isOneSnappyBlock(src []byte) bool {
	r := newSnappyReader(src)
	block, err := r.nextBlock()
	return err == nil && len(block) > 0 && len(r.src) == 0
}

func (r *snappyReader) Read(p []byte) (int, error) {
	for len(r.unread) == 0 {
		if len(r.src) == 0 {
			return 0, io.EOF
		}
		if err := r.next(); err != nil {
			return 0, err
		}
	}
	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

// next decompresses the next block.
func (r *snappyReader) next() error {
	src, err := r.nextBlock()
	if err != nil {
		return err
	}
	size, err := snappy.DecodedLen(src)
	if err != nil {
		return err
	}
	if size > MaxDecompressed {
		return tooLarge()
	}
	if size > maxSnappyRatio*len(src) {
		return errSnappyClaims
	}
	r.block, err = snappy.Decode(r.block[:cap(r.block)], src)
	r.unread = r.block
	return err
}

// nextBlock removes and returns the next raw block of src.
func (r *snappyReader) nextBlock() (block []byte, err error) {
	if r.raw {
		block, r.src = r.src, nil
		return block, nil
	}
	if len(r.src) < 4 {
		return nil, errXerialCut
	}
	size, rest := binary.BigEndian.Uint32(r.src), r.src[4:]
	if int64(size) > int64(len(rest)) {
		return nil, errXerialCut
	}
	block, r.src = rest[:size], rest[size:]
	return block, nil
}

// snappyWriter writes xerial's stream format.
type snappyWriter struct {
	to      io.Writer
	started bool
	pending []byte // data of the current block
	packed  []byte // buffer for a compressed block
}

func (w *snappyWriter) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		n := min(len(rest), xerialBlock-len(w.pending))
		w.pending, rest = append(w.pending, rest[:n]...), rest[n:]
		if len(w.pending) == xerialBlock {
			if err := w.flush(); err != nil {
				return 0, err
			}
		}
	}
	return len(p), nil
}

// Close writes the pending data.
func (w *snappyWriter) Close() error { return w.flush() }

func (w *snappyWriter) flush() error {
	if !w.started {
		if _, err := w.to.Write(xerialHeader); err != nil {
			return err
		}
		w.started = true
	}
	if len(w.pending) == 0 {
		return nil
	}
	if w.packed == nil {
		w.packed = make([]byte, 4+snappy.MaxEncodedLen(xerialBlock))
	}
	block := snappy.Encode(w.packed[4:], w.pending)
	binary.BigEndian.PutUint32(w.packed, uint32(len(block)))
	w.pending = w.pending[:0]
	_, err := w.to.Write(w.packed[:4+len(block)])
	return err
}
