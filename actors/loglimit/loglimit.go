// Package loglimit bounds the log lines that a client, a stranger or a retry can cause for ever.
//
// A line is identified by its text, its remote host and its cause. The first one of an interval is logged, and its repeats are counted.
// When the interval ends, one line with the same text has their number in the field not_logged.
//
// Audit lines, and lines about stored data that is lost, corrupt or repaired, never go through a Limiter: each of them is evidence.
package loglimit

import (
	"net"
	"strings"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
)

const (
	// Interval is the time for which the repeats of a line are counted.
	Interval = time.Minute
	// An interval has at most maxCauses lines with one text about one host, and maxLines with one text. The rest is counted together.
	// Texts are constants, so this also bounds the memory.
	maxCauses = 10
	maxLines  = 50
	// maxCauseBytes is how much of a cause is compared and kept.
	maxCauseBytes = 300
)

// Limiter is a log for such lines. It is safe for concurrent use. What it does with its clock does not depend on the log level, so a
// simulation takes the same course with any.
type Limiter struct {
	log   zerolog.Logger
	clock clock.Clock

	mu    sync.Mutex
	began time.Time
	lines map[key]*line
	// texts and hosts count the logged lines by text, and by text and host.
	texts map[string]int
	hosts map[key]int
	// repeated are the lines with a count. While there are any, a timer runs.
	repeated []*line
}

type key struct{ text, remote, cause string }

type line struct {
	key
	level zerolog.Level
	count int
}

// New returns a Limiter that writes to log. A nil clock is the machine's.
func New(log zerolog.Logger, c clock.Clock) *Limiter {
	if c == nil {
		c = clock.System()
	}
	return &Limiter{log: log, clock: c}
}

// Host returns an address without its port, which differs with each connection.
func Host(address string) string {
	if host, _, err := net.SplitHostPort(address); err == nil {
		return host
	}
	return address
}

// Warn is Line for a warning.
func (l *Limiter) Warn(text, remote, cause string) *zerolog.Event {
	return l.Line(zerolog.WarnLevel, text, remote, cause)
}

// Line returns an event with this text, or nil if it is only counted. The caller adds fields, and calls Send.
func (l *Limiter) Line(level zerolog.Level, text, remote, cause string) *zerolog.Event {
	if !l.Allow(level, text, remote, cause) {
		return nil
	}
	return l.log.WithLevel(level).Str(zerolog.MessageFieldName, text)
}

// Allow reports whether the caller should log a line, and otherwise counts it. text must be a constant. remote and cause may be empty.
// Causes that differ only in numbers, such as ports, times and counters, are the same.
func (l *Limiter) Allow(level zerolog.Level, text, remote, cause string) bool {
	cause = cause[:min(len(cause), maxCauseBytes)]
	k, host := key{text, remote, strings.Map(dropDigit, cause)}, key{text: text, remote: remote}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.clock.Now()
	if l.lines == nil || len(l.repeated) == 0 && now.Sub(l.began).Abs() >= Interval {
		l.began, l.lines, l.texts, l.hosts = now, map[key]*line{}, map[string]int{}, map[key]int{}
	}
	switch {
	case l.lines[k] != nil:
	case l.hosts[host] < maxCauses && l.texts[text] < maxLines:
		l.hosts[host]++
		l.texts[text]++
		k.cause = strings.Clone(k.cause) // it may be a part of a request's frame
		l.lines[k] = &line{key: key{text, remote, strings.Clone(cause)}, level: level}
		return true
	case l.hosts[host] > 0:
		k.cause = others
	default:
		k.remote, k.cause = others, others
	}
	if l.lines[k] == nil {
		l.lines[k] = &line{key: k, level: level}
	}
	l.count(l.lines[k], now)
	return false
}

// others stands for the hosts and causes beyond the limits.
const others = "others"

func dropDigit(r rune) rune {
	if '0' <= r && r <= '9' {
		return -1
	}
	return r
}

// count counts a line that is not logged. The caller holds mu.
func (l *Limiter) count(repeat *line, now time.Time) {
	if len(l.repeated) == 0 {
		l.clock.AfterFunc(Interval-now.Sub(l.began).Abs(), l.endInterval)
	}
	repeat.count++
	if repeat.count == 1 {
		l.repeated = append(l.repeated, repeat)
	}
}

func (l *Limiter) endInterval() {
	l.mu.Lock()
	repeated := l.repeated
	l.lines, l.texts, l.hosts, l.repeated = nil, nil, nil, nil
	l.mu.Unlock()
	for _, r := range repeated {
		event := l.log.WithLevel(r.level)
		if r.remote != "" {
			event.Str("remote", r.remote)
		}
		if r.cause != "" {
			event.Str("reason", r.cause) // a field that the doctor's bundle redacts: a cause may quote what a client has sent
		}
		event.Int("not_logged", r.count).Msg(r.text)
	}
}
