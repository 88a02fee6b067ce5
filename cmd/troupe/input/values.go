package input

import (
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/gateway/ops/units"
)

// Split splits text at any of the separators, and drops empty items.
func Split(text, separators string) []string {
	fields := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(separators, r) })
	for i := range fields {
		fields[i] = strings.TrimSpace(fields[i])
	}
	return slices.DeleteFunc(fields, func(s string) bool { return s == "" })
}

// ParseBytes is units.ParseBytes.
func ParseBytes(text string) (int64, error) { return units.ParseBytes(text) }

// ParseDuration is units.ParseDuration.
func ParseDuration(text string) (time.Duration, error) { return units.ParseDuration(text) }
