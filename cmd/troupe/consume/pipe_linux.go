package consume

import (
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// watchPipe returns prompt.pipe for an output.
func watchPipe(out io.Writer) func() (unread int64, closed bool) {
	f, isFile := out.(*os.File)
	if !isFile {
		return noPipe
	}
	info, err := f.Stat()
	if err != nil || info.Mode()&fs.ModeNamedPipe == 0 {
		return noPipe
	}
	raw, _ := f.SyscallConn() // it fails only for nil
	return func() (unread int64, closed bool) {
		// These calls fail only for a file that is closed, which the next write reports. The reader is checked first, so that the count is
		// final if it has gone.
		_ = raw.Control(func(fd uintptr) {
			polled := []unix.PollFd{{Fd: int32(fd)}}
			_, _ = unix.Poll(polled, 0)
			n, _ := unix.IoctlGetUint32(int(fd), unix.TIOCINQ)
			unread, closed = int64(n), polled[0].Revents&unix.POLLERR != 0
		})
		return unread, closed
	}
}
