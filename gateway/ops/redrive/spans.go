package redrive

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
)

// maxSpans keeps spans within 2,600 bytes of a bookmark's metadata.
const maxSpans = 100

// spans is a set of offsets, as ascending ranges without their ends.
type spans []span

type span struct{ from, until int64 }

func parseSpans(text string) (all spans) {
	for _, field := range strings.Fields(text) {
		var s span
		if _, err := fmt.Sscanf(field, "%x-%x", &s.from, &s.until); err == nil && s.from < s.until {
			all = append(all, s)
		}
	}
	return all
}

func (all spans) String() string {
	var text []byte
	for _, s := range all {
		text = fmt.Appendf(text, " %x-%x", s.from, s.until)
	}
	return string(text)
}

// next returns the first offset of the set from one on, or math.MaxInt64.
func (all spans) next(from int64) int64 {
	for _, s := range all {
		if from < s.until {
			return max(from, s.from)
		}
	}
	return math.MaxInt64
}

func (all spans) without(from, until int64) (rest spans) {
	if from >= until {
		return all
	}
	for _, s := range all {
		for _, part := range []span{{s.from, min(s.until, from)}, {max(s.from, until), s.until}} {
			if part.from < part.until {
				rest = append(rest, part)
			}
		}
	}
	return rest
}

// with adds offsets. Beyond maxSpans it closes the smallest gaps: a letter is rather sent twice than forgotten.
func (all spans) with(offsets []int64) spans {
	all = slices.Clone(all)
	for _, offset := range offsets {
		all = append(all, span{offset, offset + 1})
	}
	slices.SortFunc(all, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	gap := func(i int) int64 { return all[i+1].from - all[i].until }
	for len(all) > 1 {
		least := 0
		for i := range len(all) - 1 {
			if gap(i) < gap(least) {
				least = i
			}
		}
		if gap(least) > 0 && len(all) <= maxSpans {
			break
		}
		all[least].until = max(all[least].until, all[least+1].until)
		all = slices.Delete(all, least+1, least+2)
	}
	return all
}
