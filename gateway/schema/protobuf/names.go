package protobuf

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/troupe/troupe/gateway/schema"
)

// qualify writes the names of types in full where the file itself declares them, so that it does not matter how they were
// written. Other names lose only the dot in front.
func qualify(file *descriptorpb.FileDescriptorProto) {
	declared := map[string]bool{}
	declare(declared, file.GetPackage(), file.MessageType, file.EnumType)
	for _, m := range file.MessageType {
		qualifyFields(declared, join(file.GetPackage(), m.GetName()), m)
	}
}

func declare(all map[string]bool, scope string, messages []*descriptorpb.DescriptorProto, enums []*descriptorpb.EnumDescriptorProto) {
	for _, e := range enums {
		all[join(scope, e.GetName())] = true
	}
	for _, m := range messages {
		name := join(scope, m.GetName())
		all[name] = true
		declare(all, name, m.NestedType, m.EnumType)
	}
}

func qualifyFields(declared map[string]bool, scope string, m *descriptorpb.DescriptorProto) {
	for _, f := range m.Field {
		f.JsonName = nil // compilers differ in whether they write the default
		if f.TypeName != nil {
			f.TypeName = proto.String(resolve(declared, scope, f.GetTypeName()))
			f.Type = nil // not known yet for types of other files
		}
	}
	for _, n := range m.NestedType {
		qualifyFields(declared, join(scope, n.GetName()), n)
	}
}

// resolve finds the innermost type that a name can mean.
func resolve(declared map[string]bool, scope, name string) string {
	if full, ok := strings.CutPrefix(name, "."); ok {
		return full
	}
	for {
		if full := join(scope, name); declared[full] {
			return full
		}
		if scope == "" {
			return name
		}
		scope = scope[:max(0, strings.LastIndexByte(scope, '.'))]
	}
}

func join(scope, name string) string {
	if scope == "" {
		return name
	}
	return scope + "." + name
}

// sortDeclarations puts the parts of a file into one order. Messages keep theirs, since records name them by position.
func sortDeclarations(file *descriptorpb.FileDescriptorProto) {
	slices.Sort(file.Dependency)
	file.PublicDependency, file.WeakDependency = nil, nil // indexes into the list
	sortMessages(file.MessageType)
	sortEnums(file.EnumType)
}

func sortMessages(all []*descriptorpb.DescriptorProto) {
	for _, m := range all {
		oneofs := slices.Clone(m.OneofDecl)
		slices.SortFunc(m.OneofDecl, func(a, b *descriptorpb.OneofDescriptorProto) int { return strings.Compare(a.GetName(), b.GetName()) })
		for _, f := range m.Field {
			if f.OneofIndex != nil && int(*f.OneofIndex) < len(oneofs) {
				f.OneofIndex = proto.Int32(int32(slices.Index(m.OneofDecl, oneofs[*f.OneofIndex])))
			}
		}
		slices.SortFunc(m.Field, func(a, b *descriptorpb.FieldDescriptorProto) int { return cmp.Compare(a.GetNumber(), b.GetNumber()) })
		sortEntriesLast(m)
		sortMessages(m.NestedType)
		sortEnums(m.EnumType)
	}
}

// sortEntriesLast puts the entries of maps behind the other nested messages, so that the order of fields does not show in them.
func sortEntriesLast(m *descriptorpb.DescriptorProto) {
	entryName := func(d *descriptorpb.DescriptorProto) string {
		if d.GetOptions().GetMapEntry() {
			return d.GetName()
		}
		return ""
	}
	slices.SortStableFunc(m.NestedType, func(a, b *descriptorpb.DescriptorProto) int { return strings.Compare(entryName(a), entryName(b)) })
}

func sortEnums(all []*descriptorpb.EnumDescriptorProto) {
	slices.SortFunc(all, func(a, b *descriptorpb.EnumDescriptorProto) int { return strings.Compare(a.GetName(), b.GetName()) })
	for _, e := range all {
		slices.SortFunc(e.Value, func(a, b *descriptorpb.EnumValueDescriptorProto) int {
			return cmp.Or(cmp.Compare(a.GetNumber(), b.GetNumber()), strings.Compare(a.GetName(), b.GetName()))
		})
	}
}

// Names implements schema.Language: it returns the full names of all messages.
func (Language) Names(text string, m *schema.Meter) []string {
	result, err := parseFile(fileName, text, true, m)
	if err != nil {
		return nil
	}
	var all []string
	var add func(scope string, messages []*descriptorpb.DescriptorProto)
	add = func(scope string, messages []*descriptorpb.DescriptorProto) {
		for _, m := range messages {
			name := join(scope, m.GetName())
			all = append(all, name)
			add(name, m.NestedType)
		}
	}
	file := result.FileDescriptorProto()
	add(file.GetPackage(), file.MessageType)
	return all
}
