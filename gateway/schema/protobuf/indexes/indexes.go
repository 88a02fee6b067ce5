// Package indexes reads and writes the message indexes of Confluent's wire format for Protobuf. It needs no compiler.
//
// A value begins with the way to its message: how many indexes there are, and those of the message in the file, of the one in that,
// and so on. The first message is a single 0.
//
// Each map field declares a nested message, its entry. Serializers that work on compiled files count entries, those that work on text
// count only what is written, and schemas that differ in the place of their entries share an id. So beside maps, an index can mean
// several messages, and the value has to tell which.
package indexes

import (
	"encoding/binary"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe/troupe/gateway/schema"
)

const (
	// deepest is the most indexes that are read. No schema nests its messages deeper.
	deepest = 64
	// candidateBytes is the memory of a candidate.
	candidateBytes = 80
)

var errNoMessage = errors.New("the value begins with indexes of a message that the schema does not have")

// Read finds the type of a value, and returns the bytes that follow the indexes. If the value can be of several types, the
// expected one wins; it may be "".
func Read(file protoreflect.FileDescriptor, data []byte, expected protoreflect.FullName, meter *schema.Meter,
) (protoreflect.MessageDescriptor, []byte, error) {
	next := func() int {
		n, size := binary.Varint(data)
		if size <= 0 || n < 0 || n > 1<<20 {
			return -1
		}
		data = data[size:]
		return int(n)
	}
	count := next()
	if count < 0 || count > deepest {
		return nil, nil, errNoMessage
	}
	first := 0
	if count > 0 {
		first = next()
	}
	if first < 0 || first >= file.Messages().Len() {
		return nil, nil, errNoMessage
	}
	all := []candidate{{file.Messages().Get(first), true}}
	for range count - 1 {
		var inner []candidate
		index := next()
		for _, outer := range all {
			inner = append(inner, outer.nested(index)...)
		}
		all = inner
	}
	found, err := choose(all, data, expected, meter)
	return found, data, err
}

// candidate is a message that indexes can mean. It is certain if they do so whether or not entries are counted.
type candidate struct {
	message protoreflect.MessageDescriptor
	certain bool
}

func (c candidate) nested(index int) []candidate {
	declared, written := c.message.Messages(), writtenIn(c.message)
	var all []candidate
	entries := declared.Len() - len(written)
	for i := max(0, index-entries); i <= index && i < len(written); i++ {
		all = append(all, candidate{written[i], c.certain && i == index && declared.Get(i) == written[i]})
	}
	return all
}

// choose returns the candidate that has the fields of a value. It does not guess.
func choose(all []candidate, data []byte, expected protoreflect.FullName, meter *schema.Meter) (protoreflect.MessageDescriptor, error) {
	switch len(all) {
	case 0:
		return nil, errNoMessage
	case 1:
		return all[0].message, nil
	}
	defer meter.ReleaseTo(meter.Used())
	var fitting []candidate
	for _, c := range all {
		if err := meter.Charge(candidateBytes + len(data)*(1+c.message.Fields().Len()/16)); err != nil { // it bounds the time
			return nil, err
		}
		if hasFields(c.message, data) {
			fitting = append(fitting, c)
		}
	}
	if len(fitting) == 0 {
		fitting = all
	}
	if i := slices.IndexFunc(fitting, func(c candidate) bool { return c.certain }); i >= 0 || len(fitting) == 1 {
		return fitting[max(0, i)].message, nil
	}
	if i := slices.IndexFunc(fitting, func(c candidate) bool { return c.message.FullName() == expected }); i >= 0 {
		return fitting[i].message, nil
	}
	return nil, fmt.Errorf("the value can be a %s or a %s, as serializers differ in whether indexes count map fields; register a "+
		"version in which these are top-level messages", fitting[0].message.FullName(), fitting[1].message.FullName())
}

// hasFields reports whether a message declares all fields of a value, with their wire types.
func hasFields(m protoreflect.MessageDescriptor, data []byte) bool {
	for len(data) > 0 {
		number, kind, size := protowire.ConsumeField(data)
		if size < 0 {
			return false
		}
		data = data[size:]
		f := m.Fields().ByNumber(number)
		if f == nil && !m.ExtensionRanges().Has(number) || f != nil && kind != wireType(f) && (!f.IsList() || kind != protowire.BytesType) {
			return false
		}
	}
	return true
}

// SameWireType reports whether the values of two fields are framed alike.
func SameWireType(a, b protoreflect.FieldDescriptor) bool { return wireType(a) == wireType(b) }

func wireType(f protoreflect.FieldDescriptor) protowire.Type {
	switch f.Kind() {
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		return protowire.BytesType
	case protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind, protoreflect.FloatKind:
		return protowire.Fixed32Type
	case protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind, protoreflect.DoubleKind:
		return protowire.Fixed64Type
	case protoreflect.GroupKind:
		return protowire.StartGroupType
	}
	return protowire.VarintType
}

// DependOnText reports whether the indexes of a message can depend on how the text of its file writes maps.
func DependOnText(m protoreflect.MessageDescriptor) bool {
	outer, nested := m.Parent().(protoreflect.MessageDescriptor)
	return nested && (len(writtenIn(outer)) < outer.Messages().Len() || DependOnText(outer))
}

// Append appends the indexes of a message as Java's deserializer reads them, which counts the messages in the registry's text of the
// file. So an entry counts if that text declares it, as those do that Java's serializer registers, and not if it has map<K, V>.
func Append(to []byte, m protoreflect.MessageDescriptor, text string) []byte {
	var path []int64
	for outer, nested := m.Parent().(protoreflect.MessageDescriptor); nested; outer, nested = m.Parent().(protoreflect.MessageDescriptor) {
		path, m = append(path, position(m, outer, text)), outer
	}
	if len(path) == 0 && m.Index() == 0 {
		return append(to, 0)
	}
	path = append(path, int64(m.Index()))
	to = binary.AppendVarint(to, int64(len(path)))
	for _, index := range slices.Backward(path) {
		to = binary.AppendVarint(to, index)
	}
	return to
}

func position(m, outer protoreflect.MessageDescriptor, text string) (n int64) {
	for i := range m.Index() {
		before := outer.Messages().Get(i)
		if !before.IsMapEntry() || regexp.MustCompile(`\bmessage\s+`+regexp.QuoteMeta(string(before.Name()))+`\s*\{`).MatchString(text) {
			n++
		}
	}
	return n
}

// writtenIn returns the nested messages that are not entries.
func writtenIn(outer protoreflect.MessageDescriptor) (written []protoreflect.MessageDescriptor) {
	for i := range outer.Messages().Len() {
		if m := outer.Messages().Get(i); !m.IsMapEntry() {
			written = append(written, m)
		}
	}
	return written
}

// Named returns the message of a file that has this full name, or nil.
func Named(file protoreflect.FileDescriptor, name protoreflect.FullName) protoreflect.MessageDescriptor {
	path := string(name)
	if file.Package() != "" {
		path = strings.TrimPrefix(path, string(file.Package())+".")
	}
	var found protoreflect.MessageDescriptor
	scope := file.Messages()
	for part := range strings.SplitSeq(path, ".") {
		if found = scope.ByName(protoreflect.Name(part)); found == nil || found.IsMapEntry() {
			return nil
		}
		scope = found.Messages()
	}
	if found.FullName() != name {
		return nil
	}
	return found
}
