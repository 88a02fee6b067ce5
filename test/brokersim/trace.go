package brokersim

import (
	"fmt"
	"hash/fnv"
	"io"
	"math/bits"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/lazyregexp"
)

// keptLines is how many lines of text a trace keeps.
const keptLines = 2000

// trace records what happened: a checksum of everything that may differ between two runs, and a text with the notable
// events.
type trace struct {
	sum   uint64
	count int
	lines []string
	to    io.Writer // receives each line at once, unless nil
	// seconds are the checksums at the end of each virtual second.
	seconds []uint64
}

// event adds an event to the checksum.
func (t *trace) event(at time.Duration, what byte, fields ...int64) {
	t.count++
	t.passed(at)
	t.add(uint64(what))
	t.add(uint64(at))
	for _, f := range fields {
		t.add(uint64(f))
	}
}

// add mixes a word into the checksum. Each bit of the word and of the old checksum affects each bit of the new one.
func (t *trace) add(word uint64) {
	high, low := bits.Mul64(t.sum^word^0xa0761d6478bd642f, 0xe7037ed1a0b428db)
	t.sum = high ^ low ^ bits.RotateLeft64(t.sum, 23)
}

// passed records the checksums of the seconds that have passed.
func (t *trace) passed(at time.Duration) {
	for len(t.seconds) < int(at/time.Second) {
		t.seconds = append(t.seconds, t.sum)
	}
}

// scratch matches the path of a ledger's directory, which differs from run to run.
var scratch = lazyregexp.New(`/\S*` + scratchName + `[0-9]+/`)

// line adds a line to the text and to the checksum.
func (t *trace) line(at time.Duration, format string, args ...any) {
	line := fmt.Sprintf("%10.4fs  ", at.Seconds()) + fmt.Sprintf(format, args...)
	if strings.Contains(line, scratchName) {
		line = scratch.ReplaceAllString(line, "")
	}
	t.count++
	t.passed(at)
	text := fnv.New64a()
	text.Write([]byte(line))
	t.add(text.Sum64())
	if t.to != nil {
		fmt.Fprintln(t.to, line)
	}
	if len(t.lines) == keptLines {
		t.lines = append(t.lines[:0], t.lines[keptLines/2:]...)
	}
	t.lines = append(t.lines, line)
}

// Trace describes a run. Two runs of the same seed have equal traces.
type Trace struct {
	// Sum is a checksum of all events, Events their number.
	Sum    uint64
	Events int
	// Seconds are the checksums at the end of each virtual second.
	Seconds []uint64
	// Lines are the last events as text.
	Lines []string
}

// Last returns the last n lines.
func (t Trace) Last(n int) string { return strings.Join(t.Lines[max(0, len(t.Lines)-n):], "\n") }

// Trace returns the trace up to now.
func (c *Cluster) Trace() Trace {
	return Trace{c.trace.sum, c.trace.count, c.trace.seconds, c.trace.lines}
}
