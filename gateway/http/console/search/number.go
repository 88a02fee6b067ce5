package search

import (
	"cmp"
	"math"
	"strconv"
	"strings"
)

// decimal is a number with any count of digits, so that long ids differ from their neighbours. It is sign × 0.digits × 10^exponent.
type decimal struct {
	sign int
	// digits has no zero at either end.
	digits   string
	exponent int64
}

// parseDecimal parses a decimal number, or Infinity as JSON encoders write it. NaN is text.
func parseDecimal(s string) (d decimal, ok bool) {
	d.sign = 1
	if rest, negative := strings.CutPrefix(s, "-"); negative {
		d.sign, s = -1, rest
	} else {
		s = strings.TrimPrefix(s, "+")
	}
	if s == "Infinity" {
		return decimal{d.sign, "1", math.MaxInt64}, true
	}
	mantissa := s[:len(s)-len(strings.TrimLeft(s, "0123456789."))]
	whole, fraction, _ := strings.Cut(mantissa, ".")
	if len(whole)+len(fraction) == 0 || strings.Contains(fraction, ".") {
		return d, false
	}
	if power := s[len(mantissa):]; power != "" {
		if power[0] != 'e' && power[0] != 'E' {
			return d, false
		}
		var err error
		if d.exponent, err = strconv.ParseInt(power[1:], 10, 32); err != nil {
			return d, false
		}
	}
	digits := strings.TrimLeft(whole+fraction, "0")
	if digits == "" {
		return decimal{}, true
	}
	d.digits = strings.TrimRight(digits, "0")
	d.exponent += int64(len(digits) - len(fraction))
	return d, true
}

func (d decimal) compare(other decimal) int {
	magnitude := cmp.Or(cmp.Compare(d.exponent, other.exponent), cmp.Compare(d.digits, other.digits))
	return cmp.Or(cmp.Compare(d.sign, other.sign), d.sign*magnitude)
}
