package record

import (
	"io"

	"github.com/klauspost/compress/zstd"
)

// A zstd frame specifies the window that its decoder must keep, regardless of its content: 2 MiB in the smallest batch
// of a Java client, and up to 128 MiB at the highest levels. The streaming decoder allocates that memory at once. So a
// batch is first decompressed as a whole, into a buffer proportional to its size, where the output also serves as the
// window. Only batches with a higher compression ratio are streamed.
const (
	// maxZstdRatio is the maximum compression ratio of a batch that is decompressed as a whole.
	maxZstdRatio = 16
	// minZstdBuffer and maxZstdBuffer bound the size of the buffer for that.
	minZstdBuffer, maxZstdBuffer = 64 << 10, 16 << 20
	// maxZstdWindow is the largest window that zstd's own streaming decoder, and so a Java consumer, accepts by default
	// (ZSTD_WINDOWLOG_LIMIT_DEFAULT).
	maxZstdWindow = 128 << 20
)

// unpackZstd decompresses src as a whole. ok is false if that needs more memory than src's size allows, or if src is
// damaged. The decoder's errors don't always distinguish the two, so the streaming decoder is tried next.
func unpackZstd(src []byte) (whole []byte, ok bool) {
	return new(wholeZstd).unpack(src, make([]byte, 0, zstdBufferSize(src)))
}

func zstdBufferSize(src []byte) int {
	return min(max(maxZstdRatio*len(src), minZstdBuffer), maxZstdBuffer)
}

// wholeZstd is a reusable decoder for whole frames. The zero value is ready to use.
type wholeZstd struct{ decoder *zstd.Decoder }

// unpack decompresses src into the capacity of to, if that is sufficient.
func (w *wholeZstd) unpack(src, to []byte) (whole []byte, ok bool) {
	var err error
	if w.decoder == nil {
		if w.decoder, err = newZstdReader(nil, zstd.WithDecodeAllCapLimit(true)); err != nil {
			return nil, false
		}
	}
	whole, err = w.decoder.DecodeAll(src, to[:0])
	return whole, err == nil
}

// newZstdReader returns a decoder that runs on the caller's goroutine. That is the effect of a concurrency of one, so
// it has no goroutines to stop.
func newZstdReader(from io.Reader, more ...zstd.DOption) (*zstd.Decoder, error) {
	return zstd.NewReader(from, append(more, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
		zstd.WithDecoderMaxWindow(maxZstdWindow))...)
}
