package protobuf

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe/troupe/gateway/schema"
)

// Problems implements schema.Schema. Messages are found by their names, and fields by their numbers.
func (s parsed) Problems(writer schema.Schema, m *schema.Meter) ([]string, error) {
	c := &comparison{meter: m, seen: map[[2]protoreflect.MessageDescriptor]bool{},
		numbers: map[protoreflect.MessageDescriptor]map[protoreflect.FieldNumber]protoreflect.FieldDescriptor{}}
	w := writer.(parsed)
	c.opaque = [2]map[protoreflect.FullName]string{s.opaque, w.opaque}
	if s.file.Package() != w.file.Package() {
		c.report("the package was %q and is now %q", w.file.Package(), s.file.Package())
	}
	c.declared(s.file.Messages(), w.file.Messages())
	return c.found, c.err
}

// maxProblems bounds how many problems are reported.
const maxProblems = 20

type comparison struct {
	meter *schema.Meter
	err   error // of the meter
	seen  map[[2]protoreflect.MessageDescriptor]bool
	found []string
	// opaque has the fields of unknown types, of the reader and of the writer.
	opaque [2]map[protoreflect.FullName]string
	// numbers has the fields of messages, since finding one among many takes the compiler's descriptors long.
	numbers map[protoreflect.MessageDescriptor]map[protoreflect.FieldNumber]protoreflect.FieldDescriptor
}

// byNumber returns the fields of a message.
func (c *comparison) byNumber(m protoreflect.MessageDescriptor) map[protoreflect.FieldNumber]protoreflect.FieldDescriptor {
	all := c.numbers[m]
	if all == nil {
		all = map[protoreflect.FieldNumber]protoreflect.FieldDescriptor{}
		for i := range m.Fields().Len() {
			all[m.Fields().Get(i).Number()] = m.Fields().Get(i)
		}
		c.numbers[m] = all
	}
	return all
}

func (c *comparison) report(format string, args ...any) {
	if len(c.found) < maxProblems {
		c.found = append(c.found, fmt.Sprintf(format, args...))
	}
}

// declared compares the messages that two files or messages declare. Each may be what records hold.
func (c *comparison) declared(readers, writers protoreflect.MessageDescriptors) {
	byName := map[protoreflect.Name]protoreflect.MessageDescriptor{}
	for i := range readers.Len() {
		byName[readers.Get(i).Name()] = readers.Get(i)
	}
	for i := range writers.Len() {
		w := writers.Get(i)
		if w.IsMapEntry() {
			continue
		}
		r := byName[w.Name()]
		if r == nil {
			c.report("the message %s was removed", w.FullName())
			continue
		}
		c.messages(r, w)
		c.declared(r.Messages(), w.Messages())
	}
}

func (c *comparison) messages(r, w protoreflect.MessageDescriptor) {
	if c.seen[[2]protoreflect.MessageDescriptor{r, w}] || c.err != nil {
		return
	}
	// Any two messages can become a pair, each below the one before. The charge for fields also bounds the time.
	const perPair, perField, perLevel = 150, 50, 2 << 10
	if c.err = c.meter.Charge(perPair + perField*(r.Fields().Len()+w.Fields().Len()) + perLevel); c.err != nil {
		return
	}
	defer c.meter.Release(perLevel)
	c.seen[[2]protoreflect.MessageDescriptor{r, w}] = true
	reads, writes := c.byNumber(r), c.byNumber(w)
	remaining := remainingOneofs(r, w, reads)
	for i := range w.Fields().Len() {
		written := w.Fields().Get(i)
		switch read, oneof := reads[written.Number()], oneofOf(written); {
		case read != nil:
			c.fields(read, written)
		case written.Cardinality() == protoreflect.Required:
			c.report("the required field %s was removed", written.FullName())
		case oneof != nil && remaining[oneof.Name()]:
			c.report("%s: the field %d left the oneof %s, whose readers could not tell what is set", w.FullName(),
				written.Number(), oneof.Name())
		}
	}
	for i := range r.Fields().Len() {
		read := r.Fields().Get(i)
		written := writes[read.Number()]
		if read.Cardinality() == protoreflect.Required && (written == nil || written.Cardinality() != protoreflect.Required) {
			c.report("%s is required, and was not", read.FullName())
		}
	}
	c.oneofs(r, w)
}

// remainingOneofs returns the names of the writer's oneofs of which the reader has the name or a field.
func remainingOneofs(r, w protoreflect.MessageDescriptor, reads map[protoreflect.FieldNumber]protoreflect.FieldDescriptor,
) map[protoreflect.Name]bool {
	all := map[protoreflect.Name]bool{}
	for i := range r.Oneofs().Len() {
		all[r.Oneofs().Get(i).Name()] = true
	}
	for i := range w.Fields().Len() {
		if f := w.Fields().Get(i); oneofOf(f) != nil && reads[f.Number()] != nil {
			all[oneofOf(f).Name()] = true
		}
	}
	return all
}

// oneofs finds fields that could be set together, and now are in one oneof, which keeps only the last.
func (c *comparison) oneofs(r, w protoreflect.MessageDescriptor) {
	before := map[protoreflect.OneofDescriptor]protoreflect.Descriptor{} // what has become a oneof
	for i := range r.Fields().Len() {
		read := r.Fields().Get(i)
		oneof, written := oneofOf(read), c.byNumber(w)[read.Number()]
		if oneof == nil || written == nil {
			continue
		}
		var was protoreflect.Descriptor = written
		if o := oneofOf(written); o != nil {
			was = o
		}
		if other := before[oneof]; other != nil && other != was {
			c.report("%s: fields that could be set together are now in the oneof %s", r.FullName(), oneof.Name())
		}
		before[oneof] = was
	}
}

// oneofOf returns the oneof that a field is in, or nil. An optional field is in none, although compilers say so.
func oneofOf(f protoreflect.FieldDescriptor) protoreflect.OneofDescriptor {
	if o := f.ContainingOneof(); o != nil && !o.IsSynthetic() {
		return o
	}
	return nil
}

func (c *comparison) fields(r, w protoreflect.FieldDescriptor) {
	reads, writes := encodingOf(r), encodingOf(w)
	switch {
	case c.opaque[0][r.FullName()] != "" && !isScalar(w, c.opaque[1]), c.opaque[1][w.FullName()] != "" && !isScalar(r, c.opaque[0]):
	case reads != writes || r.IsMap() != w.IsMap():
		c.report("%s (field %d): the type was %s and is now %s", r.FullName(), r.Number(), typeOf(w), typeOf(r))
	case r.Message() != nil && w.Message() != nil:
		if !r.IsMap() && localName(r) != localName(w) {
			c.report("%s (field %d): the type was %s and is now %s", r.FullName(), r.Number(), typeOf(w), typeOf(r))
		}
		c.messages(r.Message(), w.Message())
	case r.IsList() != w.IsList() && reads != "bytes":
		c.report("%s (field %d): it is repeated in one of the schemas, and not in the other", r.FullName(), r.Number())
	case w.Cardinality() == protoreflect.Required && r.Cardinality() == protoreflect.Optional && reads != "bytes":
		c.report("%s (field %d): it was required and is now optional", r.FullName(), r.Number())
	}
}

// isScalar reports whether a field's type is not one with a name, which an unknown type could be.
func isScalar(f protoreflect.FieldDescriptor, opaque map[protoreflect.FullName]string) bool {
	return f.Message() == nil && f.Enum() == nil && opaque[f.FullName()] == ""
}

// localName returns the name of a field's message without its package, in which an imported message may differ.
func localName(f protoreflect.FieldDescriptor) string {
	return strings.TrimPrefix(string(f.Message().FullName()), string(f.Message().ParentFile().Package())+".")
}

// encodingOf returns the same name for types that can read each other's values.
func encodingOf(f protoreflect.FieldDescriptor) string {
	switch f.Kind() {
	case protoreflect.Int32Kind, protoreflect.Int64Kind, protoreflect.Uint32Kind, protoreflect.Uint64Kind, protoreflect.BoolKind,
		protoreflect.EnumKind:
		return "varint"
	case protoreflect.Sint32Kind, protoreflect.Sint64Kind:
		return "zigzag"
	case protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind:
		return "fixed32"
	case protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind:
		return "fixed64"
	case protoreflect.StringKind, protoreflect.BytesKind:
		return "bytes"
	}
	return f.Kind().String()
}

func typeOf(f protoreflect.FieldDescriptor) string {
	switch {
	case f.IsMap():
		return "a map"
	case f.Message() != nil:
		return string(f.Message().FullName())
	case f.Enum() != nil:
		return string(f.Enum().FullName())
	}
	return strings.TrimSuffix(f.Kind().String(), "Kind")
}
