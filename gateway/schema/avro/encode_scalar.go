package avro

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/gateway/schema"
)

// loss is the error for a value that is meant for its type, and would be stored as another number. A union does not pass it on to its
// next branch, which could round it silently.
type loss struct{ error }

func isLoss(err error) bool {
	_, ok := errors.AsType[loss](err)
	return ok
}

// scalar writes a value that is neither an object nor an array. After an error, it has written nothing.
func (e *encoding) scalar(n *node, v schema.Tree) error {
	switch kind := v.Kind(); {
	case kind == "null" && (n.kind == "float" || n.kind == "double"):
		return loss{fmt.Errorf(`got null, want a %s; write "NaN" if that is meant`, n.kind)}
	case !e.takes(n, kind):
		return mismatch(n, v)
	}
	switch n.kind {
	case "boolean":
		e.out = appendBoolean(e.out, v.Text()[0] == 't')
	case "int", "long":
		number, err := parseInteger(n, v.Text())
		if err != nil {
			return err
		}
		e.out = binary.AppendVarint(e.out, number)
	case "float", "double":
		return e.float(n, v)
	case "string":
		e.out = appendSized(e.out, v.Unquoted())
	case "enum":
		i, known := e.byName[partName{n, v.Unquoted()}]
		if !known {
			return fmt.Errorf("enum %.200q has no symbol %s", n.name, v.Shown())
		}
		e.long(i)
	case "bytes", "fixed":
		if v.Kind() == "number" {
			return e.number(n, v)
		}
		return e.bytes(n, v)
	}
	return nil
}

func appendBoolean(to []byte, b bool) []byte {
	if b {
		return append(to, 1)
	}
	return append(to, 0)
}

// parseInteger reads an int or a long, which may be written as 1.0 or 1e3.
func parseInteger(n *node, number []byte) (int64, error) {
	text := string(number)
	if bytes.ContainsAny(number, ".eE") {
		d, err := schema.ParseDecimal(number)
		if err != nil {
			return 0, err
		}
		d, isWhole := d.Rescale(0)
		if !isWhole {
			return 0, fmt.Errorf("value %.40s is not a whole number", number)
		}
		if d.Unscaled.IsInt64() {
			text = d.Unscaled.String()
		}
	}
	whole, err := strconv.ParseInt(text, 10, bitsOf(n))
	if err != nil {
		return 0, fmt.Errorf("value %.40s overflows int%d", number, bitsOf(n))
	}
	return whole, nil
}

var namedFloats = map[string]float64{
	"NaN": math.NaN(), "Infinity": math.Inf(1), "INF": math.Inf(1), "Inf": math.Inf(1),
	"-Infinity": math.Inf(-1), "-INF": math.Inf(-1), "-Inf": math.Inf(-1),
}

func (e *encoding) float(n *node, v schema.Tree) error {
	if v.Kind() == "string" {
		f, named := namedFloats[v.Unquoted()]
		if !named {
			return mismatch(n, v)
		}
		e.out = appendFloat(e.out, n, f)
		return nil
	}
	f, err := strconv.ParseFloat(string(v.Text()), bitsOf(n))
	if err != nil {
		return loss{fmt.Errorf("%s is out of range for a %s", v.Shown(), n.kind)}
	}
	e.out = appendFloat(e.out, n, f)
	return nil
}

// bitsOf returns the size of a type of numbers.
func bitsOf(n *node) int {
	if n.kind == "int" || n.kind == "float" {
		return 32
	}
	return 64
}

func appendFloat(to []byte, n *node, f float64) []byte {
	if n.kind == "float" {
		return binary.LittleEndian.AppendUint32(to, math.Float32bits(float32(f)))
	}
	return binary.LittleEndian.AppendUint64(to, math.Float64bits(f))
}

// bytesOf returns the bytes of a text that has a character for each.
func bytesOf(text string) (b []byte, valid bool) {
	for _, r := range text {
		if r > 0xff {
			return nil, false
		}
		b = append(b, byte(r))
	}
	return b, true
}

func appendBytes(to []byte, n *node, b []byte) []byte {
	if n.kind == "fixed" {
		return append(to, b...)
	}
	return appendSized(to, b)
}

// In Avro's JSON, a decimal is a string with a character for each of its bytes. So "12.30" and "n/a" are valid, and are large numbers.
// Decode escapes bytes that look like text, and Encode doubts those that are not escaped. It can't reject them all, since other encoders
// print many correct values that way.

// numberText matches the texts that Encode does reject. The shortest have three bytes, and few values have such bytes.
var numberText = lazyregexp.New(`^[-+]?[0-9]+\.[0-9]+$`)

// isPlainText reports whether bytes are printable ASCII that JSON does not escape.
func isPlainText(b []byte) bool {
	return !slices.ContainsFunc(b, func(c byte) bool { return c < ' ' || c > '~' || c == '"' || c == '\\' })
}

// bytes writes a string as bytes or a fixed.
func (e *encoding) bytes(n *node, v schema.Tree) error {
	b, valid := bytesOf(v.Unquoted())
	l := e.logical[n]
	if valid && l.meaning == bigDecimal {
		_, _, valid = splitBigDecimal(b)
	}
	switch {
	case !valid:
		return fmt.Errorf("%w, as a text with a character from U+0000 to U+00FF for each byte", mismatch(n, v))
	case n.kind == "fixed" && len(b) != n.size:
		return fmt.Errorf("got %d bytes, want %d for the type %.200s", len(b), n.size, n.name)
	}
	if d, ok := schema.DecimalOf(b, 0); ok && l.meaning == avroDecimal {
		if err := l.checkPrecision(d); err != nil {
			return err
		}
	}
	if (l.takesNumber() || l.meaning == connectDecimal) && numberText.Match(v.Text()[1:len(v.Text())-1]) {
		return loss{readAsBytes(v)}
	}
	if l.takesNumber() && e.doubt == nil && isPlainText(v.Text()[1:len(v.Text())-1]) {
		e.doubt = readAsBytes(v)
	}
	if l.meaning == connectDecimal && e.minor == nil && isPlainText(v.Text()[1:len(v.Text())-1]) {
		e.minor = fmt.Errorf("the decimal %s is read as bytes, not as digits: the command line and the console take a number "+
			"without quotes", v.Shown())
	}
	if l.meaning == duration && e.readable && e.doubt == nil && parseDuration(string(v.Text()[1:len(v.Text())-1])) != nil {
		e.doubt = fmt.Errorf(`the duration %s has 12 characters, and would be read as bytes: write all its parts, as in "P0Y1M2DT3H4M5S"`,
			v.Shown())
	}
	b = l.normalize(n, b, -bigDecimalScale)
	e.steps += len(b) / 16
	if l.meaning == bigDecimal { // a negative scale makes it grow
		if err := e.reserve(len(b)); err != nil {
			return err
		}
	}
	e.out = appendBytes(e.out, n, b)
	return nil
}

func readAsBytes(v schema.Tree) error {
	return fmt.Errorf("the decimal %s would be read as bytes: write a number without quotes, or bytes as \\u00XX", v.Shown())
}

// takesNumber reports whether a type is a decimal whose number is accepted in both renderings.
func (l logical) takesNumber() bool { return l.meaning == avroDecimal || l.meaning == bigDecimal }

func (l logical) checkPrecision(d schema.Decimal) error {
	if d.Unscaled.BitLen() > 3*l.precision && len(d.Digits()) > l.precision { // a digit takes more than 3 bits
		return loss{fmt.Errorf("the decimal has more than %d digits before the point: its precision is %d, and its scale %d",
			l.precision-l.scale, l.precision, l.scale)}
	}
	return nil
}

// number writes a JSON number as any kind of decimal.
func (e *encoding) number(n *node, v schema.Tree) error {
	d, err := schema.ParseDecimal(v.Text())
	if err != nil {
		return err
	}
	l := e.logical[n]
	e.steps += max(d.Scale-l.scale, l.scale-d.Scale) / 16
	switch l.meaning {
	case variableDecimal:
		e.long(d.Scale)
		e.out = appendSized(e.out, d.Bytes())
		return nil
	case bigDecimal:
		e.out = appendSized(e.out, bigDecimalBytes(d))
		return nil
	}
	d, exact := d.Rescale(l.scale)
	if !exact {
		return loss{fmt.Errorf("the decimal has more digits after the point than its scale, %d", l.scale)}
	}
	if err := l.checkPrecision(d); err != nil {
		return err
	}
	b := d.Bytes()
	if err := e.reserve(max(n.size, len(b))); err != nil {
		return err
	}
	if n.kind == "fixed" { // the precision fits its size
		sign := byte(int8(b[0]) >> 7)
		e.out = append(e.out, bytes.Repeat([]byte{sign}, n.size-len(b))...)
	}
	e.out = appendBytes(e.out, n, b)
	return nil
}

// hasReadableForm reports whether a value is of the kind that only the readable rendering has for a type.
func (c *codec) hasReadableForm(n *node, v schema.Tree) bool {
	if !c.readable {
		return false
	}
	switch c.logical[n].meaning {
	case moment, uuid, duration:
		return v.Kind() == "string"
	case connectDecimal, variableDecimal:
		return v.Kind() == "number"
	}
	return false
}

// readableForm writes a value for which hasReadableForm holds.
func (e *encoding) readableForm(n *node, v schema.Tree) error {
	switch l := e.logical[n]; l.meaning {
	case moment:
		count, err := l.parse(v.Unquoted())
		if err != nil {
			return err
		}
		e.out = binary.AppendVarint(e.out, count)
	case uuid:
		id, err := hex.DecodeString(strings.Replace(v.Unquoted(), "-", "", 4))
		if err != nil || len(id) != n.size {
			return fmt.Errorf("got %s, want a UUID, or a character for each of 16 bytes", v.Shown())
		}
		e.out = append(e.out, id...)
	case duration:
		b := parseDuration(v.Unquoted())
		if b == nil {
			return fmt.Errorf(`got %s, want a duration like "P0Y1M2DT3H4M5.678S", or a character for each of 12 bytes`, v.Shown())
		}
		e.out = append(e.out, b...)
	default:
		return e.number(n, v)
	}
	return nil
}
