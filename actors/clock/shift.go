package clock

import (
	"fmt"
	"reflect"
	"runtime"
	"time"
	"unsafe"
)

// Shift returns t with a time of day that is later by some seconds, and the same monotonic reading. time.Time.Add would move both,
// and with them all leases and timeouts. So Shift writes the field in which time.Time keeps the time of day:
//
//	wall  1 bit: has a monotonic reading   33 bits: seconds since 1885   30 bits: nanoseconds
//
// If the result is outside of these years, Shift returns t. It relies on CheckShift.
func Shift(t time.Time, seconds int64) time.Time {
	want := t.Add(time.Duration(seconds) * time.Second)
	if t == t.Round(0) { // it has no monotonic reading
		return want
	}
	shifted := t
	*(*uint64)(unsafe.Pointer(&shifted)) = *(*uint64)(unsafe.Pointer(&want))
	if shifted.UnixNano() != want.UnixNano() || shifted.Sub(t) != 0 {
		return t
	}
	return shifted
}

// CheckShift returns an error if this version of Go has another layout than Shift needs.
func CheckShift() error {
	now := time.Now()
	if reflect.TypeFor[time.Time]().Field(0).Type.Kind() != reflect.Uint64 || Shift(now, 1).Unix() != now.Unix()+1 {
		return fmt.Errorf("time.Time of %s has other private fields than Troupe needs: build with the version of Go in Troupe's go.mod",
			runtime.Version())
	}
	return nil
}
