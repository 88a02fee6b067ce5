package protobuf

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"unicode/utf8"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe/troupe/gateway/schema"
)

// Protobuf's JSON has no form for some values, and its library then rejects the whole record. Here they get forms that the library
// would not accept, so that no valid input changes its meaning:
//
//	a well-known type, such as an invalid Timestamp or an Any of an unknown type   its fields, like any other message
//	a string that is not UTF-8                                                     {"@bytes": "base64"}
//	a map with such a key                                                          [{"key": ..., "value": ...}]
//	a field with a Struct, Value or ListValue that is not JSON, such as NaN        "name@fields": its fields, at all levels
//
// Any JSON is a valid Value, which is why the last form needs another name. The readable rendering adds two members, and the forms of
// readable.go.
const (
	bytesMember  = "@bytes"
	fieldsSuffix = "@fields"
	// unknownMember has the fields that the schema does not declare, in base64.
	unknownMember = "@unknown"
	// precisionSuffix names the precision of Confluent's decimal in the field beside it, unless that is its number of digits.
	precisionSuffix = "@precision"
)

var errDeepValue = fmt.Errorf("the value nests more than %d levels", maxValueDepth)

// decoding writes a message as JSON. A byte of the message can stand for a name, and an empty message for the defaults of all its
// fields, so it checks the limit as it goes.
type decoding struct {
	*codec
	out   []byte
	limit int
	meter *schema.Meter
	// room is the length of out that has been charged for.
	room  int
	depth int
	// asFields is set within a field whose name has fieldsSuffix.
	asFields bool
	// loss is that of schema.Lossy.
	loss string
	// err ends the work.
	err error
}

// reserve reports whether the work continues with more bytes of JSON, and charges for them.
func (d *decoding) reserve(more int) bool {
	switch need := len(d.out) + more; {
	case d.err != nil:
	case need > d.limit:
		d.err = schema.ErrTooLarge
	case need > d.room:
		d.err = d.meter.Charge(jsonBytes * (need + need/8 - d.room))
		d.room = need + need/8
	}
	return d.err == nil
}

func (d *decoding) write(text string) {
	if d.reserve(len(text)) {
		d.out = append(d.out, text...)
	}
}

// separate writes a comma, unless an object or an array has just begun.
func (d *decoding) separate() {
	if d.err == nil && d.out[len(d.out)-1] != '{' && d.out[len(d.out)-1] != '[' {
		d.write(",")
	}
}

// member begins a member of an object.
func (d *decoding) member(name string) {
	d.separate()
	d.text(name)
	d.write(":")
}

func (d *decoding) message(m protoreflect.Message) {
	if d.depth > maxValueDepth {
		d.err = cmp.Or(d.err, errDeepValue)
	}
	if d.err != nil {
		return
	}
	d.noteUnknown(m)
	d.depth++
	if d.asFields || !d.special(m) {
		d.write("{")
		d.fields(m)
		d.write("}")
	}
	d.depth--
}

// fields writes the members of a message.
func (d *decoding) fields(m protoreflect.Message) {
	for _, f := range d.printedFields(m) {
		if d.err != nil {
			return
		}
		d.field(f, m.Get(f))
	}
	if d.showsUnknown(m) {
		d.member(unknownMember)
		d.bytes(m.GetUnknown())
	}
}

// noteUnknown records the loss of the fields that a message's type does not declare.
func (d *decoding) noteUnknown(m protoreflect.Message) {
	if len(m.GetUnknown()) > 0 && !d.readable {
		d.loss = "fields that the schema does not declare are left out, which only the readable rendering shows"
	}
}

func (c *codec) showsUnknown(m protoreflect.Message) bool {
	return c.readable && len(m.GetUnknown()) > 0
}

func (d *decoding) field(f protoreflect.FieldDescriptor, v protoreflect.Value) {
	name := f.JSONName()
	if !d.asFields && holdsJSON(f) && !d.isJSONField(f, v) {
		name, d.asFields = name+fieldsSuffix, true
		defer func() { d.asFields = false }()
	}
	d.member(name)
	if !d.decimalField(f, v) {
		d.contents(f, v)
	}
}

// contents writes all values of a field.
func (d *decoding) contents(f protoreflect.FieldDescriptor, v protoreflect.Value) {
	switch {
	case f.IsMap():
		d.entries(f, v.Map())
	case f.IsList():
		d.write("[")
		for i := 0; i < v.List().Len() && d.err == nil; i++ {
			d.separate()
			d.value(f, v.List().Get(i))
		}
		d.write("]")
	default:
		d.value(f, v)
	}
}

// entries writes a map in the order of its keys.
func (d *decoding) entries(f protoreflect.FieldDescriptor, all protoreflect.Map) {
	keys, areText := make([]protoreflect.MapKey, 0, all.Len()), true
	for key := range all.Range {
		keys, areText = append(keys, key), areText && utf8.ValidString(key.String())
	}
	slices.SortFunc(keys, compareKeys)
	if areText {
		d.write("{")
		for _, key := range keys {
			d.member(key.String())
			d.value(f.MapValue(), all.Get(key))
		}
		d.write("}")
		return
	}
	d.write("[")
	for _, key := range keys {
		d.separate()
		d.write(`{"key":`)
		d.text(key.String())
		d.write(`,"value":`)
		d.value(f.MapValue(), all.Get(key))
		d.write("}")
	}
	d.write("]")
}

func compareKeys(a, b protoreflect.MapKey) int {
	switch a.Interface().(type) {
	case int32, int64:
		return cmp.Compare(a.Int(), b.Int())
	case uint32, uint64:
		return cmp.Compare(a.Uint(), b.Uint())
	}
	return cmp.Compare(a.String(), b.String())
}

// value writes one value of a field.
func (d *decoding) value(f protoreflect.FieldDescriptor, v protoreflect.Value) {
	switch f.Kind() {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		d.message(v.Message())
	case protoreflect.StringKind:
		d.text(v.String())
	case protoreflect.BytesKind:
		d.bytes(v.Bytes())
	case protoreflect.EnumKind:
		d.enum(f.Enum(), v.Enum())
	case protoreflect.FloatKind:
		d.write(formatFloat(v.Float(), 32))
	case protoreflect.DoubleKind:
		d.write(formatFloat(v.Float(), 64))
	case protoreflect.Int64Kind, protoreflect.Sint64Kind, protoreflect.Sfixed64Kind, protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		d.text(v.String())
	default:
		d.write(v.String())
	}
}

func (d *decoding) enum(of protoreflect.EnumDescriptor, number protoreflect.EnumNumber) {
	switch named := of.Values().ByNumber(number); {
	case of.FullName() == nullName:
		d.write("null")
	case named != nil:
		d.text(string(named.Name()))
	default:
		d.write(strconv.Itoa(int(number)))
	}
}

// formatFloat writes a number as encoding/json does. Those that JSON does not have are text.
func formatFloat(f float64, bits int) string {
	var text []byte
	switch {
	case math.IsNaN(f):
		return `"NaN"`
	case math.IsInf(f, 1):
		return `"Infinity"`
	case math.IsInf(f, -1):
		return `"-Infinity"`
	case bits == 32:
		text, _ = json.Marshal(float32(f)) // it can't fail for a finite number
	default:
		text, _ = json.Marshal(f)
	}
	return string(text)
}

func (d *decoding) bytes(b []byte) {
	if d.reserve(2 + base64.StdEncoding.EncodedLen(len(b))) {
		d.out = append(base64.StdEncoding.AppendEncode(append(d.out, '"'), b), '"')
	}
}

var escapes = func() (all ['\\' + 1]string) {
	for c := range ' ' {
		all[c] = fmt.Sprintf(`\u%04x`, c)
	}
	all['"'], all['\\'], all['\b'], all['\f'], all['\n'], all['\r'], all['\t'] = `\"`, `\\`, `\b`, `\f`, `\n`, `\r`, `\t`
	return all
}()

func (d *decoding) text(s string) {
	if !utf8.ValidString(s) {
		d.write(`{"` + bytesMember + `":`)
		d.bytes([]byte(s))
		d.write("}")
		return
	}
	d.write(`"`)
	from := 0
	for i := range len(s) {
		if int(s[i]) < len(escapes) && escapes[s[i]] != "" {
			d.write(s[from:i])
			d.write(escapes[s[i]])
			from = i + 1
		}
	}
	d.write(s[from:])
	d.write(`"`)
}
