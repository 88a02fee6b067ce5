package units

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/lazyregexp"
)

var numberWithUnit = lazyregexp.New(`^[0-9.]+ ?[a-zA-Z]`)

// ConfigValue returns the plain number that brokers take for a duration or a size with a unit. Any other value is returned unchanged.
func ConfigValue(key, text string) (string, error) {
	parse := parseSize
	if strings.HasSuffix(key, ".ms") {
		parse = parseMillis
	} else if !strings.HasSuffix(key, ".bytes") && !isRateWithUnit(key, text) {
		return text, nil
	}
	if !numberWithUnit.MatchString(text) {
		return text, nil
	}
	n, err := parse(text)
	if err != nil {
		return "", fmt.Errorf("invalid %.255s: got %.255q, %w", key, text, err)
	}
	return strconv.FormatInt(n, 10), nil
}

// isRateWithUnit reports whether a config is in bytes per second and has a unit. Other letters may belong to a double, as in 1e7.
func isRateWithUnit(key, text string) bool {
	isRate := strings.HasSuffix(key, ".throttled.rate") || strings.HasSuffix(key, ".bytes.per.second")
	return isRate && strings.HasSuffix(text, "B")
}

func parseMillis(text string) (int64, error) {
	d, err := ParseDuration(text)
	if err != nil || d%time.Millisecond != 0 {
		return 0, errors.New("want milliseconds, or a duration with ms, s, m, h, d or w, such as 7d")
	}
	return d.Milliseconds(), nil
}

// parseSize rejects KB, MB and GB, which are powers of 1000 in some tools and of 1024 in others.
func parseSize(text string) (int64, error) {
	n, err := ParseBytes(text)
	if err != nil {
		return 0, errors.New("want bytes, or a whole number with KiB, MiB, GiB or TiB, such as 512MiB")
	}
	return n, nil
}
