package clock

import (
	"time"
	"unsafe"
)

// Shift returns t with a time of day that is later by some seconds, and the same monotonic reading. time.Time.Add would move both,
// and with them all leases and timeouts. So Shift writes the field in which time.Time keeps the time of day. A test checks its layout:
//
//	wall  1 bit: has a monotonic reading   33 bits: seconds since 1885   30 bits: nanoseconds
func Shift(t time.Time, seconds int64) time.Time {
	shifted := t.Add(time.Duration(seconds) * time.Second)
	wall := *(*uint64)(unsafe.Pointer(&shifted))
	if wall>>63 == 0 {
		return shifted
	}
	*(*uint64)(unsafe.Pointer(&t)) = wall
	return t
}
