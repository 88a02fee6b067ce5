package produce

import (
	"io"
	"time"
)

const (
	// readSize is how much of the input is read at once. A read of input.Interruptible returns no more than that.
	readSize = 32 << 10
	// slowRead is how long a read may take before it counts as a pause, if the one before it got all that it asked for.
	slowRead = time.Millisecond
)

// pauseReader calls onPause when its input has run dry: before the read that follows a short one, and during a slow one.
type pauseReader struct {
	in      io.Reader
	onPause func()
	dry     bool
}

func (r *pauseReader) Read(p []byte) (int, error) {
	if r.dry {
		r.onPause()
	} else {
		defer time.AfterFunc(slowRead, r.onPause).Stop()
	}
	n, err := r.in.Read(p)
	r.dry = n < len(p)
	return n, err
}
