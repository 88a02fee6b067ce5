package peerlink

import (
	"bufio"
	"sync"
	"testing"

	"github.com/troupe/troupe/actors"
)

func TestFramesOfARoundShareAWriteWhileStepsBlock(t *testing.T) {
	release := make(chan struct{})
	var steps sync.WaitGroup
	defer steps.Wait()
	defer close(release)
	for range 2 {
		steps.Add(1)
		actors.Goroutines().Schedule(func() { <-release; steps.Done() })
	}
	st, far := newTestStream(t)
	st.writer.joinsRounds = true
	const frames = 50
	for i := range frames {
		st.send(newFrame(Raft, [][]byte{{byte(i)}}))
	}
	if got := len(st.queue.frames); got != frames {
		t.Fatalf("got %d frames that wait for the end of the round, want %d", got, frames)
	}
	if _, err := st.writer.round(); err != nil || st.queue.queuedBytes() != 0 {
		t.Fatalf("after one write: got %d queued bytes and error %v, want none", st.queue.queuedBytes(), err)
	}
	steps.Go(func() { _ = st.writer.run(release) })
	r := bufio.NewReader(far)
	for want := range 2 * frames {
		if want >= frames {
			st.send(newFrame(Raft, [][]byte{{byte(want)}}))
		}
		if _, p, err := readFrame(r, 1<<20); err != nil || int(p[0]) != want {
			t.Fatalf("got frame %v and error %v, want frame %d", p, err, want)
		}
	}
}
