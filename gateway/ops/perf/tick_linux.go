package perf

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// newTicker uses a timer of the kernel. Go's own are up to a millisecond late in an idle process, which is more than a broker takes.
func newTicker(step time.Duration) (wait func() error, stop func(), err error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, nil, fmt.Errorf("creating a timer: %w", err)
	}
	every := unix.NsecToTimespec(int64(step))
	if err := unix.TimerfdSettime(fd, 0, &unix.ItimerSpec{Interval: every, Value: every}, nil); err != nil {
		unix.Close(fd)
		return nil, nil, fmt.Errorf("setting a timer: %w", err)
	}
	timer, ticks := os.NewFile(uintptr(fd), "timer"), make([]byte, 8)
	wait = func() error {
		_, err := timer.Read(ticks)
		return err
	}
	return wait, func() { timer.Close() }, nil
}
