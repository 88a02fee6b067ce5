package protobuf

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// The repairs in this file make a descriptor usable that protoc would reject. The stored text stays as it is.

// each calls visit for the declarations of a type in a file.
func each[T proto.Message](file *descriptorpb.FileDescriptorProto, visit func(protoreflect.FullName, T)) {
	_ = walk.DescriptorProtos(file, func(name protoreflect.FullName, m proto.Message) error { // the closure returns no error
		if d, ok := m.(T); ok {
			visit(name, d)
		}
		return nil
	})
}

// eachOptions calls visit for the options of a file and of each declaration that has some.
func eachOptions(file *descriptorpb.FileDescriptorProto, visit func(options protoreflect.Message)) {
	of := func(_ protoreflect.FullName, d proto.Message) {
		if m := d.ProtoReflect(); m.Has(m.Descriptor().Fields().ByName("options")) {
			visit(m.Get(m.Descriptor().Fields().ByName("options")).Message())
		}
	}
	of("", file)
	each(file, of)
	each(file, func(name protoreflect.FullName, m *descriptorpb.DescriptorProto) {
		for _, r := range m.ExtensionRange {
			of(name, r)
		}
	})
}

type uninterpreted interface {
	GetUninterpretedOption() []*descriptorpb.UninterpretedOption
}

// addKnownImports imports the known files whose types or options a file uses, as Kafka Connect's converter leaves that out.
// Files in one of the given packages may be copies of known ones, so nothing is added for those.
func addKnownImports(file *descriptorpb.FileDescriptorProto, packages map[protoreflect.FullName]bool) {
	added := map[string]bool{"": true}
	need := func(name string) {
		if path, in := knownFile(protoreflect.FullName(strings.TrimPrefix(name, "."))); !added[path] && !packages[in] {
			added[path], file.Dependency = true, append(file.Dependency, path) // keepImports removes it if it was there
		}
	}
	each(file, func(_ protoreflect.FullName, f *descriptorpb.FieldDescriptorProto) { need(f.GetTypeName()) })
	eachOptions(file, func(options protoreflect.Message) {
		for _, o := range options.Interface().(uninterpreted).GetUninterpretedOption() {
			need(o.Name[0].GetNamePart())
		}
	})
}

// keepImports removes the imports that were not found, and repeated ones.
func keepImports(file *descriptorpb.FileDescriptorProto, found map[string]bool) {
	all, kept := file.Dependency, map[string]int32{}
	file.Dependency = nil
	for _, path := range all {
		if _, repeated := kept[path]; found[path] && !repeated {
			kept[path], file.Dependency = int32(len(file.Dependency)), append(file.Dependency, path)
		}
	}
	renumber := func(indexes []int32) (now []int32) {
		for _, i := range indexes {
			if found[all[i]] {
				now = append(now, kept[all[i]])
			}
		}
		slices.Sort(now)
		return slices.Compact(now)
	}
	file.PublicDependency, file.WeakDependency = renumber(file.PublicDependency), renumber(file.WeakDependency)
}

// separateEnumValues renames the values whose names an earlier enum in their scope has, until restore is called. protoc forbids
// that because of C++, and Java allows it.
func separateEnumValues(file *descriptorpb.FileDescriptorProto) (restore func()) {
	owners, renamed := map[protoreflect.FullName]protoreflect.FullName{}, map[*descriptorpb.EnumValueDescriptorProto]*string{}
	each(file, func(enum protoreflect.FullName, e *descriptorpb.EnumDescriptorProto) {
		for _, v := range e.Value {
			name := enum.Parent().Append(protoreflect.Name(v.GetName()))
			if owner, taken := owners[name]; taken && owner != enum {
				renamed[v], v.Name = v.Name, proto.String(fmt.Sprint(v.GetName(), " ", len(renamed)))
			} else {
				owners[name] = enum
			}
		}
	})
	return func() {
		for v, name := range renamed {
			v.Name = name
		}
	}
}

// hideUnknownTypes makes bytes of the fields whose types the linker has not found.
func (c *compilation) hideUnknownTypes(file *descriptorpb.FileDescriptorProto) {
	each(file, func(name protoreflect.FullName, f *descriptorpb.FieldDescriptorProto) {
		if f.Type == nil {
			c.opaque[name] = f.GetTypeName()
			f.Type, f.TypeName = descriptorpb.FieldDescriptorProto_TYPE_BYTES.Enum(), nil
		}
	})
}

// repairFields removes what would give values a wrong form.
func repairFields(linked linker.Result) {
	file := linked.FileDescriptorProto()
	entries := map[string]*descriptorpb.DescriptorProto{}
	each(file, func(name protoreflect.FullName, m *descriptorpb.DescriptorProto) {
		separateJSONNames(m)
		if m.GetOptions().GetMapEntry() {
			if entries["."+string(name)] = m; !isKeyAndValue(m.Field) {
				m.Options.MapEntry = nil
			}
		}
	})
	each(file, func(_ protoreflect.FullName, f *descriptorpb.FieldDescriptorProto) {
		if entry := entries[f.GetTypeName()]; entry != nil && (!isRepeated(f) || f.Extendee != nil) {
			entry.Options.MapEntry = nil
		}
		if linked.Syntax() == protoreflect.Proto3 {
			f.DefaultValue = nil
		}
	})
}

func isRepeated(f *descriptorpb.FieldDescriptorProto) bool {
	return f.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REPEATED
}

func isKeyAndValue(fields []*descriptorpb.FieldDescriptorProto) bool {
	if len(fields) != 2 || fields[0].GetNumber() != 1 || fields[1].GetNumber() != 2 || slices.ContainsFunc(fields, isRepeated) {
		return false
	}
	return !slices.Contains([]protoreflect.Kind{protoreflect.FloatKind, protoreflect.DoubleKind, protoreflect.BytesKind,
		protoreflect.EnumKind, protoreflect.MessageKind, protoreflect.GroupKind}, protoreflect.Kind(fields[0].GetType()))
}

// separateJSONNames gives all fields of a message their own names in JSON if two would share one, as order_id and orderId do.
func separateJSONNames(m *descriptorpb.DescriptorProto) {
	taken := map[string]bool{}
	for _, f := range m.Field {
		taken[f.GetJsonName()] = true
	}
	if len(taken) < len(m.Field) {
		for _, f := range m.Field {
			f.JsonName = f.Name
		}
	}
}
