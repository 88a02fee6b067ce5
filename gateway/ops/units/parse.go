package units

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/lazyregexp"
)

// ParseBytes parses a size such as 128MiB. It returns math.MaxInt64 for off.
func ParseBytes(text string) (int64, error) {
	if strings.EqualFold(text, "off") {
		return math.MaxInt64, nil
	}
	digits := strings.TrimRight(text, "KMGTiB")
	units := map[string]int64{"": 1, "B": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30, "TiB": 1 << 40}
	unit, ok := units[text[len(digits):]]
	n, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || !ok || n < 1 || n > math.MaxInt64/unit {
		return 0, fmt.Errorf("want a number with B, KiB, MiB or GiB, or off")
	}
	return n * unit, nil
}

var daysOrWeeks = lazyregexp.New(`[0-9.]+[dw]`)

// ParseDuration is time.ParseDuration that also takes d for 24 hours and w for 7 days, as in 1d12h.
func ParseDuration(text string) (time.Duration, error) {
	return time.ParseDuration(daysOrWeeks.ReplaceAllStringFunc(text, func(part string) string {
		n, err := strconv.ParseFloat(part[:len(part)-1], 64)
		if err != nil {
			return part
		}
		hours := map[byte]float64{'d': 24, 'w': 7 * 24}[part[len(part)-1]]
		return strconv.FormatFloat(n*hours, 'f', 13, 64) + "h"
	}))
}
