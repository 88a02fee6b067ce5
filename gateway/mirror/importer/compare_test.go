package importer

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/wal/record"
)

// fakeLog has a word for each offset: "key=value", "key" for a tombstone, "." for a removed record, and "x" before the log start.
// A fetch returns one batch.
type fakeLog struct {
	words   []string
	fetches int
	before  func() // is called before each fetch
}

func logOf(text string) *fakeLog { return &fakeLog{words: strings.Fields(text)} }

func (l *fakeLog) bounds(context.Context) (start, end int64, err error) {
	for int(start) < len(l.words) && l.words[start] == "x" {
		start++
	}
	return start, int64(len(l.words)), nil
}

func (l *fakeLog) fetch(ctx context.Context, offset int64) (*kmsg.FetchResponseTopicPartition, error) {
	if l.fetches++; l.before != nil {
		l.before()
	}
	start, end, _ := l.bounds(ctx)
	if offset < start || offset > end {
		return nil, kerr.OffsetOutOfRange
	}
	r := &kmsg.FetchResponseTopicPartition{LogStartOffset: start, LastStableOffset: end, HighWatermark: end}
	for offset < end-1 && l.words[offset] == "." {
		offset++
	}
	if offset == end {
		return r, nil
	}
	b := record.Gap(1)
	if key, value, hasValue := strings.Cut(l.words[offset], "="); key != "." {
		one := record.Record{Key: []byte(key)}
		if hasValue {
			one.Value = []byte(value)
		}
		b = record.Build([]record.Record{one}, time.UnixMilli(5))
	}
	b.Stamp(offset, 0)
	r.RecordBatches = b
	return r, nil
}

var (
	deleted   = policy{deletes: true}
	compacted = policy{compacts: true}
	both      = policy{compacts: true, deletes: true}
)

type comparisonCase struct {
	name, source, here string
	policy             policy
	want               string // a part of the mismatch, or ""
}

func (c comparisonCase) run(t *testing.T, check func(*comparison, context.Context, int64) error) {
	t.Helper()
	here := logOf(c.here)
	err := check(&comparison{source: logOf(c.source), here: here, policy: c.policy}, t.Context(), int64(len(here.words)))
	if c.want == "" && err != nil || c.want != "" && (!isMismatch(err) || !strings.Contains(err.Error(), c.want)) {
		t.Errorf("%s: got %v, want the mismatch %q", c.name, err, c.want)
	}
}

func TestSourceMustContinueTheCopy(t *testing.T) {
	gaps := strings.Repeat(" .", 300)
	for _, c := range []comparisonCase{
		{"empty copy", "a=1", "", deleted, ""},
		{"grown", "a=1 b=1 c=1", "a=1 b=1", deleted, ""},
		{"trimmed", "x b=1 c=1", "a=1 b=1", deleted, ""},
		{"trimmed past the copy", "x x x d=1", "a=1 b=1", deleted, ""},
		{"a new leader has more", "a=1 b=1", "x b=1", deleted, ""},
		{"aborted records at the end", "a=1" + gaps + " b=1", "a=1" + gaps, deleted, ""},
		{"shorter", "a=1", "a=1 b=1", deleted, "the source ends at offset 1, and the copy at 2"},
		{"grown again", "a=1 b=2 c=1", "a=1 b=1", deleted, "different records at offset 1"},
		{"only the last record is equal", "a=2 b=1", "a=1 b=1", deleted, "different records at offset 0"},
		{"empty instead of null", "a=", "a", deleted, "different records at offset 0"},
		{"differs before aborted records", "a=2" + gaps, "a=1" + gaps, deleted, "different records at offset 0"},
		{"a record instead of an aborted one", "a=1 b=1", "a=1 .", deleted, "the source has a record at offset 1"},
		{"aborted instead of committed", "a=1 . c=1", "a=1 b=1", deleted, "the copy has a record at offset 1"},
		{"created again after all had expired", "a=1 b=1 c=1", "x x", deleted, "the source has a record at offset 1"},
		{"last record replaced", "a=1 . b=2", "a=1 b=1", compacted, ""},
		{"created again and compacted", ". . c=1", "a=1 b=1", compacted, "a value at offset 0"},
	} {
		c.run(t, (*comparison).checkEnd)
	}
}

func TestKeysThatOnlyOneLogHasAreFound(t *testing.T) {
	for _, c := range []comparisonCase{
		{"the source has compacted", ". b=1 a=2", "a=1 b=1 a=2", compacted, ""},
		{"the copy has compacted", "a=1 b=1 a", ". b=1 .", compacted, ""},
		{"the tombstone was copied", ". b=1 .", "a=1 b=1 a", compacted, ""},
		{"the tombstone is still to come", ". b=1 a", "a=1 b=1", compacted, ""},
		{"written again after a missed tombstone", ". b=1 . a=2", "a=1 b=1 .", compacted, ""},
		{"retention has deleted it", "x b=1", "a=1 b=1", both, ""},
		{"missed tombstone", ". b=1 . c=1", "a=1 b=1 . c=1", compacted, "a value at offset 0"},
		{"missed tombstone, with retention", ". b=1 . c=1", "a=1 b=1 . c=1", both, "delete.retention.ms"},
		{"tombstone that will be missed", ". b=1 . c=1", "a=1 b=1", compacted, "a value at offset 0"},
		{"deleted, and the copy can't be trimmed", "x b=1", "a=1 b=1", compacted, "a value at offset 0"},
		{"the copy lacks a key", "a=1 b=1", ". b=1", compacted, "the source has a record at offset 0"},
	} {
		c.run(t, (*comparison).checkKeys)
	}
}

func TestKeysAreComparedOnlyAfterAHole(t *testing.T) {
	for _, c := range []struct {
		since    checkpoint
		whole    int64
		compares bool
	}{{checkpoint{}, 4, true}, {checkpoint{end: 2}, 4, true}, {checkpoint{end: 3}, 4, false}, {checkpoint{end: 1}, 2, false}} {
		here := logOf("a=1 b=1 . a=3")
		err := (&comparison{source: logOf(". b=1 . a=3"), here: here, policy: compacted}).checkSince(t.Context(), c.since, 0, c.whole, 4)
		if got := here.fetches > 0; got != c.compares || err != nil {
			t.Errorf("from %d to %d: compared %v, %v, want %v", c.since.end, c.whole, got, err, c.compares)
		}
	}
}

// compact removes the replaced records before an offset, and their tombstones with them.
func (l *fakeLog) compact(before int) {
	seen := map[string]bool{}
	for at, word := range slices.Backward(l.words[:before]) {
		key, _, hasValue := strings.Cut(word, "=")
		if seen[key] || !hasValue {
			l.words[at] = "."
		}
		seen[key] = true
	}
}

// TestCompactionDuringAComparisonIsNoMismatch writes and compacts both logs between any two fetches. The copy misses nothing.
func TestCompactionDuringAComparisonIsNoMismatch(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		source, here := logOf(""), logOf("")
		var fetched []string // by the lane, and not written yet
		write := func() {
			word := fmt.Sprint("k", random.IntN(6))
			if random.IntN(3) > 0 {
				word += fmt.Sprint("=", len(source.words))
			}
			source.words, fetched = append(source.words, word), append(fetched, word)
		}
		flush := func(context.Context, int64) error {
			here.words, fetched = append(here.words, fetched...), nil
			return nil
		}
		for range 20 {
			write()
		}
		flush(t.Context(), 0)
		source.compact(random.IntN(20))
		source.before = func() {
			if random.IntN(3) == 0 {
				write()
			}
			if l := []*fakeLog{source, here}[random.IntN(2)]; random.IntN(6) == 0 {
				l.compact(random.IntN(len(l.words) + 1))
			}
		}
		here.before = source.before
		if err := (&comparison{source: source, here: here, policy: compacted, await: flush}).checkKeys(t.Context(), 20); err != nil {
			t.Fatalf("seed %d: got %v, want no error\nsource %v\ncopy   %v", seed, err, source.words, here.words)
		}
	}
}

func TestGapIsFoundOnlyWhereTheSourceHasRecords(t *testing.T) {
	for _, c := range []struct {
		name, source, here string
		policy             policy
		want               int64
	}{
		{"whole", "a=1 b=1 c=1", "a=1 b=1", deleted, 0},
		{"markers", "a=1 . b=1 . .", "a=1 . b=1 . .", deleted, 0},
		{"first records", "a=1 b=1 c=1", ". . c=1", deleted, 2},
		{"between markers", "a=1 . b=1 . c=1 . d=1", "a=1 . . . c=1 . d=1", deleted, 4},
		{"two gaps", "a=1 b=1 c=1 d=1 e=1", ". b=1 . d=1 e=1", deleted, 3},
		{"last records", "a=1 b=1 c=1", "a=1 .", deleted, 2},
		{"deleted in the source", "x x c=1", "a=1 . c=1", deleted, 0},
		{"deleted here", "a=1 b=1 c=1", "x x c=1", deleted, 0},
		{"a replaced value", "a=1 b=1 a=2", ". b=1 a=2", compacted, 0},
		{"a key", "a=1 b=1 c=1", ". b=1 c=1", compacted, 3},
		{"a tombstone", "a=1 a c=1", "a=1 . c=1", compacted, 3},
		{"a tombstone that was compacted here", "a=1 a c=1", ". . c=1", compacted, 0},
		{"a tombstone before a new value", "a=1 a a=2", "a=1 . a=2", compacted, 0},
	} {
		got, err := (&comparison{source: logOf(c.source), here: logOf(c.here), policy: c.policy}).findGap(t.Context())
		if got != c.want || err != nil {
			t.Errorf("%s: got a gap before offset %d and the error %v, want %d", c.name, got, err, c.want)
		}
	}
}
