//troupe:norace

package due

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/wal/record"
)

func headers(pairs ...string) (all []record.Header) {
	for i := 0; i < len(pairs); i += 2 {
		all = append(all, record.Header{Key: pairs[i], Value: []byte(pairs[i+1])})
	}
	return all
}

func TestDueTimesAreParsedOrRejectedWithTheirCause(t *testing.T) {
	const now = 1_800_000_000_000
	for _, c := range []struct {
		headers []record.Header
		want    int64
		cause   string
	}{
		{headers(AtHeader, "1800000000005", "other", "x"), now + 5, ""},
		{headers(AtHeader, "1700000000000"), 1_700_000_000_000, ""},
		{headers(AtHeader, "2027-01-15T09:00:00.0001+01:00"), now + 1, ""},
		{headers(DelayHeader, "0"), now, ""},
		{headers(DelayHeader, "60000"), now + 60_000, ""},
		{headers(DelayHeader, "60001"), 0, "due in 60001 ms, and troupe.delay.max.ms"},
		{headers(DelayHeader, "-1"), 0, `invalid header troupe-delay-ms: got "-1"`},
		{headers(DelayHeader, "9223372036854775807"), 0, "invalid header"},
		{headers(DelayHeader, "5s"), 0, "want milliseconds"},
		{headers(AtHeader, "1800000000"), 0, "not seconds"},
		{headers(AtHeader, ""), 0, "invalid header troupe-deliver-at"},
		{headers(AtHeader, "1800000000005", DelayHeader, "5"), 0, "more than one"},
		{headers(DelayHeader, "5", DelayHeader, "5"), 0, "more than one"},
		{headers("Troupe-Delay-Ms", "5"), 0, "no due time"},
	} {
		got, err := Check(c.headers, time.UnixMilli(now), time.Minute)
		if c.cause == "" && (err != nil || got != c.want) || c.cause != "" && (err == nil || !strings.Contains(err.Error(), c.cause)) {
			t.Errorf("%s: got %d, %v, want %d or an error with %q", c.headers, got, err, c.want, c.cause)
		}
	}
}

// Later releases must read what is stored.
func TestCursorKeepsItsFormat(t *testing.T) {
	want, stored := Cursor{Start: 3, End: 9, Last: Position{Due: 1_800_000_000_000, Offset: 7}}, "delay/1 end=9 due=1800000000000 offset=7"
	if got, err := ParseCursor(3, stored); !got.Equal(want) || err != nil || want.Metadata() != stored {
		t.Errorf("got %+v, %v and %q, want %+v and %q", got, err, want.Metadata(), want, stored)
	}
	for _, foreign := range []string{"", "delay/2 end=9 due=1 offset=7", stored + " more"} {
		if got, err := ParseCursor(3, foreign); err == nil {
			t.Errorf("%q: got %+v, want an error", foreign, got)
		}
	}
}

func TestDueTimesAndConditionsInAnySpellingStayInTheStagingTopic(t *testing.T) {
	for key, want := range map[string]bool{AtHeader: true, "Troupe-If-Key-Absent": true, "troupe-if-key-offset": true,
		"troupe-own": false} {
		if got := StagingOnly(key); got != want {
			t.Errorf("%s: got %v, want %v", key, got, want)
		}
	}
}

// The bytes are those of release 9afeb794. Never change them: see docs/CONTRIBUTING.md.
func TestHoldsKeepTheirFormatAndFitIntoTheMetadata(t *testing.T) {
	want := Cursor{End: 9, Holds: []Hold{{KeyOf([]byte("a"), 1), 1, 2, 3, Position{4, 5}}}}
	if got, err := ParseCursor(0, "delay/2 end=9 due=0 offset=0;ypeBEsobvcoCBAYICg"); !got.Equal(want) {
		t.Errorf("got %+v (%v), want %+v", got, err, want)
	}
	const n = 1<<48 - 1
	full := Cursor{n, n, Position{n, n}, slices.Repeat([]Hold{{Key{}, n, n, n, Position{n, n}}}, HoldsWithin(4096))}
	if got := len(full.Metadata()); got > 4096 {
		t.Errorf("got %d bytes, want at most 4096", got)
	}
}
