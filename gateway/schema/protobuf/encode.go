package protobuf

import (
	"errors"
	"fmt"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/troupe/troupe/gateway/schema"
)

// encoding makes a message of JSON that the library has rejected, as it may have the forms of decode.go and readable.go.
//
// The library does not marshal a string that is not UTF-8, so a field with one is kept as bytes, among the message's unknown fields.
type encoding struct {
	*codec
	meter *schema.Meter
	depth int
	// asFields is set within a field whose name has fieldsSuffix.
	asFields bool
}

func (c *codec) readWithLibrary(text []byte, m protoreflect.Message) error {
	return protojson.UnmarshalOptions{Resolver: c.resolver, RecursionLimit: maxValueDepth}.Unmarshal(text, m.Interface())
}

func (c *codec) readAllForms(text []byte, m protoreflect.Message, meter *schema.Meter) error {
	shape := schema.ShapeOf(text)
	if err := meter.Charge(c.jsonCost(text) + 4*shape.Exponents); err != nil {
		return err
	}
	e := encoding{codec: c, meter: meter}
	return e.message(m, schema.NewTree(text, shape))
}

func (e *encoding) message(m protoreflect.Message, v schema.Tree) error {
	if e.depth > maxValueDepth {
		return errDeepValue
	}
	if err := e.meter.Charge(messageBytes); err != nil { // a number can stand for a message
		return err
	}
	e.depth++
	defer func() { e.depth-- }()
	switch form := formOf(m.Descriptor()); {
	case form == jsonForm && !e.asFields, (form == textForm || form == wrapperForm) && v.Kind() != "object":
		return e.readWithLibrary(v.Text(), m)
	case form == anyForm && memberOf(v, "@type") != nil:
		return e.any(m, v)
	case e.readable:
		if done, err := setReadable(m, v); done {
			return err
		}
	}
	return e.fields(m, v, false)
}

// memberOf returns a member of an object, or nil.
func memberOf(v schema.Tree, name string) schema.Tree {
	for member := range v.Parts() {
		if member.Name() == name {
			return member
		}
	}
	return nil
}

func (e *encoding) any(m protoreflect.Message, v schema.Tree) error {
	url := memberOf(v, "@type")
	kind, err := e.resolver.FindMessageByURL(url.Unquoted())
	if err != nil || url.Kind() != "string" {
		return fmt.Errorf(`the schema does not import the type %.200s: write its bytes, as in {"typeUrl": "...", "value": "base64"}`,
			url.Text())
	}
	inner, value := dynamicpb.NewMessage(kind.Descriptor()), memberOf(v, "value")
	if formOf(kind.Descriptor()) == ordinaryForm && (value == nil || kind.Descriptor().FullName() != emptyName) {
		err = e.fields(inner, v, true)
	} else {
		err = e.anyValue(inner, v)
	}
	if err != nil {
		return err
	}
	data, err := e.marshal(inner)
	setFields(m, url.Unquoted(), data)
	return err
}

// anyValue reads an Any of a well-known type, which has that type's form in a member.
func (e *encoding) anyValue(inner protoreflect.Message, v schema.Tree) error {
	for member := range v.Parts() {
		if member.Name() != "@type" && member.Name() != "value" {
			return fmt.Errorf("unknown field %.200q", member.Name())
		}
	}
	if memberOf(v, "value") == nil {
		return errors.New(`missing "value" field`)
	}
	return e.message(inner, memberOf(v, "value"))
}

// marshal returns the bytes of a part of the value. They are copied again for each level around it.
func (e *encoding) marshal(m protoreflect.Message) ([]byte, error) {
	data, err := proto.MarshalOptions{Deterministic: true, AllowPartial: true}.Marshal(m.Interface())
	if err != nil {
		return nil, err
	}
	return data, e.meter.Charge(2 * len(data))
}

// fields reads a message from an object with its fields.
func (e *encoding) fields(m protoreflect.Message, v schema.Tree, inAny bool) error {
	if v.Kind() != "object" {
		return fmt.Errorf("got %s, want an object for the message %s", v.Shown(), m.Descriptor().FullName())
	}
	seen := map[protoreflect.FullName]bool{}
	var additions []schema.Tree
	for member := range v.Parts() {
		f, asFields := e.fieldNamed(m.Descriptor(), member.Name()), false
		if name, cut := strings.CutSuffix(member.Name(), fieldsSuffix); f == nil && cut {
			f, asFields = e.fieldNamed(m.Descriptor(), name), true
		}
		switch {
		case inAny && member.Name() == "@type":
			continue
		case f == nil || asFields && !holdsJSON(f):
			additions = append(additions, member)
			continue
		case seen[f.FullName()]:
			return fmt.Errorf("duplicate field %.200q", member.Name())
		}
		seen[f.FullName()] = true
		if member.Kind() == "null" && !takesNull(f) {
			continue
		}
		if oneof := f.ContainingOneof(); oneof != nil {
			if seen[oneof.FullName()] {
				return fmt.Errorf("field %.200q: another field of the oneof %s is already set", member.Name(), oneof.FullName())
			}
			seen[oneof.FullName()] = true
		}
		within := *e
		within.asFields = e.asFields || asFields
		if err := within.field(m, f, member); err != nil {
			return schema.InField(member.Name(), err)
		}
	}
	for _, member := range additions {
		if err := e.addition(m, member); err != nil {
			return err
		}
	}
	return nil
}

// fieldNamed returns the field or the extension that a member names, or nil.
func (c *codec) fieldNamed(of protoreflect.MessageDescriptor, name string) protoreflect.FieldDescriptor {
	if strings.HasPrefix(name, "[") && strings.HasSuffix(name, "]") {
		x, err := c.resolver.FindExtensionByName(protoreflect.FullName(name[1 : len(name)-1]))
		if err != nil || x.TypeDescriptor().ContainingMessage().FullName() != of.FullName() {
			return nil
		}
		return x.TypeDescriptor()
	}
	if f := of.Fields().ByJSONName(name); f != nil {
		return f
	}
	return of.Fields().ByTextName(name)
}

// takesNull reports whether null is a value of a field. For other fields, it means that they are not set.
func takesNull(f protoreflect.FieldDescriptor) bool {
	return f.Message() != nil && f.Message().FullName() == valueName || f.Enum() != nil && f.Enum().FullName() == nullName
}

// addition reads a member that the readable rendering adds to the fields of a message.
func (e *encoding) addition(m protoreflect.Message, member schema.Tree) error {
	name, isPrecision := strings.CutSuffix(member.Name(), precisionSuffix)
	f := e.fieldNamed(m.Descriptor(), name)
	switch {
	case e.readable && member.Name() == unknownMember:
		return e.unknown(m, member)
	case !e.readable || !isPrecision || f == nil || f.IsList() || readableType(f.Message()) != confluentDecimalName || !m.Has(f):
		return fmt.Errorf("unknown field %.200q", member.Name())
	}
	return e.field(m.Mutable(f).Message(), f.Message().Fields().ByNumber(2), member)
}

// unknown adds fields that the schema does not declare. They must not replace those that it does.
func (e *encoding) unknown(m protoreflect.Message, v schema.Tree) error {
	data, err := scalar(protoreflect.BytesKind, v)
	if err != nil {
		return schema.InField(unknownMember, err)
	}
	alone, err := e.unmarshal(data.Bytes(), m.Descriptor(), e.meter)
	if err != nil {
		return schema.InField(unknownMember, err)
	}
	if len(alone.GetUnknown()) != len(data.Bytes()) {
		return fmt.Errorf("%s has a field that the message %s declares: write it by its name", unknownMember, m.Descriptor().FullName())
	}
	m.SetUnknown(append(m.GetUnknown(), data.Bytes()...))
	return nil
}

// field reads all values of a field.
func (e *encoding) field(m protoreflect.Message, f protoreflect.FieldDescriptor, v schema.Tree) error {
	switch {
	case f.IsMap():
		return e.entries(m, f, v)
	case f.IsList():
		return e.list(m, f, v)
	case f.Message() != nil:
		return e.message(m.Mutable(f).Message(), v)
	}
	value, err := scalarOf(f, v)
	if err != nil {
		return err
	}
	if needsBytes(f, v) {
		addBytes(m, f, []byte(value.String()))
	} else {
		m.Set(f, value)
	}
	return nil
}

// needsBytes reports whether a value is a string that the library may not marshal.
func needsBytes(f protoreflect.FieldDescriptor, v schema.Tree) bool {
	return f.Kind() == protoreflect.StringKind && v.Kind() == "object" && f.Syntax() != protoreflect.Proto2
}

// addBytes adds a value to a field without the library's checks.
func addBytes(m protoreflect.Message, f protoreflect.FieldDescriptor, value []byte) {
	m.SetUnknown(protowire.AppendBytes(protowire.AppendTag(m.GetUnknown(), f.Number(), protowire.BytesType), value))
}

func (e *encoding) list(m protoreflect.Message, f protoreflect.FieldDescriptor, v schema.Tree) error {
	if v.Kind() != "array" {
		return fmt.Errorf("got %s, want an array", v.Shown())
	}
	list, asBytes := m.Mutable(f).List(), false
	for item := range v.Parts() {
		if f.Message() != nil {
			if err := e.message(list.AppendMutable().Message(), item); err != nil {
				return err
			}
			continue
		}
		value, err := scalarOf(f, item)
		if err != nil {
			return err
		}
		asBytes = asBytes || needsBytes(f, item)
		if asBytes { // unknown fields come last, so the later items must follow there
			addBytes(m, f, []byte(value.String()))
		} else {
			list.Append(value)
		}
	}
	return nil
}

// entries reads a map from an object, or from an array of its entries.
func (e *encoding) entries(m protoreflect.Message, f protoreflect.FieldDescriptor, v schema.Tree) error {
	if v.Kind() != "object" && v.Kind() != "array" {
		return fmt.Errorf("got %s, want an object", v.Shown())
	}
	for part := range v.Parts() {
		entry := dynamicpb.NewMessage(f.Message())
		if err := e.entry(entry, f, part, v.Kind() == "array"); err != nil {
			return err
		}
		if len(entry.GetUnknown()) > 0 {
			data, err := e.marshal(entry)
			if err != nil {
				return err
			}
			addBytes(m, f, data)
			continue
		}
		if key := entry.Get(f.MapKey()).MapKey(); m.Get(f).Map().Has(key) {
			return fmt.Errorf("duplicate map key %.200q", key.String())
		}
		setEntry(m, f, entry)
	}
	return nil
}

func (e *encoding) entry(entry protoreflect.Message, f protoreflect.FieldDescriptor, v schema.Tree, hasKey bool) error {
	if hasKey {
		return e.fields(entry, v, false)
	}
	key, err := mapKey(f.MapKey().Kind(), v.Name())
	if err != nil {
		return err
	}
	entry.Set(f.MapKey(), key)
	return e.field(entry, f.MapValue(), v)
}
