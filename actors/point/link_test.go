package point

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// surveyLetters surveys a log with a batch for each letter: a is a record of producer a, A its marker, and . a record of no transaction.
// It pauses before one offset, and resumes from what another node would get.
func surveyLetters(t *testing.T, log string, pauseAt int) msg.Findings {
	t.Helper()
	s := msg.Survey{End: int64(len(log)), To: int64(len(log))}
	v := NewSurveyor(s)
	for at, letter := range log {
		if at == pauseAt {
			text, err := json.Marshal(v.Pause(int64(at)))
			if err = errors.Join(err, json.Unmarshal(text, &s.Resume)); err != nil {
				t.Fatal(err)
			}
			v = NewSurveyor(s)
		}
		b := record.Build([]record.Record{{}}, time.UnixMilli(1))
		if n := strings.IndexRune("abc", letter); n >= 0 {
			b = data(int64(n), 0)
		} else if n := strings.IndexRune("ABC", letter); n >= 0 {
			b = record.BuildMarker(record.Marker{ProducerID: int64(n), Commit: letter != 'B'}, time.UnixMilli(1))
		}
		b.Stamp(int64(at), 1)
		if err := v.Add(b); err != nil {
			t.Fatal(err)
		}
	}
	return v.Findings()
}

func TestOverlappingIsTheLastOffsetWithoutAnOpenTransaction(t *testing.T) {
	for log, want := range map[string]int64{
		"..a.a":    2,
		"aA.b":     3,
		"aAa":      2,
		"bB.a":     3,
		".abA":     1, // the open transaction began within another one
		".abAcBaC": 1,
		".abABc":   5,
		"A.aBb":    2, // markers that end nothing
	} {
		for pauseAt := range len(log) + 1 {
			if got := surveyLetters(t, log, pauseAt); len(got.Open) == 0 || got.Overlapping != want {
				t.Errorf("%s with a pause at %d: got %d and the open transactions %+v, want %d and some", log, pauseAt, got.Overlapping,
					got.Open, want)
			}
		}
	}
}
