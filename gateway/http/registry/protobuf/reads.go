package protobuf

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe/troupe/gateway/http/registry/schema"
)

// Problems implements schema.Schema. Messages are found by their names, and fields by their numbers.
func (s parsed) Problems(writer schema.Schema, m *schema.Meter) ([]string, error) {
	c := &comparison{meter: m, seen: map[[2]protoreflect.MessageDescriptor]bool{},
		numbers: map[protoreflect.MessageDescriptor]map[protoreflect.FieldNumber]protoreflect.FieldDescriptor{}}
	c.declared(s.file.Messages(), writer.(parsed).file.Messages())
	return c.found, c.err
}

// maxProblems bounds how many problems are reported.
const maxProblems = 20

type comparison struct {
	meter *schema.Meter
	err   error // of the meter
	seen  map[[2]protoreflect.MessageDescriptor]bool
	found []string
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
	for i := range w.Fields().Len() {
		written := w.Fields().Get(i)
		if read := reads[written.Number()]; read != nil {
			c.fields(read, written)
		} else if oneof := oneofOf(written); oneof != nil {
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
	case reads != writes:
		c.report("%s (field %d): the type was %s and is now %s", r.FullName(), r.Number(), typeOf(w), typeOf(r))
	case r.Message() != nil && w.Message() != nil:
		c.messages(r.Message(), w.Message())
	case r.IsList() != w.IsList() && reads != "bytes":
		c.report("%s (field %d): it is repeated in one of the schemas, and not in the other", r.FullName(), r.Number())
	}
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
	case f.Message() != nil:
		return string(f.Message().FullName())
	case f.Enum() != nil:
		return string(f.Enum().FullName())
	}
	return strings.TrimSuffix(f.Kind().String(), "Kind")
}
