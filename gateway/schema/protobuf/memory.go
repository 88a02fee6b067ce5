package protobuf

import (
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/troupe/troupe/gateway/schema"
)

// The memory for schemas, in bytes.
const (
	compilerBytes = 128 << 10 // the compiler and the files that it knows
	compiledBytes = 330       // a byte of a compiled file that is printed as text
	optionBytes   = 2000      // a byte of its custom options, which can stand for a full name
	textBytes     = 20        // a byte of a text
	tokenBytes    = 600
	mapBytes      = 2000 // the message that a map field declares
)

// textCost estimates the memory for parsing and compiling a file, without its full names.
func textCost(text string) int {
	cost := 32<<10 + textBytes*len(text) + 100*(strings.Count(text, `"`)+strings.Count(text, "'"))
	var statement extensions
	for text = skipQuoted(text); text != ""; text = skipQuoted(text) {
		size := 1
		for isWord(text[0]) && size < len(text) && isWord(text[size]) {
			size++
		}
		if token := text[:size]; token[0] > ' ' {
			cost += tokenBytes + statement.add(token, len(text))
			if token == "map" {
				cost += mapBytes
			}
		}
		text = text[size:]
	}
	return cost
}

// extensions follows a statement like "extensions 1, 5 to 9 [options]", of which each range gets a copy of the options.
type extensions struct {
	ranges   int // 0 outside of such a statement
	brackets int
	left     int // the bytes from the previous token on
}

// add returns the memory for the copies of a token, and of the strings before it. left is the length of the text from the token on.
func (e *extensions) add(token string, left int) (cost int) {
	if e.brackets > 0 {
		cost = (e.ranges - 1) * (100 + 4*(e.left-left))
	}
	e.left = left
	switch {
	case token == "[" && e.ranges > 0:
		e.brackets++
	case token == "]" && e.brackets > 0:
		e.brackets--
	case e.brackets > 0:
	case token == "extensions":
		e.ranges++
	case token == "," && e.ranges > 0:
		e.ranges++
	case token == ";":
		e.ranges = 0
	}
	return cost
}

// namesCost estimates the memory for the full names in a file: of each declaration, and of the type of each field.
func namesCost(file *descriptorpb.FileDescriptorProto) int {
	top := &descriptorpb.DescriptorProto{NestedType: file.MessageType, EnumType: file.EnumType, Extension: file.Extension}
	count, longest := countNames(top, len(file.GetPackage()))
	for _, s := range file.Service {
		count += 1 + 3*len(s.Method)
	}
	return 3 * count * longest
}

func countNames(m *descriptorpb.DescriptorProto, scope int) (count, longest int) {
	count, longest = 1+2*len(m.Field)+3*len(m.Extension)+len(m.OneofDecl), scope
	for _, e := range m.EnumType {
		count += 1 + len(e.Value)
	}
	for _, nested := range m.NestedType {
		n, l := countNames(nested, scope+1+len(nested.GetName()))
		count, longest = count+n, max(longest, l)
	}
	return count, longest
}

// The memory for values, in bytes.
const (
	messageBytes = 350
	fieldBytes   = 350 // a field that is set
	itemBytes    = 80  // an item of a list
	stringBytes  = 20  // a byte of a string, which can be six in JSON
	jsonBytes    = 8   // a byte of the JSON that is written
)

// jsonCost estimates the memory for encoding a value.
func (c *codec) jsonCost(text []byte) int {
	s := schema.ShapeOf(text)
	cost := s.Decoded() + fieldBytes*s.Members
	if c.structs {
		cost += (messageBytes + fieldBytes) * (s.Values + s.Objects + s.Arrays)
	}
	return cost
}

// wireCost estimates the memory for decoding a message. It ends where the bytes are invalid, as the decoder does.
func (c *codec) wireCost(data []byte, of protoreflect.MessageDescriptor, depth int) int {
	cost := messageBytes
	var field protoreflect.FieldDescriptor
	for last := protowire.Number(0); len(data) > 0 && depth <= maxValueDepth; {
		number, kind, size := protowire.ConsumeField(data)
		if size < 0 {
			break
		}
		if number != last {
			last, field, cost = number, c.field(of, number), cost+fieldBytes
		}
		cost += itemBytes + of.Fields().Len()/4 // the decoder searches the fields, so this bounds its time
		_, _, tag := protowire.ConsumeTag(data)
		value := data[tag:size]
		if data = data[size:]; kind == protowire.BytesType {
			value, _ = protowire.ConsumeBytes(value)
		}
		switch {
		case field == nil:
			cost += 4 * size
		case field.Message() != nil:
			cost += c.wireCost(value, field.Message(), depth+1)
		case field.Kind() == protoreflect.StringKind:
			cost += stringBytes * len(value)
		case field.Kind() == protoreflect.BytesKind:
			cost += 4 * len(value)
		case kind == protowire.BytesType:
			cost += itemBytes * packedItems(field.Kind(), value)
		}
	}
	return cost
}

// field returns the field or the extension with a number, or nil.
func (c *codec) field(of protoreflect.MessageDescriptor, number protowire.Number) protoreflect.FieldDescriptor {
	if f := c.layoutOf(of).byNumber[number]; f != nil || !of.ExtensionRanges().Has(number) {
		return f
	}
	if x, err := c.resolver.FindExtensionByNumber(of.FullName(), number); err == nil {
		return x.TypeDescriptor()
	}
	return nil
}

// packedItems returns at least the number of items in a packed list.
func packedItems(kind protoreflect.Kind, data []byte) (n int) {
	switch kind {
	case protoreflect.FloatKind, protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind:
		return len(data) / 4
	case protoreflect.DoubleKind, protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind:
		return len(data) / 8
	}
	for _, b := range data {
		if b < 0x80 {
			n++
		}
	}
	return n
}
