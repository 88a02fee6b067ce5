package protobuf

import (
	"errors"
	"math"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// special writes a message in the form of its type, and reports false if the type has none, or none for this value.
func (d *decoding) special(m protoreflect.Message) bool {
	if d.showsUnknown(m) {
		return false
	}
	switch formOf(m.Descriptor()) {
	case anyForm:
		return d.any(m)
	case textForm:
		text, err := protojson.Marshal(m.Interface())
		if err == nil {
			d.write(string(text))
		}
		return err == nil
	case wrapperForm:
		f := m.Descriptor().Fields().Get(0)
		if f.Kind() == protoreflect.StringKind && !utf8.ValidString(m.Get(f).String()) {
			return false
		}
		d.value(f, m.Get(f))
		return true
	case jsonForm: // isJSON holds, so one field has the value
		f := m.Descriptor().Fields().Get(0)
		for set := range m.Range {
			f = set
		}
		d.contents(f, m.Get(f))
		return true
	}
	if !d.readable {
		return false
	}
	text := readableText(m)
	d.write(text)
	return text != ""
}

// any writes the message in an Any. It reports false if the schema lacks its type, or its bytes are not a message that can be written.
func (d *decoding) any(m protoreflect.Message) bool {
	url, data := get(m, 1).String(), get(m, 2).Bytes()
	if url == "" && len(data) == 0 {
		d.write("{}")
		return true
	}
	kind, err := d.resolver.FindMessageByURL(url)
	if err != nil || !utf8.ValidString(url) {
		return false
	}
	inner, err := d.unmarshal(data, kind.Descriptor(), d.meter)
	if err != nil {
		if !errors.As(err, new(invalidWire)) {
			d.err = err
		}
		return false
	}
	form := formOf(inner.Descriptor())
	if form == jsonForm && !d.isJSON(inner) {
		return false
	}
	length := len(d.out)
	d.write(`{"@type":`)
	d.text(url)
	if form == ordinaryForm {
		d.noteUnknown(inner)
		d.fields(inner)
	} else {
		d.member("value")
		d.message(inner)
	}
	d.write("}")
	if errors.Is(d.err, errDeepValue) {
		d.out, d.err = d.out[:length], nil
		return false
	}
	return true
}

// get returns the field with a number.
func get(m protoreflect.Message, number protoreflect.FieldNumber) protoreflect.Value {
	return m.Get(m.Descriptor().Fields().ByNumber(number))
}

// holdsJSON reports whether the values of a field are Structs, Values or ListValues.
func holdsJSON(f protoreflect.FieldDescriptor) bool {
	if f.IsMap() {
		f = f.MapValue()
	}
	return f.Message() != nil && formOf(f.Message()) == jsonForm
}

// isJSON reports whether JSON can express a Struct, a Value or a ListValue.
func (c *codec) isJSON(m protoreflect.Message) bool {
	valid := m.Descriptor().FullName() != valueName // a Value needs a field
	for f, v := range m.Range {
		valid = c.isJSONField(f, v)
	}
	return valid && !c.showsUnknown(m)
}

func (c *codec) isJSONField(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
	switch {
	case f.IsMap():
		for key, item := range v.Map().Range {
			if !utf8.ValidString(key.String()) || !c.isJSON(item.Message()) {
				return false
			}
		}
	case f.IsList():
		for i := range v.List().Len() {
			if !c.isJSON(v.List().Get(i).Message()) {
				return false
			}
		}
	case f.Message() != nil:
		return c.isJSON(v.Message())
	case f.Kind() == protoreflect.StringKind:
		return utf8.ValidString(v.String())
	case f.Kind() == protoreflect.DoubleKind:
		return !math.IsNaN(v.Float()) && !math.IsInf(v.Float(), 0)
	}
	return true
}
