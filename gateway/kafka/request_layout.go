package kafka

import (
	"bytes"
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// kmsg allocates an array as soon as it has read its length, and a map for each struct with a tagged field. So a request can take a
// hundred times its size, and is scanned before it is decoded (request_scan.go). That needs its layout, which kmsg does not
// export. It is derived from kmsg's encoder instead of being written down a second time: a field is part of a version if
// changing it changes the encoding.

// field is the layout of a value on the wire. Tagged fields are not listed.
type field struct {
	kind fieldKind
	// size is that of a fixedField, in bytes.
	size int
	// parts are the fields of a structField, or the one element of an arrayField or nullableField.
	parts []field
}

type fieldKind int8

const (
	fixedField fieldKind = iota
	stringField
	bytesField
	arrayField
	structField
	nullableField // a byte that is -1 for null, and else a struct
)

// layout is that of a request in one version.
type layout struct {
	body     *field
	flexible bool
}

func layoutOf(key, version int16) layout {
	req := kmsg.RequestForKey(key)
	req.SetVersion(version)
	body := describeField(req, reflect.ValueOf(req).Elem())
	return layout{&body, req.IsFlexible()}
}

// describeField returns the layout of v, which is a part of req that its version has.
func describeField(req kmsg.Request, v reflect.Value) field {
	switch t := v.Type(); {
	case isNullableStruct(t):
		changeValue(v)
		defer v.SetZero()
		return field{kind: nullableField, parts: []field{describeField(req, v.Elem())}}
	case t.Kind() == reflect.String, t.Kind() == reflect.Pointer:
		return field{kind: stringField}
	case t == reflect.TypeFor[[]byte]():
		return field{kind: bytesField}
	case t.Kind() == reflect.Slice:
		setOneElement(v)
		defer v.SetZero()
		return field{kind: arrayField, parts: []field{describeField(req, v.Index(0))}}
	case t.Kind() != reflect.Struct:
		return field{kind: fixedField, size: int(t.Size())}
	}
	all := field{kind: structField}
	for i := range v.NumField() {
		isVersion := v.Addr().Interface() == any(req) && v.Type().Field(i).Name == "Version"
		if !isVersion && isEncoded(req, v.Field(i)) {
			all.parts = append(all.parts, describeField(req, v.Field(i)))
		}
	}
	return all
}

func isNullableStruct(t reflect.Type) bool {
	return t.Kind() == reflect.Pointer && t.Elem().Kind() == reflect.Struct
}

// isEncoded reports whether the version of req has the field v, other than as a tagged field.
func isEncoded(req kmsg.Request, v reflect.Value) bool {
	if v.Kind() == reflect.Struct {
		return false // in requests, all of these are tagged
	}
	original := reflect.ValueOf(v.Interface())
	defer v.Set(original)
	before := req.AppendTo(nil)
	fixed := changeValue(v)
	after := req.AppendTo(nil)
	switch {
	case bytes.Equal(before, after):
		return false
	case fixed:
		return len(before) == len(after) // a tagged field is left out while it has its default
	case !req.IsFlexible(), isNullableStruct(v.Type()):
		return true
	}
	// The first difference is the field's length, which is now 1 and encoded as 2, or else the count of tagged fields.
	at := 0
	for before[at] == after[at] {
		at++
	}
	return after[at] == 2
}

// changeValue gives a field of variable size the length 1, and any other one another value. It reports whether the size is fixed.
func changeValue(v reflect.Value) (fixed bool) {
	switch v.Kind() {
	case reflect.String:
		v.SetString("x")
	case reflect.Pointer:
		if v.Set(reflect.New(v.Type().Elem())); !isNullableStruct(v.Type()) {
			v.Elem().SetString("x")
		}
	case reflect.Slice:
		setOneElement(v)
	case reflect.Bool:
		v.SetBool(!v.Bool())
		return true
	case reflect.Uint16:
		v.SetUint(v.Uint() + 1)
		return true
	case reflect.Float64:
		v.SetFloat(v.Float() + 1)
		return true
	case reflect.Array:
		v.Index(0).SetUint(1)
		return true
	default:
		v.SetInt(v.Int() + 1)
		return true
	}
	return false
}

// setOneElement gives a slice one element. A struct gets its defaults, with which it has no tagged fields.
func setOneElement(slice reflect.Value) {
	slice.Set(reflect.MakeSlice(slice.Type(), 1, 1))
	if element, ok := slice.Index(0).Addr().Interface().(interface{ Default() }); ok {
		element.Default()
	}
}
