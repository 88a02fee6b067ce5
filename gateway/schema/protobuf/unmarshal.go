package protobuf

import (
	"errors"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/troupe/troupe/gateway/schema"
)

// invalidWire is the error for bytes that are not a message of their type.
type invalidWire struct{ error }

// unmarshal reads a message. Unlike the library, it accepts strings that are not UTF-8, which some producers write.
func (c *codec) unmarshal(data []byte, of protoreflect.MessageDescriptor, meter *schema.Meter) (protoreflect.Message, error) {
	cost := c.wireCost(data, of, 0)
	if err := meter.Charge(cost); err != nil {
		return nil, err
	}
	m := dynamicpb.NewMessage(of)
	invalid := c.mergeWithLibrary(data, m)
	if invalid == nil {
		return m, nil
	}
	if err := meter.Charge(cost); err != nil {
		return nil, err
	}
	m = dynamicpb.NewMessage(of)
	if c.merge(data, m, 0) != nil {
		return nil, invalidWire{invalid}
	}
	return m, nil
}

func (c *codec) mergeWithLibrary(data []byte, m protoreflect.Message) error {
	options := proto.UnmarshalOptions{Resolver: c.resolver, RecursionLimit: maxValueDepth, AllowPartial: true, Merge: true}
	return options.Unmarshal(data, m.Interface())
}

// merge reads the fields that are or may contain strings, and leaves the others to the library.
func (c *codec) merge(data []byte, m protoreflect.Message, depth int) (err error) {
	for len(data) > 0 && err == nil {
		number, kind, size := protowire.ConsumeField(data)
		if size < 0 || depth >= maxValueDepth {
			return errors.New("the bytes are not a valid message")
		}
		_, _, tag := protowire.ConsumeTag(data)
		switch f := c.field(m.Descriptor(), number); {
		case f != nil && kind == protowire.BytesType && (f.Kind() == protoreflect.StringKind || f.Kind() == protoreflect.MessageKind):
			value, _ := protowire.ConsumeBytes(data[tag:])
			err = c.mergeField(value, m, f, depth)
		case f != nil && kind == protowire.StartGroupType && f.Kind() == protoreflect.GroupKind:
			value, _ := protowire.ConsumeGroup(number, data[tag:])
			err = c.mergeField(value, m, f, depth)
		default:
			err = c.mergeWithLibrary(data[:size], m)
		}
		data = data[size:]
	}
	return err
}

func (c *codec) mergeField(value []byte, m protoreflect.Message, f protoreflect.FieldDescriptor, depth int) error {
	switch {
	case f.IsMap():
		entry := dynamicpb.NewMessage(f.Message())
		if err := c.merge(value, entry, depth+1); err != nil {
			return err
		}
		setEntry(m, f, entry)
	case f.Message() != nil && f.IsList():
		return c.merge(value, m.Mutable(f).List().AppendMutable().Message(), depth+1)
	case f.Message() != nil:
		return c.merge(value, m.Mutable(f).Message(), depth+1)
	case f.IsList():
		m.Mutable(f).List().Append(protoreflect.ValueOfString(string(value)))
	default:
		m.Set(f, protoreflect.ValueOfString(string(value)))
	}
	return nil
}

// setEntry adds an entry to the map in the field f.
func setEntry(m protoreflect.Message, f protoreflect.FieldDescriptor, entry protoreflect.Message) {
	value := entry.Get(f.MapValue())
	if f.MapValue().Message() != nil {
		value = entry.Mutable(f.MapValue())
	}
	m.Mutable(f).Map().Set(entry.Get(f.MapKey()).MapKey(), value)
}
