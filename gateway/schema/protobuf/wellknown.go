package protobuf

import (
	"fmt"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

// specialJSON has the files of the well-known types that have a JSON form of their own.
var specialJSON = map[string]bool{
	"google/protobuf/any.proto": true, "google/protobuf/duration.proto": true, "google/protobuf/empty.proto": true,
	"google/protobuf/field_mask.proto": true, "google/protobuf/struct.proto": true, "google/protobuf/timestamp.proto": true,
	"google/protobuf/wrappers.proto": true,
}

const (
	valueName = "google.protobuf.Value"
	nullName  = "google.protobuf.NullValue"
	emptyName = "google.protobuf.Empty"
)

// form is how Protobuf's JSON writes a type of message.
type form int

const (
	ordinaryForm form = iota
	anyForm
	// textForm is a string, wrapperForm the message's only field, and jsonForm any JSON.
	textForm
	wrapperForm
	jsonForm
)

func formOf(m protoreflect.MessageDescriptor) form {
	if m.FullName().Parent() != "google.protobuf" {
		return ordinaryForm
	}
	switch m.Name() {
	case "Any":
		return anyForm
	case "Timestamp", "Duration", "FieldMask":
		return textForm
	case "BoolValue", "Int32Value", "Int64Value", "UInt32Value", "UInt64Value", "FloatValue", "DoubleValue", "StringValue", "BytesValue":
		return wrapperForm
	case "Struct", "Value", "ListValue":
		return jsonForm
	}
	return ordinaryForm
}

// checkWellKnown rejects messages that have the name of such a type and other fields. The library goes by the name alone: it panics at
// most of them, and a wrapper that contains itself overflows the stack, which ends the process.
func checkWellKnown(messages protoreflect.MessageDescriptors) error {
	for i := range messages.Len() {
		m := messages.Get(i)
		known, _ := protoregistry.GlobalFiles.FindDescriptorByName(m.FullName()) // it is nil for other names
		if want, ok := known.(protoreflect.MessageDescriptor); ok && specialJSON[want.ParentFile().Path()] && !sameFields(m, want) {
			return fmt.Errorf("the message %s has other fields than the well-known type of that name: move it to another package",
				m.FullName())
		}
		if err := checkWellKnown(m.Messages()); err != nil {
			return err
		}
	}
	return nil
}

func sameFields(got, want protoreflect.MessageDescriptor) bool {
	for i := range want.Fields().Len() {
		w := want.Fields().Get(i)
		g := got.Fields().ByNumber(w.Number())
		if g == nil || g.Kind() != w.Kind() || g.IsList() != w.IsList() || g.IsMap() != w.IsMap() ||
			w.Message() != nil && g.Message().FullName() != w.Message().FullName() {
			return false
		}
	}
	return got.Fields().Len() == want.Fields().Len()
}
