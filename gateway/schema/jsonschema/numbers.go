package jsonschema

import (
	"encoding/json"
	"fmt"
	"math/big"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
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

// numberBits returns the size of the numbers with which a schema limits values.
func numberBits(s *jsonschema.Schema) (n int) {
	for _, r := range []*big.Rat{s.Minimum, s.Maximum, s.ExclusiveMinimum, s.ExclusiveMaximum, s.MultipleOf} {
		if r != nil {
			n += r.Num().BitLen() + r.Denom().BitLen()
		}
	}
	return n
}

// digits returns at least as many digits as a number has with its exponent written out.
func digits(n json.Number) int64 {
	mantissa, exponent, _ := strings.Cut(strings.ToLower(n.String()), "e")
	zeros, _ := strconv.ParseInt(exponent, 10, 32) // 0 without an exponent, and the nearest int32 for a larger one
	return int64(len(mantissa)) + max(zeros, -zeros)
}
