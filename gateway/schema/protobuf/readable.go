package protobuf

import (
	"errors"
	"fmt"
	"math/big"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/gateway/schema"
)

// The types that have a form of their own only in the readable rendering.
const (
	dateName             = "google.type.Date"
	timeOfDayName        = "google.type.TimeOfDay"
	decimalName          = "google.type.Decimal"
	moneyName            = "google.type.Money"
	confluentDecimalName = "confluent.type.Decimal"
)

// readableFields has the kinds of their fields, from number 1 on.
var readableFields = map[protoreflect.FullName][]protoreflect.Kind{
	dateName:             {protoreflect.Int32Kind, protoreflect.Int32Kind, protoreflect.Int32Kind},
	timeOfDayName:        {protoreflect.Int32Kind, protoreflect.Int32Kind, protoreflect.Int32Kind, protoreflect.Int32Kind},
	decimalName:          {protoreflect.StringKind},
	moneyName:            {protoreflect.StringKind, protoreflect.Int64Kind, protoreflect.Int32Kind},
	confluentDecimalName: {protoreflect.BytesKind, protoreflect.Uint32Kind, protoreflect.Int32Kind},
}

// readableType returns the name of one of these types, or "". A schema may declare a message of such a name with other fields.
func readableType(m protoreflect.MessageDescriptor) protoreflect.FullName {
	if m == nil || readableFields[m.FullName()] == nil || m.Fields().Len() != len(readableFields[m.FullName()]) {
		return ""
	}
	for i, kind := range readableFields[m.FullName()] {
		if f := m.Fields().ByNumber(protoreflect.FieldNumber(i + 1)); f == nil || f.Kind() != kind || f.IsList() || f.HasPresence() {
			return ""
		}
	}
	return m.FullName()
}

const nanosScale, nanosPerUnit = 9, 1_000_000_000

var (
	jsonNumber   = lazyregexp.New(`^-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d{1,3})?$`)
	currencyCode = lazyregexp.New(`^\w*$`)
	timeOfDay    = lazyregexp.New(`^\d\d:\d\d:\d\d(\.\d{1,9})?$`)
)

// readableText returns the readable form of a message, or "" if it has none that setReadable reads as the same message.
func readableText(m protoreflect.Message) string {
	number := func(field protoreflect.FieldNumber) int { return int(get(m, field).Int()) }
	switch readableType(m.Descriptor()) {
	case dateName:
		text := fmt.Sprintf("%04d-%02d-%02d", number(1), number(2), number(3))
		if _, err := time.Parse(time.DateOnly, text); err == nil && number(1) > 0 { // the year 0 stands for any
			return `"` + text + `"`
		}
	case timeOfDayName:
		text := fmt.Sprintf("%02d:%02d:%02d.%09d", number(1), number(2), number(3), number(4))
		if _, err := time.Parse(time.TimeOnly, text); err == nil && timeOfDay.MatchString(text) {
			return `"` + strings.TrimSuffix(strings.TrimSuffix(strings.TrimSuffix(text, "000"), "000"), ".000") + `"`
		}
	case decimalName:
		if text := get(m, 1).String(); jsonNumber.MatchString(text) {
			return text
		}
	case moneyName:
		return moneyText(get(m, 1).String(), get(m, 2).Int(), get(m, 3).Int())
	case confluentDecimalName:
		if d, ok := confluentDecimal(m); ok && get(m, 2).Uint() == uint64(len(d.Digits())) {
			return string(d.Append(nil))
		}
	}
	return ""
}

func moneyText(currency string, units, nanos int64) string {
	if !currencyCode.MatchString(currency) || max(nanos, -nanos) >= nanosPerUnit || units > 0 && nanos < 0 || units < 0 && nanos > 0 {
		return ""
	}
	n := big.NewInt(units)
	n.Mul(n, big.NewInt(nanosPerUnit)).Add(n, big.NewInt(nanos))
	amount := strings.TrimRight(string(schema.Decimal{Unscaled: n, Scale: nanosScale}.Append(nil)), "0")
	return fmt.Sprintf(`{"currencyCode":"%s","amount":%s}`, currency, strings.TrimSuffix(amount, "."))
}

// confluentDecimal returns the number in Confluent's decimal. One without bytes has none.
func confluentDecimal(m protoreflect.Message) (schema.Decimal, bool) {
	d, ok := schema.DecimalOf(get(m, 1).Bytes(), get(m, 3).Int())
	return d, ok && len(get(m, 1).Bytes()) > 0
}

// decimalField writes a field that is one of Confluent's decimals, whatever its precision is. It reports false for other fields.
func (d *decoding) decimalField(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
	if !d.readable || f.IsList() || readableType(f.Message()) != confluentDecimalName || d.showsUnknown(v.Message()) {
		return false
	}
	number, ok := confluentDecimal(v.Message())
	if !ok {
		return false
	}
	d.write(string(number.Append(nil)))
	if precision := get(v.Message(), 2).Uint(); precision != uint64(len(number.Digits())) {
		d.member(f.JSONName() + precisionSuffix)
		d.write(strconv.FormatUint(precision, 10))
	}
	return true
}

// setReadable reads the readable form of a message. It reports false if the value is not in that form.
func setReadable(m protoreflect.Message, v schema.Tree) (bool, error) {
	switch name, kind := readableType(m.Descriptor()), v.Kind(); {
	case name == dateName && kind == "string":
		t, err := time.Parse(time.DateOnly, v.Unquoted())
		if err != nil {
			return true, fmt.Errorf(`got %s, want a date like "2026-01-31"`, v.Shown())
		}
		setFields(m, int32(t.Year()), int32(t.Month()), int32(t.Day()))
	case name == timeOfDayName && kind == "string":
		t, err := time.Parse(time.TimeOnly, v.Unquoted())
		if err != nil || !timeOfDay.MatchString(v.Unquoted()) {
			return true, fmt.Errorf(`got %s, want a time like "12:00:00.5"`, v.Shown())
		}
		setFields(m, int32(t.Hour()), int32(t.Minute()), int32(t.Second()), int32(t.Nanosecond()))
	case name == decimalName && kind == "number":
		setFields(m, string(v.Text()))
	case name == confluentDecimalName && kind == "number":
		d, err := schema.ParseDecimal(v.Text())
		if err != nil {
			return true, err
		}
		setFields(m, d.Bytes(), uint32(len(d.Digits())), int32(d.Scale))
	case name == moneyName && memberOf(v, "amount") != nil:
		return true, setMoney(m, v)
	default:
		return false, nil
	}
	return true, nil
}

// setFields sets the fields of a message, from number 1 on.
func setFields(m protoreflect.Message, values ...any) {
	for i, v := range values {
		m.Set(m.Descriptor().Fields().ByNumber(protoreflect.FieldNumber(i+1)), protoreflect.ValueOf(v))
	}
}

func setMoney(m protoreflect.Message, v schema.Tree) error {
	currency := ""
	for member := range v.Parts() {
		switch name := member.Name(); {
		case name == "amount" && member.Kind() == "number":
		case (name == "currencyCode" || name == "currency_code") && member.Kind() == "string":
			currency = member.Unquoted()
		default:
			return fmt.Errorf(`got %s for %.200q, want money like {"currencyCode": "EUR", "amount": 12.5}`, member.Shown(), name)
		}
	}
	d, err := schema.ParseDecimal(memberOf(v, "amount").Text())
	if err != nil {
		return err
	}
	d, exact := d.Rescale(nanosScale)
	units, nanos := d.Unscaled.QuoRem(d.Unscaled, big.NewInt(nanosPerUnit), new(big.Int))
	if !exact || !units.IsInt64() {
		return errors.New("the amount is out of range, or has more than 9 digits after the point")
	}
	setFields(m, currency, units.Int64(), int32(nanos.Int64()))
	return nil
}
