package protobuf

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/protobuf/indexes"
)

const (
	// maxValueBytes is the limit of a value or its JSON. An empty message takes two bytes there, and much more in memory.
	maxValueBytes = 4 << 20
	// maxValueDepth is how deep the messages of a value may nest.
	maxValueDepth = 200
)

// codec implements schema.Codec. The JSON is Protobuf's own, with the additions of decode.go. The bytes of a value begin with the
// indexes of its message.
type codec struct {
	file     protoreflect.FileDescriptor
	resolver linker.Resolver // for google.protobuf.Any
	// structs is set if the schema can use google.protobuf.Value, with which every JSON value is a message.
	structs bool
	// encoded is the type of the values that Encode takes, and path is its indexes.
	encoded protoreflect.MessageDescriptor
	path    []byte
	text    string // of file
	// readable selects the forms of readable.go, and shows unknown fields.
	readable bool
	// layouts has a *layout for each type of messages that has occurred in a value.
	layouts *sync.Map
}

// Codec implements schema.Schema.
func (s parsed) Codec() (schema.Codec, error) {
	var file protoreflect.FileDescriptor = s.file
	if all := file.Imports(); file.Messages().Len() == 0 && all.Len() == 1 && all.Get(0).IsPublic {
		file = all.Get(0).FileDescriptor // the schema stands for the file that it imports
	}
	if file.Messages().Len() == 0 {
		return nil, errors.New("the schema has no message")
	}
	all := map[string]protoreflect.FileDescriptor{}
	addFiles(all, s.file)
	for _, path := range slices.Sorted(maps.Keys(all)) {
		if err := checkWellKnown(all[path].Messages()); err != nil {
			return nil, err
		}
	}
	source := max(0, slices.IndexFunc(s.sources, func(d schema.Dependency) bool { return d.Name == file.Path() }))
	return &codec{file: file, resolver: linker.ResolverFromFile(s.file), structs: all["google/protobuf/struct.proto"] != nil,
		encoded: file.Messages().Get(0), path: []byte{0}, text: s.sources[source].Text, layouts: new(sync.Map)}, nil
}

// Choose implements schema.Chooser. The name may lack the package.
func (c *codec) Choose(name string) (schema.Codec, error) {
	chosen := *c
	for _, full := range []string{name, string(c.file.Package()) + "." + name} {
		if chosen.encoded = indexes.Named(c.file, protoreflect.FullName(full)); chosen.encoded != nil {
			chosen.path = indexes.Append(nil, chosen.encoded, c.text)
			return &chosen, nil
		}
	}
	return nil, fmt.Errorf("the schema has no message %q; its first one is %s", name, c.file.Messages().Get(0).FullName())
}

// Readable implements schema.Readable.
func (c *codec) Readable() schema.Codec {
	readable := *c
	readable.readable = true
	return &readable
}

// TypeOf implements schema.Chooser.
func (c *codec) TypeOf(data []byte) string {
	kind, _, err := indexes.Read(c.file, data, "", new(schema.Meter))
	if err != nil {
		return ""
	}
	return string(kind.FullName())
}

// addFiles adds a file and those that it imports, directly or through others, by their paths.
func addFiles(all map[string]protoreflect.FileDescriptor, file protoreflect.FileDescriptor) {
	all[file.Path()] = file
	for i := range file.Imports().Len() {
		if used := file.Imports().Get(i); all[used.Path()] == nil {
			addFiles(all, used.FileDescriptor)
		}
	}
}

var errLargeValue = fmt.Errorf("the value has more than %d bytes", maxValueBytes)

// Decode implements schema.Codec. Fields that are not set are shown with their defaults, unless the schema tells the two apart.
func (c *codec) Decode(data []byte, limit int, meter *schema.Meter) ([]byte, error) {
	text, _, err := c.DecodeWithLoss(data, limit, meter)
	return text, err
}

// DecodeWithLoss implements schema.Lossy.
func (c *codec) DecodeWithLoss(data []byte, limit int, meter *schema.Meter) (text []byte, loss string, err error) {
	defer recoverAs(&err, "the value can't be decoded")
	if len(data) > maxValueBytes {
		return nil, "", errLargeValue
	}
	kind, data, err := indexes.Read(c.file, data, "", meter)
	if err != nil {
		return nil, "", err
	}
	m, err := c.unmarshal(data, kind, meter)
	if err != nil {
		return nil, "", err
	}
	if formOf(kind) == jsonForm && !c.isJSON(m) {
		return nil, "", fmt.Errorf("the %s has a value that JSON can't express, such as NaN", kind.FullName())
	}
	d := decoding{codec: c, limit: limit, meter: meter}
	d.message(m)
	if d.err != nil {
		return nil, "", d.err
	}
	return d.out, d.loss, nil
}

// Encode implements schema.Codec. The value is of the first message in the file, unless another was chosen.
func (c *codec) Encode(text []byte, meter *schema.Meter) (_ []byte, err error) {
	defer recoverAs(&err, "the value can't be encoded")
	if len(text) > maxValueBytes {
		return nil, errLargeValue
	}
	if err := meter.Charge(c.jsonCost(text)); err != nil {
		return nil, err
	}
	m := dynamicpb.NewMessage(c.encoded)
	if err := c.readWithLibrary(text, m); err != nil {
		if !schema.IsJSON(text) {
			return nil, err
		}
		m = dynamicpb.NewMessage(c.encoded)
		if err := c.readAllForms(text, m, meter); err != nil {
			return nil, err
		}
	}
	return proto.MarshalOptions{Deterministic: true}.MarshalAppend(slices.Clip(c.path), m)
}
