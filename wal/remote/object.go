package remote

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"iter"
	"sort"

	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/objects"
	"github.com/troupe/troupe/wal/record"
)

// Object is a manifest's entry for one object.
type Object struct {
	Key string `json:"key"`
	// The object serves the offsets from Start up to End, which may have gaps. In a fork, it may contain more than these.
	Start int64 `json:"start"`
	End   int64 `json:"end"`
	// Size includes the footer.
	Size       int64 `json:"size"`
	FooterSize int64 `json:"footerSize"`
	// MaxTimestamp is the greatest of all records that it contains, or -1. Both times are in milliseconds.
	MaxTimestamp int64 `json:"maxTimestamp"`
	UploadedAt   int64 `json:"uploadedAt"`
	// Transactional is set if it contains records or markers of transactions.
	Transactional bool `json:"transactional,omitempty"`
}

// Time returns the time from which retention counts.
func (o Object) Time() int64 {
	if o.MaxTimestamp < 0 {
		return o.UploadedAt
	}
	return o.MaxTimestamp
}

// Footer is the index at the end of an object. The body of its envelope is a footerHead, the blocks, and the aborted transactions that
// overlap the object, each with its fields in the order of their declaration.
type Footer struct {
	head    footerHead
	blocks  []block
	aborted []abortedRange
}

type footerHead struct {
	Start, End      int64
	Blocks, Aborted uint32
}

// block is a run of whole frames, the unit in which objects are read and cached.
type block struct {
	At, Size     int64 // bytes
	Start, End   int64 // offsets
	MaxTimestamp int64
	// Sum is the CRC-32C of the frames' headers, which contain the frames' own checksums. It binds them to the footer, and so to the key.
	Sum uint32
}

// abortedRange is an aborted transaction, from its first record to its marker.
type abortedRange struct {
	ProducerID int64
	First      int64
	Last       int64
}

func appendAborted(to []abortedRange, list []wal.AbortedTransaction) []abortedRange {
	for _, a := range list {
		to = append(to, abortedRange{a.ProducerID, a.FirstOffset, a.LastOffset})
	}
	return to
}

// blockSize bounds a block, unless it is a single frame.
const blockSize = 1 << 20

// Writer encodes one object. It keeps only the index in memory.
type Writer struct {
	out    io.Writer
	object Object
	blocks []block
}

// NewWriter returns a writer of the object that will be stored under key.
func NewWriter(out io.Writer, key string) *Writer {
	return &Writer{out: out, object: Object{Key: key, MaxTimestamp: -1}}
}

// Size returns the number of bytes written.
func (w *Writer) Size() int64 { return w.object.Size }

// Add writes the next record frame, which the caller has verified, as wal.Reader does.
func (w *Writer) Add(f wal.Frame) error {
	o := &w.object
	if f.Kind() != wal.KindRecords || f.BaseOffset() < o.End {
		return fmt.Errorf("writing object %s: got a %s frame at offset %d, want records from %d on", o.Key, f.Kind(), f.BaseOffset(), o.End)
	}
	for p := f.Payload(); len(p) > 0; {
		b, rest, err := record.Next(p)
		if err != nil {
			return fmt.Errorf("writing object %s, at offset %d: %w", o.Key, f.BaseOffset(), err)
		}
		o.Transactional = o.Transactional || b.Transactional()
		p = rest
	}
	size := int64(len(f))
	if n := len(w.blocks); n == 0 || w.blocks[n-1].Size+size > blockSize {
		w.blocks = append(w.blocks, block{At: o.Size, Start: f.BaseOffset(), MaxTimestamp: -1})
	}
	b := &w.blocks[len(w.blocks)-1]
	b.Size, b.End, b.MaxTimestamp = b.Size+size, f.NextOffset(), max(b.MaxTimestamp, f.MaxTimestamp())
	b.Sum = crc32.Update(b.Sum, castagnoli, f[:wal.FrameHeader])
	o.Size, o.End, o.MaxTimestamp = o.Size+size, b.End, max(o.MaxTimestamp, b.MaxTimestamp)
	_, err := w.out.Write(f)
	return err
}

// Finish writes the footer of an object that serves the offsets from start up to end. aborted are the transactions that overlap them.
func (w *Writer) Finish(start, end int64, aborted []wal.AbortedTransaction, nowMs int64) (Object, error) {
	var body []byte
	for _, part := range []any{footerHead{start, end, uint32(len(w.blocks)), uint32(len(aborted))}, w.blocks, appendAborted(nil, aborted)} {
		body, _ = binary.Append(body, binary.BigEndian, part) // fails only for types without a fixed size
	}
	o := &w.object
	footer := seal(footerMagic, o.Key, body)
	o.Start, o.End, o.UploadedAt, o.FooterSize = start, end, nowMs, int64(len(footer))
	o.Size += o.FooterSize
	_, err := w.out.Write(footer)
	return *o, err
}

// ReadFooter reads an object's footer, and checks it against the manifest's entry.
func ReadFooter(get Get, o Object) (*Footer, error) {
	body, err := unseal(get, footerMagic, o.Key, o.Size-o.FooterSize, o.FooterSize)
	if err != nil {
		return nil, err
	}
	var head footerHead
	n, err := binary.Decode(body, binary.BigEndian, &head)
	blocksEnd := n + int(head.Blocks)*binary.Size(block{})
	if err != nil || len(body) != blocksEnd+int(head.Aborted)*binary.Size(abortedRange{}) {
		return nil, corrupt(o.Key, "invalid footer of %d bytes", len(body))
	}
	if head.Start > o.Start || head.End < o.End {
		return nil, corrupt(o.Key, "got offsets %d to %d, want %d to %d", head.Start, head.End, o.Start, o.End)
	}
	f := &Footer{head, make([]block, head.Blocks), make([]abortedRange, head.Aborted)}
	_, _ = binary.Decode(body[n:], binary.BigEndian, f.blocks) // the lengths were checked
	_, _ = binary.Decode(body[blocksEnd:], binary.BigEndian, f.aborted)
	var at int64
	for _, b := range f.blocks {
		if b.At != at || b.Size <= 0 || b.Size > o.Size-at {
			return nil, corrupt(o.Key, "invalid block of %d bytes at position %d", b.Size, b.At)
		}
		at += b.Size
	}
	if at != o.Size-o.FooterSize {
		return nil, corrupt(o.Key, "got %d bytes of blocks, want %d", at, o.Size-o.FooterSize)
	}
	return f, nil
}

// frameSize returns the size of the frame whose header begins p.
func frameSize(p []byte) int { return wal.FrameHeader + int(binary.BigEndian.Uint32(p[28:])) }

// readBlock returns the verified frames of a block.
func readBlock(get Get, key string, b block) ([]byte, error) {
	data, err := get(key, b.At, b.Size)
	if err != nil {
		return nil, err
	}
	var sum uint32
	for p := data; len(p) > 0; p = p[frameSize(p):] {
		at := b.At + b.Size - int64(len(p))
		if len(p) < wal.FrameHeader || frameSize(p) > len(p) {
			return nil, corrupt(key, "the frame at position %d is cut off", at)
		}
		if err := wal.Frame(p[:frameSize(p)]).Check(); err != nil {
			return nil, corrupt(key, "the frame at position %d: %v", at, err)
		}
		sum = crc32.Update(sum, castagnoli, p[:wal.FrameHeader])
	}
	if sum != b.Sum {
		return nil, corrupt(key, "the frames at position %d do not match the footer", b.At)
	}
	return data, nil
}

// framesOf iterates over a verified block.
func framesOf(data []byte) iter.Seq[wal.Frame] {
	return func(yield func(wal.Frame) bool) {
		for p := data; len(p) > 0; p = p[frameSize(p):] {
			if n := frameSize(p); !yield(p[:n:n]) {
				return
			}
		}
	}
}

// between returns the blocks that overlap the offsets from from up to to.
func (f *Footer) between(from, to int64) []block {
	list := f.blocks[:sort.Search(len(f.blocks), func(i int) bool { return f.blocks[i].Start >= to })]
	return list[sort.Search(len(list), func(i int) bool { return list[i].End > from }):]
}

// abortedBetween returns the aborted transactions that overlap the offsets from from up to to.
func (f *Footer) abortedBetween(from, to int64) (list []wal.AbortedTransaction) {
	for _, a := range f.aborted {
		if a.First < to && a.Last >= from {
			list = append(list, wal.AbortedTransaction{ProducerID: a.ProducerID, FirstOffset: a.First, LastOffset: a.Last})
		}
	}
	return list
}

// Frames iterates over the verified frames that overlap the offsets from from up to to, without the cache. It ends after an error.
func (o Object) Frames(get Get, from, to int64) iter.Seq2[wal.Frame, error] {
	from, to = max(from, o.Start), min(to, o.End)
	return func(yield func(wal.Frame, error) bool) {
		footer, err := ReadFooter(get, o)
		if err != nil {
			yield(nil, err)
			return
		}
		for _, b := range footer.between(from, to) {
			data, err := readBlock(get, o.Key, b)
			if err != nil {
				yield(nil, err)
				return
			}
			if !yieldBetween(data, from, to, yield) {
				return
			}
		}
	}
}

// yieldBetween yields the frames of a verified block that overlap the offsets from from up to to, and reports whether more are wanted.
func yieldBetween(data []byte, from, to int64, yield func(wal.Frame, error) bool) bool {
	for f := range framesOf(data) {
		if f.NextOffset() > from && f.BaseOffset() < to && !yield(f, nil) {
			return false
		}
	}
	return true
}

// readAheadBytes is the size of a request. A block at a time would leave a download waiting for the store's latency.
const readAheadBytes = 4 << 20

// ReadAhead returns a Get for reading the object in order. Its results share memory.
func (o Object) ReadAhead(get Get) Get {
	var window []byte
	var from int64
	ahead := int64(readAheadBytes)
	return func(key string, at, size int64) ([]byte, error) {
		for at < from || at+size > from+int64(len(window)) {
			asked := max(size, min(ahead, o.Size-at))
			switch read, err := get(key, at, asked); {
			case errors.Is(err, objects.ErrShort) && asked > size: // the object is cut off, perhaps after the wanted range
				ahead = asked / 2
			case err != nil:
				return nil, err
			default:
				window, from = read, at
			}
		}
		return window[at-from:][:size], nil
	}
}
