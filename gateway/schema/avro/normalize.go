package avro

import (
	"encoding/binary"
	"strings"

	"github.com/troupe/troupe/gateway/schema"
)

// Equal decimals get equal bytes, however they are written, since they may be keys.

const (
	// bigDecimalScale and bigDecimalSize bound the big-decimals that are normalized, as the time for that grows faster than their size.
	bigDecimalScale, bigDecimalSize = 1 << 16, 32 << 10
	// lowestDefaultScale keeps a default about as small as its text, which is what parsing has bounded.
	lowestDefaultScale = -100
)

// normalize returns the bytes of a decimal without padding, and those of a big-decimal with its least scale. Others stay as they are.
func (l logical) normalize(n *node, b []byte, lowestScale int64) []byte {
	switch {
	case l.meaning == avroDecimal && n.kind == "bytes":
		return schema.Decimal{Unscaled: schema.Signed(b)}.Bytes()
	case l.meaning == bigDecimal:
		unscaled, scale, valid := splitBigDecimal(b)
		if valid && len(unscaled) <= bigDecimalSize && lowestScale <= scale && scale <= bigDecimalScale {
			return bigDecimalBytes(schema.Decimal{Unscaled: schema.Signed(unscaled), Scale: int(scale)})
		}
	}
	return b
}

// changesScale reports whether data begins with a big-decimal that normalize gives another scale.
func (l logical) changesScale(n *node, data []byte) bool {
	if l.meaning != bigDecimal {
		return false
	}
	ahead := decoding{data: data}
	b, _ := ahead.sized() // after an error it is empty, and stays as it is
	_, before, _ := splitBigDecimal(b)
	_, after, _ := splitBigDecimal(l.normalize(n, b, -bigDecimalScale))
	return before != after
}

// bigDecimalBytes encodes a number without zeros at the end of its fraction, and without an exponent.
func bigDecimalBytes(d schema.Decimal) []byte {
	digits, scale := d.Digits(), 0
	if digits != "0" {
		scale = max(0, d.Scale-len(digits)+len(strings.TrimRight(digits, "0")))
	}
	d, _ = d.Rescale(scale) // only zeros are dropped
	return binary.AppendVarint(appendSized(nil, d.Bytes()), int64(d.Scale))
}
