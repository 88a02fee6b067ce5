// Package protoserde encodes and decodes Protobuf messages in Confluent's wire format.
//
// It exchanges compiled files with the registry, as Confluent's serializers for Python and Go do, and so needs no Protobuf compiler.
// The schema of a message is the file that declares it. Each file that it imports is a reference, whose subject is the path of the
// import, except for those below google/protobuf, google/type and confluent, which registries know.
package protoserde

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/serde/internal/binding"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/protobuf/indexes"
	"github.com/troupe/troupe/gateway/schema/schemaclient"
)

// New returns a Serde for a generated message type, such as *shoppb.Order. It sends no request.
//
// Decoding fails for a record whose message has another full name. For a topic with several types, let T be proto.Message or another
// interface: each record is then decoded as the generated type of its name, which the program must import.
func New[T proto.Message](r *serde.Registry, c serde.Config) (serde.Serde[T], error) {
	registry, err := binding.NewRegistry(r, c)
	if err != nil {
		return nil, err
	}
	var zero T
	switch _, dynamic := any(zero).(*dynamicpb.Message); {
	case len(c.References) > 0:
		return nil, errors.New("invalid Config.References: those of a Protobuf file follow from its imports, so leave them out")
	case dynamic:
		return nil, errors.New("a *dynamicpb.Message has no type to decode into: use a generated type, or proto.Message")
	}
	s := &messages[T]{binding: &binding.Binding[protoreflect.MessageDescriptor, []byte, protoreflect.FileDescriptor]{
		Registry: registry, Type: schema.Protobuf, Form: schemaclient.Serialized, Format: format{registry}}}
	if reflect.TypeFor[T]().Kind() != reflect.Interface {
		s.only = zero.ProtoReflect().Type()
	}
	return serde.Funcs(s.encode, s.decode), nil
}

type messages[T proto.Message] struct {
	binding *binding.Binding[protoreflect.MessageDescriptor, []byte, protoreflect.FileDescriptor]
	only    protoreflect.MessageType // nil if T is an interface
}

func (s *messages[T]) encode(ctx context.Context, at serde.Field, v T) ([]byte, error) {
	path, prefix, err := s.binding.Writer(ctx, at, v.ProtoReflect().Descriptor())
	if err != nil {
		return nil, err
	}
	// Equal keys must have equal bytes.
	data, err := proto.MarshalOptions{Deterministic: true}.MarshalAppend(append(prefix, path...), v)
	return data, binding.Invalid(err)
}

func (s *messages[T]) decode(ctx context.Context, at serde.Field, data []byte) (v T, _ error) {
	file, payload, err := s.binding.Reader(ctx, at, data)
	if err != nil {
		return v, err
	}
	var expected protoreflect.FullName
	if s.only != nil {
		expected = s.only.Descriptor().FullName()
	}
	written, payload, err := indexes.Read(file, payload, expected, new(schema.Meter))
	if err != nil {
		return v, binding.Invalid(err)
	}
	if v, err = s.newMessage(written.FullName()); err == nil {
		err = proto.Unmarshal(payload, v)
	}
	return v, binding.Invalid(err)
}

func (s *messages[T]) newMessage(name protoreflect.FullName) (v T, err error) {
	kind := s.only
	if kind == nil {
		if kind, err = protoregistry.GlobalTypes.FindMessageByName(name); err != nil {
			return v, fmt.Errorf("the record is a %s, and the program has no generated type of that name", name)
		}
	}
	v, ok := kind.New().Interface().(T)
	if !ok || kind.Descriptor().FullName() != name {
		return v, fmt.Errorf("the record is a %s, want a %s", name, reflect.TypeFor[T]())
	}
	return v, nil
}
