package perf

import (
	"context"
	"math"
	"time"

	"github.com/troupe/troupe/actors/clock"
)

// minStep is the shortest interval between wake-ups. At higher rates, several calls are due at the same time.
const minStep = 200 * time.Microsecond

// Pace calls do rate times per second for span, and at least once. due is when the call should have happened. Late calls follow each
// other at once, and none is left out.
func Pace(ctx context.Context, rate int, span time.Duration, do func(due time.Time) error) error {
	step := max(time.Second/time.Duration(rate), minStep)
	perStep := max(1, float64(rate)*minStep.Seconds())
	total, due := Calls(rate, span), time.Now()
	wait, stop, err := newTicker(step)
	if err != nil {
		return err
	}
	defer stop()
	for steps, calls := 1.0, int64(0); calls < total; steps++ {
		for due = due.Add(step); time.Now().Before(due); {
			if err := wait(); err != nil {
				return err
			}
		}
		for ; calls < min(total, int64(steps*perStep)); calls++ {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if err := do(due); err != nil {
				return err
			}
		}
	}
	return nil
}

// Calls returns how many calls Pace makes.
func Calls(rate int, span time.Duration) int64 {
	return max(1, int64(math.Round(float64(rate)*span.Seconds())))
}

func sleep(ctx context.Context, d time.Duration) error {
	clock.Sleep(ctx, clock.System(), d)
	return context.Cause(ctx)
}

// repeat calls do at intervals, until stop is called. stop waits for a call that is running.
func repeat(interval time.Duration, do func()) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		for sleep(ctx, interval) == nil {
			do()
		}
	}()
	return func() {
		cancel()
		<-stopped
	}
}

// stall notices work that is waiting and makes no progress.
type stall struct {
	done  int64
	since time.Time
}

// exceeds reports whether done has stayed the same, and below wanted, in all calls for longer than limit.
func (s *stall) exceeds(limit time.Duration, done, wanted int64) bool {
	switch {
	case done >= wanted:
		*s = stall{}
	case done != s.done || s.since.IsZero():
		*s = stall{done, time.Now()}
	default:
		return time.Since(s.since) > limit
	}
	return false
}
