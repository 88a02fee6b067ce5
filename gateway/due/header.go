package due

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// A record of a staging topic has exactly one of these headers.
const (
	// AtHeader is the due time: milliseconds since 1970 in decimal, or RFC 3339.
	AtHeader = "troupe-deliver-at"
	// DelayHeader is the milliseconds, in decimal, from the append to the staging topic until the record is due.
	DelayHeader = "troupe-delay-ms"
)

// RetryHeader is added to a consumed message that is published again with its id and a due time. It has the place that the message was
// read from, which counts as part of its id. Otherwise each retry would be a duplicate of the first.
const RetryHeader = "troupe-retry-of"

// The topic configs, for clients. DefaultMax is the default of MaxConfig.
const (
	TargetConfig = msg.DelayTargetConfig
	SourceConfig = msg.DelaySourceConfig
	MaxConfig    = msg.DelayMaxConfig
	DefaultMax   = 7 * 24 * time.Hour
)

// Due times in milliseconds are from 1973 to the year 9999. A smaller number is most likely in seconds, and would be due at once.
const earliest, latest = 100_000_000_000, 253_402_300_799_999

// TimestampWarning is for a publisher that gives a delayed record a timestamp. That is no error, as a consumed record has one, and
// programs publish it again with a delay to retry it.
const TimestampWarning = "a delayed record gets the time of its delivery as its timestamp: to keep another time, put it into a header"

// ErrConditional is why a delayed record can't have a condition on its target.
var ErrConditional = errors.New("a delayed record can't have a condition, as its target is not checked at delivery: leave out one of them")

// IsHeader reports whether a header names a due time or a delay.
func IsHeader(key string) bool { return key == AtHeader || key == DelayHeader }

// Delayed reports whether a record has a header with a due time or a delay, valid or not.
func Delayed(headers []record.Header) bool {
	return slices.ContainsFunc(headers, func(h record.Header) bool { return IsHeader(h.Key) })
}

var (
	errNone    = errors.New("the record has no due time: add the header " + AtHeader + " or " + DelayHeader)
	errSeveral = errors.New("the record has more than one due time: give it either " + AtHeader + " or " + DelayHeader + ", once")
)

// Time returns when a record is due. appended is when the staging topic got it. Both are in milliseconds since 1970.
func Time(headers []record.Header, appended int64) (int64, error) {
	var found *record.Header
	for i := range headers {
		if h := &headers[i]; IsHeader(h.Key) && found != nil {
			return 0, errSeveral
		} else if IsHeader(h.Key) {
			found = h
		}
	}
	switch {
	case found == nil:
		return 0, errNone
	case found.Key == AtHeader:
		return parseTime(found.Value)
	}
	delay, err := strconv.ParseInt(string(found.Value), 10, 64)
	if err != nil || delay < 0 || delay > latest {
		return 0, fmt.Errorf("invalid header %s: got %.40q, want milliseconds as decimal text, from 0", DelayHeader, found.Value)
	}
	return appended + delay, nil
}

func parseTime(value []byte) (int64, error) {
	ms, err := strconv.ParseInt(string(value), 10, 64)
	if err != nil {
		var t time.Time
		t, err = time.Parse(time.RFC3339, string(value))
		ms = Millis(t)
	}
	if err != nil || ms < earliest || ms > latest {
		return 0, fmt.Errorf("invalid header %s: got %.40q, want milliseconds (not seconds) since 1970 as decimal text, or a time as "+
			"2006-01-02T15:04:05Z", AtHeader, value)
	}
	return ms, nil
}

// Millis returns a time in milliseconds since 1970. It rounds up, so that nothing is early.
func Millis(t time.Time) int64 { return t.Add(time.Millisecond - 1).UnixMilli() }

// Check returns when a record that is staged now is due, or an error if that is more than limit ahead. A time in the past is valid.
func Check(headers []record.Header, now time.Time, limit time.Duration) (int64, error) {
	ms := now.UnixMilli()
	at, err := Time(headers, ms)
	if err == nil && at-ms > limit.Milliseconds() {
		err = fmt.Errorf("the record is due in %d ms, and %s of the staging topic is %d: choose an earlier time, or raise that", at-ms,
			MaxConfig, limit.Milliseconds())
	}
	return at, err
}

// StagingOnly reports whether a header is left out of the copy that is delivered.
func StagingOnly(key string) bool { return IsHeader(key) || key == RetryHeader || msg.IsCondition(key) }

// Resembles reports whether a header looks as if it asked for a delay. Publishers reject those that they would ignore.
func Resembles(name, value string) bool {
	begins := func(prefix string) bool {
		return len(name) >= len(prefix) && strings.EqualFold(name[:len(prefix)], prefix)
	}
	return (begins("troupe-delay") || begins("troupe-deliver-")) && ResemblesTime(value)
}

// ResemblesTime reports whether a value may be meant as a time or a duration. Plain words, as in delay_reason=fog, are the
// application's own data. An empty value may come from a variable that was not set.
func ResemblesTime(value string) bool { return value == "" || strings.ContainsAny(value, "0123456789") }
