package record

import (
	"errors"
	"io"

	"github.com/twmb/franz-go/pkg/kerr"
)

// MaxDecompressed is the maximum decompressed size of a batch's records, 256 MiB. Only a window of them is in memory at
// a time, so this limits the time that a batch can take and the size of one record.
const MaxDecompressed = 256 << 20

// The minimum and maximum size of the first window.
const (
	minWindow = 512
	maxWindow = 64 << 10
)

// payload iterates over the records of a batch: in place if they are uncompressed, and otherwise through a window.
type payload struct {
	// buf contains the decompressed data that has not been read yet. It is a part of window, or of the batch.
	buf    []byte
	window []byte
	// from decompresses the remaining data into the window. If it is nil, buf contains all data.
	from *unpacker
	// budget is the number of bytes that may still be decompressed.
	budget int
	// toSkip is the number of bytes of the last record that were not requested and have to be skipped.
	toSkip int
	// retain is set if returned records must stay valid.
	retain bool
	// reserve may be nil. decoder is the memory beside the window, and only set with reserve.
	reserve Reserve
	decoder int
}

// open starts reading the records. With retain, returned records stay valid, which takes more memory.
func (b Batch) open(retain bool, reserve Reserve) (*payload, error) {
	c, src := b.Compression(), b.payload()
	if c == None {
		return &payload{buf: src, reserve: reserve}, nil
	}
	decoder := 0
	if c == Zstd {
		decoder = zstdBufferSize(src)
		if err := reserve.call(decoder); err != nil {
			return nil, err
		}
		if whole, ok := unpackZstd(src); ok {
			return &payload{buf: whole, retain: retain, reserve: reserve, decoder: decoder}, nil
		}
	}
	if reserve != nil {
		decoder += decoderMemory(c, src)
		if err := reserve.call(decoder); err != nil {
			return nil, err
		}
	}
	if c == Snappy && isOneSnappyBlock(src) { // a window would be a second copy of it
		r := newSnappyReader(src)
		if err := r.next(); err != nil {
			return nil, unpackError(c, err)
		}
		return &payload{buf: r.block, retain: retain, reserve: reserve, decoder: decoder}, nil
	}
	from, err := newUnpacker(c, src)
	if err != nil {
		return nil, err
	}
	window := make([]byte, 0, min(max(4*len(src), minWindow), maxWindow))
	return &payload{window: window, from: from, budget: MaxDecompressed, retain: retain, reserve: reserve, decoder: decoder}, nil
}

// next returns the next record without its length field, or at most its first limit bytes, and its size.
func (p *payload) next(index int32, limit int) (body []byte, size int, err error) {
	if err := p.skip(); err != nil {
		return nil, 0, err
	}
	size, _, err = p.length(index)
	if err != nil {
		return nil, 0, err
	}
	n := min(size, limit)
	if err := p.fill(n); err == io.EOF {
		return nil, 0, outsideBatch(index)
	} else if err != nil {
		return nil, 0, err
	}
	body, p.buf, p.toSkip = p.buf[:n:n], p.buf[n:], size-n
	return body, size, nil
}

// length reads the length field of the next record. took is the size of that field.
func (p *payload) length(index int32) (length, took int, err error) {
	if err := p.fill(lengthSize); err != nil && err != io.EOF {
		return 0, 0, err
	}
	length, took = varint(p.buf, 0)
	if took == broken || length < 0 || length > len(p.buf)-took+p.budget {
		return 0, 0, outsideBatch(index)
	}
	p.buf = p.buf[took:]
	return length, took, nil
}

func outsideBatch(index int32) error {
	return &InvalidRecord{Index: index, Detail: "its length is not within the batch"}
}

// lengthSize is the maximum size of a record's length field.
const lengthSize = 5

// skip skips the bytes of the last record that were not requested.
func (p *payload) skip() error {
	for p.toSkip > 0 {
		if len(p.buf) == 0 {
			if err := p.fill(1); err == io.EOF {
				return errorf(kerr.InvalidRecord, "the records end within a record")
			} else if err != nil {
				return err
			}
		}
		n := min(p.toSkip, len(p.buf))
		p.buf, p.toSkip = p.buf[n:], p.toSkip-n
	}
	return nil
}

// end checks that there is no data after the last record.
func (p *payload) end() error {
	if err := p.skip(); err != nil {
		return err
	}
	if err := p.fill(1); err != nil && err != io.EOF {
		return err
	}
	if len(p.buf) > 0 {
		return errorf(kerr.InvalidRecord, "there are bytes after the last record that the batch counts")
	}
	return nil
}

// fill makes sure that buf has at least n bytes, or returns io.EOF.
func (p *payload) fill(n int) error {
	for len(p.buf) < n {
		if p.from == nil {
			return io.EOF
		}
		if err := p.makeRoom(n); err != nil {
			return err
		}
		if err := p.unpackMore(); err != nil {
			return err
		}
	}
	return nil
}

// makeRoom makes free space in the window, for a record of n bytes. The length that a record claims is believed only once
// unreservedMemory of it was really decompressed. Doubling the window from there on would take three times the record's size.
func (p *payload) makeRoom(n int) error {
	switch {
	case len(p.window) < cap(p.window):
		return nil
	case !p.retain && len(p.buf) <= cap(p.window)/2:
		p.window = append(p.window[:0], p.buf...)
	default:
		size := max(min(2*cap(p.window), maxWindow), 2*len(p.buf))
		if len(p.buf) >= unreservedMemory {
			size = n + minWindow
		}
		if err := p.reserve.call(p.decoder + size); err != nil {
			return err
		}
		p.window = append(make([]byte, 0, size), p.buf...)
	}
	p.buf = p.window
	return nil
}

// unpackMore decompresses some data into the free space of the window.
func (p *payload) unpackMore() error {
	walked := len(p.window) - len(p.buf)
	n, err := p.from.Read(p.window[len(p.window):cap(p.window)])
	p.window = p.window[:len(p.window)+n]
	p.buf = p.window[walked:]
	if p.budget -= n; p.budget < 0 {
		return tooLarge()
	}
	if err == nil || err == io.EOF && n > 0 {
		return nil
	}
	if err == io.EOF {
		return io.EOF
	}
	return unpackError(p.from.codec, err)
}

func tooLarge() error {
	return errorf(kerr.MessageTooLarge, "the decompressed records have more than %d bytes: send smaller batches", MaxDecompressed)
}

// unpackError is the error for invalid compressed data. The CRC is correct, so the client has sent it like this, and
// sending it again would not help. So the code isn't CORRUPT_MESSAGE, on which clients retry.
func unpackError(c Compression, err error) error {
	var ours *Error
	if errors.As(err, &ours) {
		return ours
	}
	return errorf(kerr.InvalidRecord, "decompressing %s records: %v", c, err)
}
