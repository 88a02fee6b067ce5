package actors

import "runtime"

// A round is one turn of each step that is ready to run. What these steps send to another node can share one write, and one wake-up
// of its reader. What they append can share one write of the commit log. Go's scheduler ends the round, so a step that blocks delays
// nothing.

// Busy reports whether several steps run or wait on the Goroutines dispatcher. If not, nothing could join a message, and its sender
// should write it at once.
func Busy() bool { return sharedGoroutines.running.Load() > 1 }

// AwaitRound lets the steps that are ready run first, if there are several. It doesn't wait for those that are queued behind them.
func AwaitRound() {
	if Busy() {
		runtime.Gosched()
	}
}
