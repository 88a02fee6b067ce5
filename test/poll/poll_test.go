package poll

import (
	"fmt"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

type failing struct {
	testing.TB
	message string
}

func (f *failing) Fatalf(format string, args ...any) {
	f.message = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func TestWaitFailsWithTheStateAfterItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, begun := &failing{TB: t}, time.Now()
		waitInVain := func() {
			Within(f, time.Second, func() error { return Want(false, "got %v", time.Since(begun).Truncate(time.Second)) })
		}
		var waiter sync.WaitGroup
		waiter.Go(waitInVain) // its failure ends only that goroutine
		Until(t, "two seconds have passed", func() bool { return time.Since(begun) > 2*time.Second })
		waiter.Wait()
		if want := "after 1s: got 1s"; f.message != want {
			t.Errorf("got %q, want %q", f.message, want)
		}
	})
}

func TestSlowCheckIsRepeatedHundredsOfTimesBeforeTheDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		checks := 0
		Within(t, 10*time.Second, func() error {
			time.Sleep(5 * time.Millisecond)
			checks++
			return Want(checks >= 300, "got %d checks, want 300", checks)
		})
	})
}
