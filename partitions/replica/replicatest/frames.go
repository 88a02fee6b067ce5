package replicatest

import "github.com/troupe/troupe/wal"

// PoisonedFrames is a replica.Frames that overwrites the memory that is released, so that a test fails if it is still read.
type PoisonedFrames struct{}

// Take returns a new frame.
func (PoisonedFrames) Take(size int) wal.Frame { return wal.NewFrame(size) }

// Give overwrites a frame.
func (PoisonedFrames) Give(f wal.Frame) {
	for i := range f {
		f[i] = 0xa5
	}
}
