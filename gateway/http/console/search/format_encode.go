package search

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/troupe/troupe/gateway/schema/schemaid"
)

// Encode returns the bytes that the format shows as a text. It also takes the quotes that Fixed writes, and spaces within hex.
func (f Format) Encode(text string) ([]byte, error) {
	if !f.IsBinary() {
		return []byte(text), nil
	}
	b, valid := f.encodeBinary(strings.Trim(strings.TrimSpace(text), `"`))
	if !valid {
		return nil, fmt.Errorf("got %.40q, want a value of the format %s", text, f)
	}
	return b, nil
}

func (f Format) encodeBinary(text string) (_ []byte, valid bool) {
	switch f {
	case Hex:
		b, err := hex.AppendDecode([]byte{}, []byte(strings.Join(strings.Fields(text), "")))
		return b, err == nil
	case "uuid":
		id, valid := schemaid.ParseGUID(text)
		return id[:], valid
	case "float":
		n, err := strconv.ParseFloat(text, 32)
		return binary.BigEndian.AppendUint32(nil, math.Float32bits(float32(n))), err == nil
	case "double":
		n, err := strconv.ParseFloat(text, 64)
		return binary.BigEndian.AppendUint64(nil, math.Float64bits(n)), err == nil
	}
	n, err := strconv.ParseInt(text, 10, 8*f.Size())
	return binary.BigEndian.AppendUint64(nil, uint64(n))[8-f.Size():], err == nil
}
