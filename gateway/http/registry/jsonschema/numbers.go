package jsonschema

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
)

// maxLongDigits limits the digits of all numbers of a schema that are longer than a double. The compiler writes out their
// exponents, which takes some tens of milliseconds for a million digits.
const maxLongDigits = 1_000_000

// longNumbers adds up the digits of the numbers that have more than maxDigits.
type longNumbers struct{ digits int64 }

// add returns an error that names the number with which the sum exceeds maxLongDigits.
func (l *longNumbers) add(v any) error {
	switch v := v.(type) {
	case []any:
		for _, item := range v {
			if err := l.add(item); err != nil {
				return err
			}
		}
	case map[string]any:
		for _, item := range v {
			if err := l.add(item); err != nil {
				return err
			}
		}
	case json.Number:
		if n := digits(v); n > maxDigits {
			l.digits += n
		}
		if l.digits > maxLongDigits {
			return fmt.Errorf("invalid number %.40s: with their exponents written out, the schema's long numbers have more than %d "+
				"digits in all; use smaller exponents", v, maxLongDigits)
		}
	}
	return nil
}

// digits returns at least as many digits as a number has with its exponent written out.
func digits(n json.Number) int64 {
	mantissa, exponent, _ := strings.Cut(strings.ToLower(n.String()), "e")
	zeros, _ := strconv.ParseInt(exponent, 10, 32) // 0 without an exponent, and the nearest int32 for a larger one
	return int64(len(mantissa)) + max(zeros, -zeros)
}
