package protobuf

import (
	"fmt"
	"strconv"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/troupe/troupe/gateway/schema"
)

// scalarOf reads one value of a field that is not a message.
func scalarOf(f protoreflect.FieldDescriptor, v schema.Tree) (protoreflect.Value, error) {
	if f.Kind() == protoreflect.EnumKind {
		return enumValue(f.Enum(), v)
	}
	if member := v.OnlyMember(); f.Kind() == protoreflect.StringKind && member != nil && member.Name() == bytesMember {
		b, err := scalar(protoreflect.BytesKind, member)
		if err != nil {
			return b, err
		}
		return protoreflect.ValueOfString(string(b.Bytes())), nil
	}
	return scalar(f.Kind(), v)
}

func enumValue(of protoreflect.EnumDescriptor, v schema.Tree) (protoreflect.Value, error) {
	switch v.Kind() {
	case "null":
		if of.FullName() == nullName {
			return protoreflect.ValueOfEnum(0), nil
		}
	case "string":
		if named := of.Values().ByName(protoreflect.Name(v.Unquoted())); named != nil {
			return protoreflect.ValueOfEnum(named.Number()), nil
		}
	case "number":
		if n, err := scalar(protoreflect.Int32Kind, v); err == nil {
			return protoreflect.ValueOfEnum(protoreflect.EnumNumber(n.Int())), nil
		}
	}
	return protoreflect.Value{}, fmt.Errorf("got %s, want a value of the enum %s", v.Shown(), of.FullName())
}

// scalar has the library read a value, as the wrapper of its kind.
func scalar(kind protoreflect.Kind, v schema.Tree) (protoreflect.Value, error) {
	wrapper := wrapperOf(kind)
	if protojson.Unmarshal(v.Text(), wrapper) != nil {
		return protoreflect.Value{}, fmt.Errorf("invalid value for %s: got %s", kind, v.Shown())
	}
	return get(wrapper.ProtoReflect(), 1), nil
}

func wrapperOf(kind protoreflect.Kind) proto.Message {
	switch kind {
	case protoreflect.BoolKind:
		return new(wrapperspb.BoolValue)
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		return new(wrapperspb.Int32Value)
	case protoreflect.Int64Kind, protoreflect.Sint64Kind, protoreflect.Sfixed64Kind:
		return new(wrapperspb.Int64Value)
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		return new(wrapperspb.UInt32Value)
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return new(wrapperspb.UInt64Value)
	case protoreflect.FloatKind:
		return new(wrapperspb.FloatValue)
	case protoreflect.DoubleKind:
		return new(wrapperspb.DoubleValue)
	case protoreflect.BytesKind:
		return new(wrapperspb.BytesValue)
	}
	return new(wrapperspb.StringValue)
}

// mapKey reads the name of a member as the key of a map.
func mapKey(kind protoreflect.Kind, name string) (protoreflect.Value, error) {
	var key any = name
	var err error
	switch wrapperOf(kind).(type) {
	case *wrapperspb.BoolValue:
		key = name == "true"
		if name != "true" && name != "false" {
			err = strconv.ErrSyntax
		}
	case *wrapperspb.Int32Value:
		var n int64
		n, err = strconv.ParseInt(name, 10, 32)
		key = int32(n)
	case *wrapperspb.Int64Value:
		key, err = strconv.ParseInt(name, 10, 64)
	case *wrapperspb.UInt32Value:
		var n uint64
		n, err = strconv.ParseUint(name, 10, 32)
		key = uint32(n)
	case *wrapperspb.UInt64Value:
		key, err = strconv.ParseUint(name, 10, 64)
	}
	if err != nil {
		return protoreflect.Value{}, fmt.Errorf("got the key %.40q, want one of the type %s", name, kind)
	}
	return protoreflect.ValueOf(key), nil
}
