package configs

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe/troupe/actors/msg"
)

// Range is the values that one bound allows: the integers from Min to Max, or for a config of another type, some choices.
type Range struct {
	Min, Max int64
	Choices  []string

	// key is that of the topic config, or nil for the other bounds.
	key *Key
}

// CheckBoundName returns an error if nothing with this name can be bounded.
func CheckBoundName(name string) error {
	if byName[msg.TopicResource][name] == nil && name != PartitionsBound && name != ShareBound && name != FactorBound {
		return fmt.Errorf("invalid bound: got %.100q, want %s, %s, %s or a topic config", name, PartitionsBound, FactorBound, ShareBound)
	}
	return nil
}

// ParseRange parses MIN..MAX, MIN.., ..MAX or a single value, or choices as A|B. For PartitionsBound and ShareBound, a single
// value is the maximum.
func ParseRange(name, text string) (Range, error) {
	if err := CheckBoundName(name); err != nil {
		return Range{}, err
	}
	key, isConfig := byName[msg.TopicResource][name]
	isMaximum := name == PartitionsBound || name == ShareBound
	if isConfig && key.Type != Int && key.Type != Long {
		return parseChoices(key, text)
	}
	low, high, isRange := strings.Cut(text, "..")
	if !isRange && isMaximum {
		low, high = "", text
	} else if !isRange {
		high = low
	}
	r := Range{key: key}
	var lowOK, highOK bool
	r.Min, lowOK = r.parseEnd(low, math.MinInt64)
	r.Max, highOK = r.parseEnd(high, math.MaxInt64)
	switch valid := lowOK && highOK && low+high != "" && r.Min <= r.Max; {
	case name == PartitionsBound && (!valid || low != "" || r.Max < 0):
		return r, fmt.Errorf("invalid bound %s: got %.100q, want the maximum, 0 or more", name, text)
	case name == ShareBound && (!valid || low != "" || r.Max < 0 || r.Max > 100):
		return r, fmt.Errorf("invalid bound %s: got %.100q, want an integer from 0 to 100", name, text)
	case !valid:
		return r, fmt.Errorf("invalid bound %s: got %.100q, want an integer, or MIN..MAX, MIN.. or ..MAX in ascending order", name, text)
	case name == FactorBound && r.Max < 1:
		return r, fmt.Errorf("invalid bound %s: got %q, want one that allows 1 or more", name, text)
	}
	return r, nil
}

func (r Range) parseEnd(text string, open int64) (int64, bool) {
	if text == "" {
		return open, true
	}
	_, err := strconv.ParseInt(text, 10, 64)
	return r.number(text), err == nil
}

func parseChoices(key *Key, text string) (Range, error) {
	r := Range{key: key}
	for choice := range strings.SplitSeq(text, "|") {
		p, err := key.parse(choice)
		if err != nil || p.text == "" || strings.Contains(choice, ",") {
			return r, fmt.Errorf("invalid bound %s: got %.100q, want values of that config, separated by |", key.Name, text)
		}
		r.Choices = append(r.Choices, key.Type.canonical(p))
	}
	return r, nil
}

// number returns the place of a value in a range. A retention without a limit is above all others.
func (r Range) number(value string) int64 {
	n, _ := strconv.ParseInt(value, 10, 64)
	if n < 0 && r.key != nil && strings.Contains(r.key.Name, "retention.") {
		return math.MaxInt64
	}
	return n
}

// String reverses ParseRange.
func (r Range) String() string {
	switch {
	case r.Choices != nil:
		return strings.Join(r.Choices, "|")
	case r.Min == r.Max:
		return fmt.Sprint(r.Min)
	case r.Min == math.MinInt64:
		return fmt.Sprint("..", r.Max)
	case r.Max == math.MaxInt64:
		return fmt.Sprint(r.Min, "..")
	}
	return fmt.Sprint(r.Min, "..", r.Max)
}

// Describe returns the range in words.
func (r Range) Describe() string {
	switch {
	case r.Choices != nil:
		return strings.Join(r.Choices, " or ")
	case r.Min == r.Max:
		return fmt.Sprint(r.Min)
	case r.Min == math.MinInt64:
		return fmt.Sprint("at most ", r.Max)
	case r.Max == math.MaxInt64:
		return fmt.Sprint("at least ", r.Min)
	}
	return fmt.Sprint("from ", r.Min, " to ", r.Max)
}

// IsConfig reports whether the range is that of a topic config.
func (r Range) IsConfig() bool { return r.key != nil }

// ValueIn returns the value of the range's config that is in force. A local retention that follows the total one has its value.
func (r Range) ValueIn(l Layers) string {
	value := *Resolve(msg.TopicResource, r.key.Name, l).Value
	if total, local := strings.CutPrefix(r.key.Name, "local."); local && value == strconv.Itoa(sameAsTotal) {
		return *Resolve(msg.TopicResource, total, l).Value
	}
	return value
}

// Allows reports whether a canonical value is in the range. A list needs an element, and all must be among the choices.
func (r Range) Allows(value string) bool {
	if r.Choices == nil {
		return r.number(value) >= r.Min && r.number(value) <= r.Max
	}
	return !slices.ContainsFunc(strings.Split(value, ","), func(element string) bool { return !slices.Contains(r.Choices, element) })
}

// AllowsChange reports whether a value may replace another one. What is outside the range already may stay, or come closer.
func (r Range) AllowsChange(from, to string) bool {
	r.Min, r.Max = min(r.Min, r.number(from)), max(r.Max, r.number(from))
	return from == to || r.Allows(to)
}

// Compare orders values by their place in the range.
func (r Range) Compare(a, b string) int {
	return cmp.Or(cmp.Compare(r.number(a), r.number(b)), cmp.Compare(a, b))
}
