package cli

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/wording"
)

// SomeOf lists the first few names, and the number of the others.
func SomeOf(names []string) string { return wording.SomeOf(names, 5) }

// OrDash returns a dash in place of an empty cell.
func OrDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

// BytesOrDash is Sized, or a dash for a size that is not known.
func BytesOrDash(n int64) string {
	if n < 0 {
		return "-"
	}
	return Sized(n)
}

// Sized formats a number of bytes with a unit.
func Sized(n int64) string {
	const units = "KMGTPE"
	if n < 1024 {
		return fmt.Sprintf("%d B", n)
	}
	f, unit := float64(n)/1024, 0
	for f >= 1024 && unit < len(units)-1 {
		f, unit = f/1024, unit+1
	}
	return fmt.Sprintf("%.1f %ciB", f, units[unit])
}

// Portion formats done as a percentage of all, if all is known.
func Portion(done, all int64) string {
	if all <= 0 {
		return Sized(done)
	}
	return fmt.Sprintf("%d%% of %s", 100*done/all, Sized(all))
}

// RFC3339 formats a time for programs: in UTC, with milliseconds.
func RFC3339(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z07:00") }

// Known formats a number, or a dash for -1, which means that it is not known.
func Known(n int64) string {
	if n < 0 {
		return "-"
	}
	return fmt.Sprint(n)
}

// Joined formats a list of node ids.
func Joined(ids []int32) string {
	texts := make([]string, len(ids))
	for i, id := range ids {
		texts[i] = strconv.Itoa(int(id))
	}
	return strings.Join(texts, ",")
}

// OfParts reports whether only some partitions or nodes failed to respond, so that the result is incomplete.
func OfParts(err error) bool {
	var parts *kadm.ShardErrors
	return errors.As(err, &parts)
}
