//go:build !linux

package consume

import "io"

// watchPipe returns prompt.pipe for an output. Only Linux tells the writer of a pipe how much is unread.
func watchPipe(io.Writer) func() (unread int64, closed bool) { return noPipe }
