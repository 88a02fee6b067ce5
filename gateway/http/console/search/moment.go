package search

import (
	"bytes"
	"strings"
	"time"
)

// moment is a text that is compared as a time. Only those of the same unit have an order. The zero value is any other text.
type moment struct {
	unit timeUnit
	time.Time
	hasOffset bool
}

// in returns the instant that the moment stands for if it was written in a zone.
func (m moment) in(zone *time.Location) time.Time {
	if m.hasOffset {
		return m.Time
	}
	return time.Date(m.Year(), m.Month(), m.Day(), m.Hour(), m.Minute(), m.Second(), m.Nanosecond(), zone)
}

type timeUnit int

const (
	noTime timeUnit = iota
	instant
	timeOfDay
	duration
)

// The layouts of ISO 8601. Go reads a fraction after the seconds of each.
var (
	instantLayouts = []string{time.RFC3339, "2006-01-02T15:04:05", "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05Z07",
		"2006-01-02T15:04Z07:00", "2006-01-02T15:04", "2006-01-02T15:04Z0700", "2006-01-02T15:04Z07"}
	dateLayouts = []string{time.DateOnly}
	timeLayouts = []string{time.TimeOnly, "15:04"}
)

// longestMoment is the length of a timestamp with an offset, and with more digits than anything stores.
const longestMoment = 50

// parseMoment parses a timestamp, which is in UTC unless it has an offset, a date as its midnight, a time of day, or a duration in
// seconds as Protobuf has it.
func parseMoment(s string) moment {
	switch {
	case len(s) > longestMoment:
	case beginsAsDate(s) && len(s) == len(time.DateOnly):
		return parseLayouts(instant, dateLayouts, s)
	case beginsAsDate(s):
		return parseLayouts(instant, instantLayouts, strings.ToUpper(strings.Replace(s, " ", "T", 1)))
	case beginsAsTime(s):
		return parseLayouts(timeOfDay, timeLayouts, s)
	case strings.TrimLeft(s, "-0123456789.") == "s":
		if d, err := time.ParseDuration(s); err == nil {
			return moment{unit: duration, Time: time.Time{}.Add(d)}
		}
	}
	return moment{}
}

func parseLayouts(unit timeUnit, layouts []string, s string) moment {
	for _, layout := range layouts {
		if t, err := time.ParseInLocation(layout, s, time.UTC); err == nil {
			return moment{unit, t, strings.Contains(layout, "Z")}
		}
	}
	return moment{}
}

func beginsAsDate[T string | []byte](s T) bool {
	return len(s) >= len(time.DateOnly) && isDigit(s[0]) && s[4] == '-' && s[7] == '-'
}

func beginsAsTime[T string | []byte](s T) bool {
	return len(s) >= len("15:04") && isDigit(s[0]) && s[2] == ':'
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// mayHaveMoment reports whether JSON may have a date or a time in it. It spares decoding the other records a second time.
func mayHaveMoment(json []byte) bool {
	for more := true; more; {
		_, json, more = bytes.Cut(json, []byte{'"'})
		if beginsAsDate(json) || beginsAsTime(json) {
			return true
		}
	}
	return false
}
