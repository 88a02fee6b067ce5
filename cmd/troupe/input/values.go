package input

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Split splits text at any of the separators, and drops empty items.
func Split(text, separators string) []string {
	fields := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(separators, r) })
	for i := range fields {
		fields[i] = strings.TrimSpace(fields[i])
	}
	return slices.DeleteFunc(fields, func(s string) bool { return s == "" })
}

// ParseBytes parses a size such as 128MiB. It returns math.MaxInt64 for off.
func ParseBytes(text string) (int64, error) {
	if strings.EqualFold(text, "off") {
		return math.MaxInt64, nil
	}
	digits := strings.TrimRight(text, "KMGiB")
	units := map[string]int64{"": 1, "B": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}
	unit, ok := units[text[len(digits):]]
	n, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || !ok || n < 1 || n > math.MaxInt64/unit {
		return 0, fmt.Errorf("want a number with B, KiB, MiB or GiB, or off")
	}
	return n * unit, nil
}
