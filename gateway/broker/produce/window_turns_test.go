package produce

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// slowView is a log whose reads last until done is closed.
type slowView struct {
	msg.View
	reads atomic.Int64
	done  chan struct{}
}

func (*slowView) State() *msg.State { return &msg.State{HighWatermark: 1} }

func (v *slowView) Read(msg.ReadRequest) (msg.ReadResult, error) {
	v.reads.Add(1)
	<-v.done
	return msg.ReadResult{GapEnd: 1, Release: func() {}}, nil
}

func TestWindowsOfManyPartitionsAreReadInTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions = 3 * maxWindowReads
		all, v := New(Options{}), &slowView{done: make(chan struct{})}
		for range partitions {
			go func() {
				if _, err := readWindow(v, &msg.TopicConfig{MessageIDCount: 1}, time.Now(), all.newMemory(nil)); err != nil {
					t.Error(err)
				}
			}()
		}
		synctest.Wait()
		atOnce := v.reads.Load()
		close(v.done)
		synctest.Wait()
		if atOnce != maxWindowReads || v.reads.Load() != partitions {
			t.Errorf("got %d reads at once and %d in all, want %d and %d", atOnce, v.reads.Load(), maxWindowReads, partitions)
		}
	})
}
