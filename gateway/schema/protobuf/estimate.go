package protobuf

import (
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe/troupe/gateway/schema"
)

// estimate counts the bytes of a message's JSON before it is written: a byte of the message can stand for a name, and an empty message
// for the defaults of all its fields. Characters that JSON escapes are counted once.
type estimate struct {
	codec    *codec
	meter    *schema.Meter
	err      error // of the meter, or of the message in an Any
	left     int
	defaults map[protoreflect.FullName]int
}

const (
	// scalarBytes is about what a number, a boolean, or the signs around a value take.
	scalarBytes = 12
	anyName     = "google.protobuf.Any"
)

// message reports whether a message fits in the remaining budget.
func (e *estimate) message(m protoreflect.Message, depth int) bool {
	if depth > maxValueDepth {
		return false
	}
	if e.left -= e.empty(m.Descriptor()); e.left < 0 {
		return false
	}
	if m.Descriptor().FullName() == anyName {
		return e.packed(m, depth)
	}
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		e.left -= len(f.JSONName()) + scalarBytes
		switch {
		case f.IsMap():
			v.Map().Range(func(k protoreflect.MapKey, v protoreflect.Value) bool {
				e.left -= len(k.String()) + scalarBytes
				return e.value(f.MapValue(), v, depth)
			})
		case f.IsList():
			for i := range v.List().Len() {
				if !e.value(f, v.List().Get(i), depth) {
					break
				}
			}
		default:
			e.value(f, v, depth)
		}
		return e.left >= 0
	})
	return e.left >= 0
}

func (e *estimate) value(f protoreflect.FieldDescriptor, v protoreflect.Value, depth int) bool {
	switch f.Kind() {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		if !e.message(v.Message(), depth+1) {
			e.left = -1
		}
	case protoreflect.StringKind:
		e.left -= len(v.String())
	case protoreflect.BytesKind:
		e.left -= len(v.Bytes()) * 4 / 3
	case protoreflect.EnumKind:
		e.left -= nameBytes(f, v)
	}
	e.left -= scalarBytes
	return e.left >= 0
}

// nameBytes returns the length of the name of an enum's value, or 0 if it has none.
func nameBytes(f protoreflect.FieldDescriptor, v protoreflect.Value) int {
	if named := f.Enum().Values().ByNumber(v.Enum()); named != nil {
		return len(named.Name())
	}
	return 0
}

// empty returns what a message takes in which no field is set.
func (e *estimate) empty(d protoreflect.MessageDescriptor) int {
	if n, ok := e.defaults[d.FullName()]; ok {
		return n
	}
	n := 2
	for i := range d.Fields().Len() {
		if f := d.Fields().Get(i); !f.HasPresence() {
			n += len(f.JSONName()) + scalarBytes
			if f.Enum() != nil && !f.IsList() {
				n += nameBytes(f, f.Default())
			}
		}
	}
	if e.defaults == nil {
		e.defaults = map[protoreflect.FullName]int{}
	}
	e.defaults[d.FullName()] = n
	return n
}

// packed counts the message in an Any, which is decoded only when the JSON is written.
func (e *estimate) packed(m protoreflect.Message, depth int) bool {
	fields := m.Descriptor().Fields()
	url, data := m.Get(fields.ByNumber(1)).String(), m.Get(fields.ByNumber(2)).Bytes()
	kind, err := e.codec.resolver.FindMessageByURL(url)
	if err != nil {
		return true // writing it fails, and says why
	}
	inner := kind.New()
	if err := e.codec.unmarshal(data, inner.Interface(), e.meter); err != nil { // writing it may not fail: that allows more levels
		e.err = err
		return false
	}
	e.left -= len(url)
	return e.message(inner, depth+1)
}
