package protobuf

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe/troupe/gateway/http/registry/schema"
)

// A value begins with the way to its message: how many indexes there are, and those of the message in the file, of the one in that,
// and so on. The first message is a single 0.
//
// Each map field declares a nested message, its entry. Serializers that work on compiled files count entries, those that work on text
// count only what is written, and schemas that differ in the place of their entries share an id. So beside maps, an index can mean
// several messages, and the value has to tell which.

var errNoMessage = errors.New("the value begins with indexes of a message that the schema does not have")

// message finds the type of a value, and returns the bytes that follow the indexes.
func (c *codec) message(data []byte, meter *schema.Meter) (protoreflect.MessageDescriptor, []byte, error) {
	next := func() int {
		n, size := binary.Varint(data)
		if size <= 0 || n < 0 || n > 1<<20 {
			return -1
		}
		data = data[size:]
		return int(n)
	}
	count := next()
	if count < 0 || count > maxDepth {
		return nil, nil, errNoMessage
	}
	first := 0
	if count > 0 {
		first = next()
	}
	if first < 0 || first >= c.file.Messages().Len() {
		return nil, nil, errNoMessage
	}
	all := []candidate{{c.file.Messages().Get(first), true}}
	for range count - 1 {
		var inner []candidate
		index := next()
		for _, outer := range all {
			inner = append(inner, outer.nested(index)...)
		}
		all = inner
	}
	found, err := choose(all, data, meter)
	return found, data, err
}

// candidate is a message that indexes can mean. It is certain if they do so whether or not entries are counted.
type candidate struct {
	message protoreflect.MessageDescriptor
	certain bool
}

func (c candidate) nested(index int) []candidate {
	declared := c.message.Messages()
	var written []protoreflect.MessageDescriptor
	for i := range declared.Len() {
		if !declared.Get(i).IsMapEntry() {
			written = append(written, declared.Get(i))
		}
	}
	var all []candidate
	entries := declared.Len() - len(written)
	for i := max(0, index-entries); i <= index && i < len(written); i++ {
		all = append(all, candidate{written[i], c.certain && i == index && declared.Get(i) == written[i]})
	}
	return all
}

// choose returns the candidate that has the fields of a value. It does not guess.
func choose(all []candidate, data []byte, meter *schema.Meter) (protoreflect.MessageDescriptor, error) {
	switch len(all) {
	case 0:
		return nil, errNoMessage
	case 1:
		return all[0].message, nil
	}
	defer meter.ReleaseTo(meter.Used())
	var fitting []candidate
	for _, c := range all {
		if err := meter.Charge(itemBytes + len(data)*(1+c.message.Fields().Len()/16)); err != nil { // it bounds the time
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

func wireType(f protoreflect.FieldDescriptor) protowire.Type {
	switch encodingOf(f) {
	case "varint", "zigzag":
		return protowire.VarintType
	case "fixed32", "float":
		return protowire.Fixed32Type
	case "fixed64", "double":
		return protowire.Fixed64Type
	case "group":
		return protowire.StartGroupType
	}
	return protowire.BytesType
}
