package avro

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/gateway/schema"
)

// meaning is what the values of a type stand for.
type meaning int

const (
	asStored meaning = iota
	avroDecimal
	// connectDecimal has its scale only in Kafka Connect's attributes, or one that Avro does not allow for its precision.
	connectDecimal
	// bigDecimal is bytes that hold a scale and an unscaled value, and variableDecimal is Debezium's record of the two.
	bigDecimal
	variableDecimal
	uuid
	duration
	// moment is a date, a time of day or a timestamp.
	moment
)

// logical is a logical type of Avro, or a type that Kafka Connect or Debezium names in the attribute connect.name.
type logical struct {
	meaning meaning
	// name is that of Avro's logical type, or "".
	name             string
	precision, scale int
	clock
}

// clock says how a moment is counted and written. It counts units since 1970, or since midnight.
type clock struct {
	kind   string
	unit   time.Duration
	layout string
}

const (
	day       = 24 * time.Hour
	localTime = "2006-01-02T15:04:05"
)

var (
	dateClock       = clock{"int", day, time.DateOnly}
	timeMillis      = clock{"int", time.Millisecond, time.TimeOnly + ".000"}
	timeMicros      = clock{"long", time.Microsecond, time.TimeOnly + ".000000"}
	timeNanos       = clock{"long", time.Nanosecond, time.TimeOnly + ".000000000"}
	localMillis     = clock{"long", time.Millisecond, localTime + ".000"}
	localMicros     = clock{"long", time.Microsecond, localTime + ".000000"}
	localNanos      = clock{"long", time.Nanosecond, localTime + ".000000000"}
	timestampMillis = clock{"long", time.Millisecond, localTime + ".000Z07:00"}

	avroClocks = map[string]clock{
		"date": dateClock, "time-millis": timeMillis, "time-micros": timeMicros,
		"local-timestamp-millis": localMillis, "local-timestamp-micros": localMicros, "local-timestamp-nanos": localNanos,
		"timestamp-millis": timestampMillis,
		"timestamp-micros": {"long", time.Microsecond, localTime + ".000000Z07:00"},
		"timestamp-nanos":  {"long", time.Nanosecond, localTime + ".000000000Z07:00"},
	}
	// Debezium's timestamps are those of columns without a time zone.
	connectClocks = map[string]clock{
		"org.apache.kafka.connect.data.Date": dateClock, "org.apache.kafka.connect.data.Time": timeMillis,
		"org.apache.kafka.connect.data.Timestamp": timestampMillis,
		"io.debezium.time.Date":                   dateClock,
		"io.debezium.time.Time":                   timeMillis,
		"io.debezium.time.MicroTime":              timeMicros,
		"io.debezium.time.NanoTime":               timeNanos,
		"io.debezium.time.Timestamp":              localMillis,
		"io.debezium.time.MicroTimestamp":         localMicros,
		"io.debezium.time.NanoTimestamp":          localNanos,
	}
)

// logicalOf returns what attributes make of a type. They are its own, or those of its field.
func logicalOf(attributes map[string]any, n *node) logical {
	name, _ := attributes["logicalType"].(string)
	precision, scale, isDecimal := decimalOf(attributes, n)
	switch {
	case isDecimal:
		return logical{meaning: avroDecimal, name: name, precision: precision, scale: scale}
	case name == "big-decimal" && n.kind == "bytes":
		return logical{meaning: bigDecimal, name: name}
	case name == "uuid" && n.kind == "string":
		return logical{name: name}
	case name == "uuid" && n.kind == "fixed" && n.size == 16:
		return logical{meaning: uuid, name: name}
	case name == "duration" && n.kind == "fixed" && n.size == 12:
		return logical{meaning: duration, name: name}
	case avroClocks[name].kind == n.kind:
		return logical{meaning: moment, name: name, clock: avroClocks[name]}
	}
	return logical{}
}

// connectTypeOf returns what Kafka Connect's attributes make of a type.
func connectTypeOf(n *node) logical {
	name, _ := n.attributes["connect.name"].(string)
	parameters, _ := n.attributes["connect.parameters"].(map[string]any)
	scaleText, _ := parameters["scale"].(string)
	scale, err := strconv.ParseInt(scaleText, 10, 16)
	switch {
	case connectClocks[name].kind == n.kind:
		return logical{meaning: moment, clock: connectClocks[name]}
	case name == "org.apache.kafka.connect.data.Decimal" && n.kind == "bytes" && err == nil:
		return logical{meaning: connectDecimal, precision: decimalDigits, scale: int(scale)}
	case cmp.Or(name, n.name) == "io.debezium.data.VariableScaleDecimal" && n.kind == "record" && len(n.parts) == 2 &&
		n.parts[0].node.kind == "int" && n.parts[1].node.kind == "bytes":
		return logical{meaning: variableDecimal}
	}
	return logical{}
}

func (c clock) isTimeOfDay() bool { return strings.HasPrefix(c.layout, time.TimeOnly) }

// format returns a count as text. It reports false outside of the years 1 to 9999, or of a day.
func (c clock) format(count int64) (string, bool) {
	const firstSecond, lastSecond = -62135596800, 253402300799
	seconds, nanos := count, int64(0)
	if c.unit == day {
		seconds = min(max(count, math.MinInt32), math.MaxInt32) * int64(day/time.Second)
	} else {
		perSecond := int64(time.Second / c.unit)
		seconds, nanos = count/perSecond, count%perSecond*int64(c.unit)
	}
	t := time.Unix(seconds, nanos).UTC()
	if t.Unix() < firstSecond || t.Unix() > lastSecond || c.isTimeOfDay() && (count < 0 || count >= int64(day/c.unit)) {
		return "", false
	}
	return t.Format(c.layout), true
}

var fraction = lazyregexp.New(`[.,](\d+)`)

// parse returns the count of a text, whose fraction of a second may have any length.
func (c clock) parse(text string) (int64, error) {
	t, err := time.Parse(fraction.ReplaceAllString(c.layout, ""), text)
	if err != nil {
		example := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC).Format(c.layout)
		return 0, fmt.Errorf("got %.40q, want a number or a text like %q", text, example)
	}
	if c.isTimeOfDay() {
		t = t.AddDate(1970, 0, 0)
	}
	nanos := big.NewInt(t.Unix())
	nanos.Mul(nanos, big.NewInt(int64(time.Second))).Add(nanos, big.NewInt(int64(t.Nanosecond())))
	count, rest := nanos.QuoRem(nanos, big.NewInt(int64(c.unit)), new(big.Int))
	if rest.Sign() != 0 || len(strings.TrimRight(fraction.FindString(text), "0")) > len(".999999999") {
		return 0, fmt.Errorf("%.50q is more precise than its type, which counts in steps of %v", text, c.unit)
	}
	if !count.IsInt64() {
		return 0, fmt.Errorf("%.50q is out of range for its type", text)
	}
	return count.Int64(), nil
}

// appendDuration appends the months, days and milliseconds in 12 bytes as an ISO 8601 duration. It has all its parts, and so more than
// 12 characters, which would be read as bytes.
func appendDuration(to, b []byte) []byte {
	months, days, millis := binary.LittleEndian.Uint32(b), binary.LittleEndian.Uint32(b[4:]), binary.LittleEndian.Uint32(b[8:])
	return fmt.Appendf(to, `"P%dY%dM%dDT%dH%dM%d.%03dS"`, months/12, months%12, days, millis/3_600_000, millis/60_000%60, millis/1000%60,
		millis%1000)
}

var isoDuration = lazyregexp.New(
	`^P(?:(\d{1,10})Y)?(?:(\d{1,10})M)?(?:(\d{1,10})D)?(?:T(?:(\d{1,10})H)?(?:(\d{1,10})M)?(?:(\d{1,10})(?:\.(\d{1,3}))?S)?)?$`)

// parseDuration returns the 12 bytes of an ISO 8601 duration, or nil.
func parseDuration(text string) (b []byte) {
	parts := isoDuration.FindStringSubmatch(text)
	if parts == nil || strings.HasSuffix(text, "P") || strings.HasSuffix(text, "T") {
		return nil
	}
	parts[7] = (parts[7] + "000")[:3]
	var n [8]uint64
	for i := 1; i < len(n); i++ {
		n[i], _ = strconv.ParseUint(parts[i], 10, 64) // a part that is left out is 0
	}
	for _, count := range []uint64{12*n[1] + n[2], n[3], ((n[4]*60+n[5])*60+n[6])*1000 + n[7]} {
		if count > math.MaxUint32 {
			return nil
		}
		b = binary.LittleEndian.AppendUint32(b, uint32(count))
	}
	return b
}

// splitBigDecimal returns the parts of a big-decimal's bytes.
func splitBigDecimal(b []byte) (unscaled []byte, scale int64, valid bool) {
	d := decoding{data: b}
	unscaled, err := d.sized()
	if err == nil {
		scale, err = d.long()
	}
	return unscaled, scale, err == nil && len(d.data) == 0
}

// readable writes a value in the readable form of its logical type, if it has one. Otherwise it reads and writes nothing.
func (d *decoding) readable(n *node, l logical) bool {
	ahead := decoding{data: d.data, out: d.out}
	if l.meaning == asStored || !ahead.tryReadable(n, l) {
		return false
	}
	d.data, d.out = ahead.data, ahead.out
	return true
}

func (d *decoding) tryReadable(n *node, l logical) bool {
	var count int64
	var b []byte
	var err error
	if l.meaning == moment || l.meaning == variableDecimal {
		count, err = d.long()
	}
	if n.kind == "fixed" {
		b, err = d.take(n.size)
	} else if err == nil && l.meaning != moment {
		b, err = d.sized()
	}
	if err != nil {
		return false
	}
	switch l.meaning {
	case moment:
		text, ok := l.format(count)
		d.out = append(append(append(d.out, '"'), text...), '"')
		return ok
	case uuid:
		d.out = fmt.Appendf(d.out, `"%x-%x-%x-%x-%x"`, b[:4], b[4:6], b[6:8], b[8:10], b[10:])
		return true
	case duration:
		d.out = appendDuration(d.out, b)
		return true
	case bigDecimal:
		unscaled, scale, valid := splitBigDecimal(b)
		return valid && d.decimal(unscaled, scale)
	case variableDecimal:
		return d.decimal(b, count)
	}
	return d.decimal(b, int64(l.scale))
}

func (d *decoding) decimal(unscaled []byte, scale int64) bool {
	number, ok := schema.DecimalOf(unscaled, scale)
	if ok {
		d.out = number.Append(d.out)
	}
	return ok
}
