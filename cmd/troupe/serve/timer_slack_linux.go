package serve

import (
	"os"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// While a system call blocks, as each sync does, a thread of Go's runtime looks every 20 µs whether it has ended. Linux may delay such
// short sleeps by the timer slack, 50 µs by default. With timerSlack, three nodes on one machine use a tenth less of the processor for
// 500 single records per second, with nearly a tenth less latency. Throughput is the same.
const (
	defaultTimerSlack = 50_000 // in nanoseconds
	timerSlack        = 400_000
)

// startedAgain is set in the environment of the program that RaiseTimerSlack starts. Where a slack doesn't outlast exec, as a sandbox may
// have it, the program would otherwise start again for ever.
const startedAgain = "_TROUPE_STARTED_AGAIN"

// RaiseTimerSlack starts the program again with a higher timer slack. A thread inherits it when it is created, and that thread exists
// before any code of ours. If the environment has set another slack, as with systemd's TimerSlackNSec, that one counts.
func RaiseTimerSlack() {
	if _, again := os.LookupEnv(startedAgain); again {
		os.Unsetenv(startedAgain)
		return
	}
	// The slack belongs to the thread that calls exec.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	slack, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	if err != nil || slack != defaultTimerSlack {
		return
	}
	program, err := os.Executable()
	if err != nil || unix.Prctl(unix.PR_SET_TIMERSLACK, timerSlack, 0, 0, 0) != nil {
		return
	}
	// This returns only if it is not possible. The node works without it, too.
	_ = syscall.Exec(program, os.Args, append(os.Environ(), startedAgain+"=1"))
}
