package explain

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

const (
	// sampleInterval is how often a coordinator measures the lags. trendSpan is how far back a trend looks.
	sampleInterval = 10 * time.Second
	trendSpan      = time.Minute
	// uncommittedSpan is how much of its work a consumer that keeps up has not committed: automatic commits are 5 s apart.
	uncommittedSpan = 7 * time.Second
	// sameRate is by which part two rates can differ through the way they are measured.
	sameRate = 0.2
)

// trend is how the lag of a group has developed lately. Its zero value means that this is not known.
type trend struct {
	known bool
	// grows and shrinks are set if the change is more than the rise and fall between commits. slope is in records per second.
	grows, shrinks bool
	slope          float64
	// since is when the first of the compared lags was measured.
	since time.Time
	// stands means that the lag was the same during all of trendSpan, wasLevel that it was 0 within commitSpan.
	stands, wasLevel bool
}

// trendOf finds the trend in the history of a group that commits read records per second.
func trendOf(history []msg.GroupLag, read float64, now time.Time) (t trend) {
	if len(history) == 0 || now.UnixMilli()-history[len(history)-1].To > commitSpan.Milliseconds() {
		return t
	}
	t.wasLevel = slices.ContainsFunc(history, func(l msg.GroupLag) bool {
		return l.Lag == 0 && now.UnixMilli()-l.To <= commitSpan.Milliseconds()
	})
	var lags []int64
	latest := history[len(history)-1]
	from := latest.To
	for at, i := latest.To, len(history)-1; at >= max(history[0].From, latest.To-trendSpan.Milliseconds()); {
		for history[i].From > at {
			i--
		}
		lags, from = append(lags, history[i].Lag), min(at, history[i].To)
		at -= sampleInterval.Milliseconds()
	}
	if len(lags) < 3 {
		return t
	}
	slices.Reverse(lags)
	n := len(lags)
	first, middle, last, earlier, later := lags[0], lags[n/2], lags[n-1], lags[:n/2], lags[(n+1)/2:]
	t.known, t.slope = true, float64(last-first)/(float64(latest.To-from)/1000)
	t.since = time.UnixMilli(from)
	t.stands = latest.To-latest.From >= trendSpan.Milliseconds()
	// A consumer that is only a little too slow never leaves the range of its commits within a minute, but it gets far behind.
	far := float64(first) > max(read, 0)*trendSpan.Seconds()
	t.grows = last > middle && (slices.Min(later) > slices.Max(earlier) && last >= later[0] || far && first > 0 && middle > first)
	t.shrinks = last < middle && slices.Max(later) < slices.Min(earlier)
	return t
}

// flow is the lag of a partition or a group, and the records per second that it commits and that arrive. Unknown rates are -1.
type flow struct {
	lag            int64
	read, arriving float64
	// sampled means that arriving covers only rateSpan.
	sampled bool
}

// uncommitted reports whether the lag is no more than what a consumer reads between two commits.
func (f flow) uncommitted() bool {
	return f.read > 0 && float64(f.lag) <= math.Ceil(f.read*uncommittedSpan.Seconds())
}

// judge compares the rates. The sentence lacks its subject.
func (f flow) judge(t trend) (reason, why string) {
	switch {
	case f.uncommitted():
		return lagKeepingUp, fmt.Sprintf("keeps up: it reads %s records/s, and the lag is what it reads between two commits", rate(f.read))
	case t.grows && f.read < 0:
		return lagTooSlow, "falls behind, at a rate of reading that is not known yet"
	case t.grows, !t.known && f.read > 0 && f.arriving > f.read*(1+sameRate):
		return lagTooSlow, "falls behind: it " + f.rates()
	case f.read < 0 || f.arriving < 0:
		return lagUnclear, "has not committed often enough to tell how fast it reads"
	case f.read == 0:
		return lagUnclear, "has not advanced its committed offsets lately"
	case f.arriving < f.read && (t.shrinks || f.arriving < f.read*(1-sameRate)):
		left := float64(f.lag) / (f.read - f.arriving)
		return lagCatchingUp, fmt.Sprintf("catches up: it %s; that takes another %s", f.rates(), span(int64(min(left*1000, 1e12))))
	case f.arriving <= f.read*(1+sameRate):
		return lagKeepingUp, "reads about as fast as records arrive, and stays behind: it " + f.rates()
	}
	return lagUnclear, fmt.Sprintf("reads %s records/s; records arrive in bursts, and the lag has no clear trend", rate(f.read))
}

func (f flow) rates() string {
	if f.arriving < 0 {
		return fmt.Sprintf("reads %s records/s", rate(f.read))
	}
	text := fmt.Sprintf("reads %s records/s, %s/s arrive", rate(f.read), rate(f.arriving))
	if f.sampled {
		text += fmt.Sprintf(" (in a sample of %s)", rateSpan)
	}
	return text
}

// rate formats records per second, with two significant digits below 10.
func rate(perSecond float64) string {
	if perSecond >= 10 {
		return strconv.FormatFloat(perSecond, 'f', 0, 64)
	}
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(perSecond, 'g', 2, 64), 64) // it parses what was formatted
	return strconv.FormatFloat(rounded, 'f', -1, 64)
}
