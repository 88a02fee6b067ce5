package record

import (
	"bytes"
	"encoding/binary"
	"io"
)

// DeleteHorizon returns the time, in milliseconds, from which on compaction may remove the tombstones of the batch, or
// its transaction marker. ok is false if compaction has not set it yet (KIP-534).
func (b Batch) DeleteHorizon() (ms int64, ok bool) {
	return b.BaseTimestamp(), b.attributes()&deleteHorizonBit != 0
}

// AppendTo appends the selected batch to out, with only the records that are kept. They and the batch keep their offsets,
// timestamps, sequence numbers and codec. Without records, only the header remains, as in Kafka.
//
// A horizon other than 0 becomes the batch's delete horizon, which must not be set yet. The header has it in place of the
// base timestamp, so the records are then written with other timestamp deltas.
func (f *Filter) AppendTo(out []byte, horizon int64) ([]byte, error) {
	b, start := f.batch, len(out)
	to := bytes.NewBuffer(append(out, b[:HeaderSize]...))
	codec, maxTimestamp := b.Compression(), b.MaxTimestamp()
	if f.keptCount == 0 {
		codec = None
	} else {
		shift := int64(0)
		if horizon != 0 {
			shift = b.BaseTimestamp() - horizon
		}
		latest, err := f.writeKept(filterOutput{f, to}, codec, shift)
		if err != nil {
			return out, err
		}
		if !b.LogAppendTime() {
			maxTimestamp = max(latest, NoTimestamp)
		}
	}
	out = to.Bytes()
	r := Batch(out[start:])
	attributes := r.attributes()&^codecBits | uint16(codec)
	if horizon != 0 {
		r.putInt64(baseTimestampAt, horizon)
		attributes |= deleteHorizonBit
	}
	r.putAttributes(attributes)
	r.putInt32(lengthAt, int32(len(r)-lengthEnd))
	r.putInt64(maxTimestampAt, maxTimestamp)
	r.putInt32(countAt, int32(f.keptCount))
	r.putCRC()
	return out, nil
}

// writeKept compresses the kept records, and returns their max timestamp.
func (f *Filter) writeKept(to io.Writer, codec Compression, shift int64) (maxTimestamp int64, err error) {
	if codec == None {
		return f.copyKept(to, shift)
	}
	defer f.packer.releaseOutput()
	w, err := f.packer.startEncoder(codec, -1, to)
	if err != nil {
		return 0, err
	}
	if maxTimestamp, err = f.copyKept(w, shift); err != nil {
		return 0, err
	}
	return maxTimestamp, w.Close()
}

// copyKept writes the kept records to w, with shift added to their timestamp deltas.
func (f *Filter) copyKept(w io.Writer, shift int64) (maxTimestamp int64, err error) {
	p, err := f.open()
	if err != nil {
		return 0, err
	}
	maxTimestamp = NoTimestamp
	f.staged = f.staged[:0]
	for i, stays := range f.kept {
		length, _, err := p.length(int32(i))
		if err != nil {
			return 0, err
		}
		if p.toSkip = length; stays {
			if err := p.fill(min(length, maxPrefixSize)); err != nil {
				return 0, err
			}
			delta, at := varlong(p.buf, attributesSize)
			f.staged = binary.AppendVarint(f.staged, int64(length-at+attributesSize+varintSize(delta+shift)))
			f.staged = binary.AppendVarint(append(f.staged, p.buf[:attributesSize]...), delta+shift)
			p.buf, p.toSkip = p.buf[at:], length-at
			maxTimestamp = max(maxTimestamp, f.batch.BaseTimestamp()+delta)
			if err := f.copyRest(w, p); err != nil {
				return 0, err
			}
		}
		if err := p.skip(); err != nil {
			return 0, err
		}
	}
	_, err = w.Write(f.staged)
	return maxTimestamp, err
}

// copyRest writes the remaining bytes of a record.
func (f *Filter) copyRest(w io.Writer, p *payload) error {
	for p.toSkip > 0 {
		if len(p.buf) == 0 {
			if err := p.fill(1); err != nil {
				return err
			}
		}
		n := min(p.toSkip, len(p.buf), maxWindow)
		f.staged = append(f.staged, p.buf[:n]...)
		p.buf, p.toSkip = p.buf[n:], p.toSkip-n
		if len(f.staged) >= maxWindow {
			if _, err := w.Write(f.staged); err != nil {
				return err
			}
			f.staged = f.staged[:0]
		}
	}
	return nil
}
