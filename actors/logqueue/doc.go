// Package logqueue stands between a serving process and its output, so that no actor and no holder of a lock ever waits for the log.
//
// A line that the kernel takes without blocking is written at once, by its caller (file.go). That is the usual case with a pipe, a socket
// or a terminal, and matters because Go runs no code after an unrecovered panic. Any other line is queued for a goroutine. So are all
// lines for a regular file, which has no write that can't block. If nothing else is queued, their caller yields to that goroutine for at
// most 2 ms, in place of a system call of its own. A file that stalls therefore costs one caller 2 ms, once.
//
// The queue is bounded, and audit lines have room of their own. A line is lost if it finds no room, or if its write fails. Losses are
// counted, and a notice of them is tried until the log takes it. That also finds out when the log of a quiet node works again.
//
// Only a response (After) and the start or end of the process (Flush) wait for lines, and only for a bounded time.
//
// # Panics
//
// A node that panics loses the lines that still wait. During a stall, it exits without a stack trace, or hangs and fails its liveness
// probe.
package logqueue
