package record

import (
	"errors"
	"io"
)

// ErrPackerLimit is the error for a batch that would exceed Packer.Limit.
var ErrPackerLimit = errors.New("the rewritten record batch is too large")

// Packer keeps the encoder of the last batch for the next one, because creating an encoder costs more than compressing
// a batch of a few kilobytes. The zero value is ready to use. A Packer is not safe for concurrent use. To compress many
// batches, keep a few Packers; this package has no pool of its own.
type Packer struct {
	// Limit is the size beyond which a batch is not built. 0 means no limit.
	Limit int

	codec        Compression
	encoderLevel int
	kept         encoder // for codec and encoderLevel; may be nil
}

// encoder is a writer that can be reused.
type encoder interface {
	io.WriteCloser
	Reset(to io.Writer)
}

// Recompress is like Batch.Recompress, but uses the Packer's encoder.
func (k *Packer) Recompress(b Batch, c Compression, level int) (Batch, error) {
	return b.recompress(k, c, level)
}

// startEncoder returns an encoder that writes compressed data to to.
func (k *Packer) startEncoder(c Compression, level int, to io.Writer) (io.WriteCloser, error) {
	encoderLevel := encoderLevel(c, level)
	if k.kept != nil && k.codec == c && k.encoderLevel == encoderLevel {
		k.kept.Reset(to)
		return k.kept, nil
	}
	w, err := newEncoder(c, encoderLevel, to)
	if e, ok := w.(encoder); ok && err == nil {
		k.codec, k.encoderLevel, k.kept = c, encoderLevel, e
	}
	return w, err
}

// releaseOutput makes the encoder drop its reference to the output.
func (k *Packer) releaseOutput() {
	if k.kept != nil {
		k.kept.Reset(io.Discard)
	}
}
