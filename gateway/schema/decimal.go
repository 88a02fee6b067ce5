package schema

import (
	"fmt"
	"math/big"
	"strconv"
	"strings"
)

const (
	// maxShownDecimalBytes and maxShownScale limit the decimals that are written as numbers. The time for that grows faster than their
	// size, and a scale of a few bytes can stand for any number of zeros.
	maxShownDecimalBytes, maxShownScale = 512, 1000
	// maxParsedScale is the limit of a number's scale, and half that of its length.
	maxParsedScale = 1 << 16
)

// Decimal is the number Unscaled / 10^Scale, as in Java's BigDecimal.
type Decimal struct {
	Unscaled *big.Int
	Scale    int
}

// DecimalOf returns the decimal whose unscaled value is in big-endian two's complement. It reports false if that is too long to show.
func DecimalOf(unscaled []byte, scale int64) (Decimal, bool) {
	if len(unscaled) > maxShownDecimalBytes || scale < -maxShownScale || scale > maxShownScale {
		return Decimal{}, false
	}
	return Decimal{Signed(unscaled), int(scale)}, true
}

// Signed returns the integer that is in big-endian two's complement.
func Signed(b []byte) *big.Int {
	n := new(big.Int).SetBytes(b)
	if len(b) > 0 && b[0] >= 0x80 {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
	}
	return n
}

// ParseDecimal reads a valid JSON number. Its scale is as it is written: that of 1.50 is 2, and that of 1e3 is -3.
func ParseDecimal(number []byte) (Decimal, error) {
	digits, exponent, hasExponent := strings.Cut(strings.ToLower(string(number)), "e")
	whole, fraction, _ := strings.Cut(digits, ".")
	scale := int64(len(fraction))
	if hasExponent {
		n, _ := strconv.ParseInt(exponent, 10, 32) // beyond its range, it returns the nearest value
		scale -= n
	}
	if len(number) > 2*maxParsedScale || scale < -maxParsedScale || scale > maxParsedScale {
		return Decimal{}, fmt.Errorf("the number %.40s has too many digits", number)
	}
	n, _ := new(big.Int).SetString(whole+fraction, 10)
	return Decimal{n, int(scale)}, nil
}

// Rescale returns the same number with another scale. It reports false if that would drop a digit other than 0.
func (d Decimal) Rescale(scale int) (Decimal, bool) {
	n, rest := new(big.Int), new(big.Int)
	switch {
	case d.Unscaled.Sign() == 0:
	case scale >= d.Scale:
		n.Mul(d.Unscaled, powerOfTen(scale-d.Scale))
	default:
		n.QuoRem(d.Unscaled, powerOfTen(d.Scale-scale), rest)
	}
	return Decimal{n, scale}, rest.Sign() == 0
}

func powerOfTen(exponent int) *big.Int {
	return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(exponent)), nil)
}

// Digits returns the digits of the unscaled value.
func (d Decimal) Digits() string { return strings.TrimPrefix(d.Unscaled.String(), "-") }

// Bytes returns the shortest big-endian two's complement of the unscaled value.
func (d Decimal) Bytes() []byte {
	if d.Unscaled.Sign() >= 0 {
		return d.Unscaled.FillBytes(make([]byte, d.Unscaled.BitLen()/8+1))
	}
	inverted := Decimal{Unscaled: new(big.Int).Not(d.Unscaled)}.Bytes()
	for i := range inverted {
		inverted[i] = ^inverted[i]
	}
	return inverted
}

// Append appends a JSON number from which ParseDecimal gets the same unscaled value and scale.
func (d Decimal) Append(to []byte) []byte {
	if d.Unscaled.Sign() < 0 {
		to = append(to, '-')
	}
	digits := d.Digits()
	switch {
	case d.Scale < 0:
		return fmt.Appendf(to, "%se+%d", digits, -d.Scale)
	case d.Scale == 0:
		return append(to, digits...)
	}
	digits = strings.Repeat("0", max(0, d.Scale+1-len(digits))) + digits
	point := len(digits) - d.Scale
	return fmt.Appendf(to, "%s.%s", digits[:point], digits[point:])
}
