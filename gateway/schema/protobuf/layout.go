package protobuf

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// layout indexes the fields of a type of messages. The compiler's descriptors search them one by one, and a value of a few kilobytes can
// have thousands of messages of a type with thousands of fields.
type layout struct {
	byNumber map[protoreflect.FieldNumber]protoreflect.FieldDescriptor
	// implicit are the fields without presence, which are printed even if they are not set.
	implicit []protoreflect.FieldDescriptor
}

func (c *codec) layoutOf(of protoreflect.MessageDescriptor) *layout {
	if known, ok := c.layouts.Load(of); ok {
		return known.(*layout)
	}
	declared := of.Fields()
	l := &layout{byNumber: make(map[protoreflect.FieldNumber]protoreflect.FieldDescriptor, declared.Len())}
	for i := range declared.Len() {
		f := declared.Get(i)
		if l.byNumber[f.Number()] == nil {
			l.byNumber[f.Number()] = f
		}
		if !f.HasPresence() {
			l.implicit = append(l.implicit, f)
		}
	}
	c.layouts.Store(of, l)
	return l
}

// printedFields returns the fields that the JSON of a message has: in the order of their declaration, and then its extensions.
func (c *codec) printedFields(m protoreflect.Message) []protoreflect.FieldDescriptor {
	l := c.layoutOf(m.Descriptor())
	if len(l.implicit) == len(l.byNumber) && m.Descriptor().ExtensionRanges().Len() == 0 {
		return l.implicit
	}
	var declared, extensions []protoreflect.FieldDescriptor
	for f := range m.Range {
		if f.IsExtension() {
			extensions = append(extensions, f)
		} else if f.HasPresence() {
			declared = append(declared, f)
		}
	}
	declared = append(declared, l.implicit...)
	slices.SortFunc(declared, func(a, b protoreflect.FieldDescriptor) int { return cmp.Compare(a.Index(), b.Index()) })
	slices.SortFunc(extensions, func(a, b protoreflect.FieldDescriptor) int { return cmp.Compare(a.FullName(), b.FullName()) })
	return append(declared, extensions...)
}
