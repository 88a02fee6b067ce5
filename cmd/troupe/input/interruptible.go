package input

import (
	"context"
	"io"
)

// Interruptible returns a stream whose reads fail with ctx's error once that ends, which those of standard input can't. It reads ahead,
// so in is of no use to others afterwards.
func Interruptible(ctx context.Context, in io.Reader) io.ReadCloser {
	r, w := io.Pipe()
	stop := context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) })
	go func() {
		defer stop()
		_, err := io.Copy(w, in)
		w.CloseWithError(err)
	}()
	return r
}
