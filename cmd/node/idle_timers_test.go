package node

import (
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/test/poll"
)

// timerCensus counts the timers that have fired, by the name of their function. It leaves out those from clock.Period, whose delays are
// hardly ever whole milliseconds.
type timerCensus struct {
	clock.Clock
	mu        sync.Mutex
	unaligned map[string]int
}

func (c *timerCensus) AfterFunc(d time.Duration, f func()) clock.Timer {
	return c.Clock.AfterFunc(d, func() {
		if d%time.Millisecond == 0 {
			c.mu.Lock()
			c.unaligned[runtime.FuncForPC(reflect.ValueOf(f).Pointer()).Name()]++
			c.mu.Unlock()
		}
		f()
	})
}

// take returns the counts since its last call.
func (c *timerCensus) take() map[string]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	counts := c.unaligned
	c.unaligned = map[string]int{}
	return counts
}

func TestFrequentTimersOfAnIdleNodeFireTogether(t *testing.T) {
	t.Parallel()
	census := &timerCensus{Clock: clock.System(), unaligned: map[string]int{}}
	o := withPeers(options(t, t.TempDir()))
	o.Clock, o.NATS, o.Routes = census, "127.0.0.1:0", "127.0.0.1:0"
	o = withPeers(options(t, t.TempDir()), start(t, o).PeerAddr())
	o.ID, o.Routes = 2, "127.0.0.1:0"
	start(t, o)
	const span, most = 3 * time.Second, 4
	poll.NoError(t, func() error { // until the start is over
		census.take()
		time.Sleep(span)
		counts := census.take()
		if len(counts) == 0 {
			return errors.New("got no timer, want those that fire once a second or less")
		}
		for name, got := range counts {
			if got > most {
				return fmt.Errorf("got %d timers of %s in %v, want at most %d, or delays from clock.Period", got, name, span, most)
			}
		}
		return nil
	})
}
