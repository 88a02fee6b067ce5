package logqueue

import (
	"fmt"
	"io"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// Stderr creates the queue for the standard error of the process.
//
// Go's runtime writes the trace of a panic to descriptor 2 itself, and would never exit if that blocked. So the queue has a duplicate of
// the descriptor, and while a write hangs, descriptor 2 leads to /dev/null.
func Stderr() *Queue {
	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	if err != nil {
		return New(os.Stderr)
	}
	duplicate, err := unix.FcntlInt(uintptr(unix.Stderr), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		null.Close()
		return New(os.Stderr)
	}
	q := New(os.NewFile(uintptr(duplicate), os.Stderr.Name()))
	q.onHang = func(hung bool) {
		to := duplicate
		if hung {
			to = int(null.Fd())
		}
		_ = unix.Dup2(to, unix.Stderr) // both are open
	}
	return q
}

func isRegularFile(out io.Writer) bool {
	f, isFile := out.(*os.File)
	if !isFile {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode().IsRegular()
}

// nonblockingWrite returns Queue.tryWrite for out. That ignores errors, which the blocking write then gets again.
func nonblockingWrite(out io.Writer) func([]byte) int {
	never := func([]byte) int { return 0 }
	f, isFile := out.(*os.File)
	if !isFile {
		return never
	}
	info, err := f.Stat()
	if err != nil {
		return never
	}
	fd := int(f.Fd())
	switch {
	case info.Mode()&os.ModeSocket != 0 && runtime.GOOS == "linux": // others may ignore the flag
		return func(text []byte) int {
			n, _ := unix.SendmsgN(fd, text, nil, nil, unix.MSG_DONTWAIT)
			return n
		}
	case info.Mode()&(os.ModeNamedPipe|os.ModeCharDevice) != 0:
		// It is opened again, because O_NONBLOCK on an inherited descriptor would also apply to the processes that share it.
		own, err := unix.Open(fmt.Sprint("/proc/self/fd/", fd), unix.O_WRONLY|unix.O_NONBLOCK|unix.O_NOCTTY|unix.O_CLOEXEC, 0)
		if err != nil {
			return never
		}
		return func(text []byte) int {
			n, _ := unix.Write(own, text)
			return max(n, 0)
		}
	}
	return never
}
