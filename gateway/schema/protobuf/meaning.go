package protobuf

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/troupe/troupe/gateway/schema"
)

// Meaning implements schema.Meaningful. It is the compiled file, without the orders that get lost when a serializer prints one.
func (Language) Meaning(text string, all []schema.Dependency, m *schema.Meter) (string, error) {
	c, err := newCompilation(withSchema(text, all), true, m)
	if err != nil {
		return "", err
	}
	counted := map[protoreflect.FullName]bool{} // entries that shift the indexes for clients that read the text
	each(c.sources[fileName].FileDescriptorProto(), func(name protoreflect.FullName, outer *descriptorpb.DescriptorProto) {
		if len(earlyEntries(outer)) > 0 {
			counted[name] = true
		}
	})
	linked, err := c.link(fileName)
	if err != nil {
		return "", err
	}
	file := protodesc.ToFileDescriptorProto(linked)
	sortImports(file)
	sortExtensions(file.Extension)
	each(file, func(name protoreflect.FullName, d *descriptorpb.DescriptorProto) {
		sortExtensions(d.Extension)
		slices.SortStableFunc(d.Field, func(a, b *descriptorpb.FieldDescriptorProto) int { return cmp.Compare(oneofRank(a), oneofRank(b)) })
		if !counted[name] {
			sortEntriesLast(d)
		}
	})
	each(file, func(_ protoreflect.FullName, method *descriptorpb.MethodDescriptorProto) {
		if proto.Size(method.Options) == 0 { // "{}" after a method
			method.Options = nil
		}
	})
	out, err := proto.MarshalOptions{Deterministic: true, AllowPartial: true}.Marshal(file)
	return fmt.Sprint(counted, c.missing, c.opaque, string(out)), err
}

// sortImports orders imports by name, and marks the public ones.
func sortImports(file *descriptorpb.FileDescriptorProto) {
	for _, i := range file.PublicDependency {
		file.Dependency[i] = "public " + file.Dependency[i]
	}
	slices.Sort(file.Dependency)
	file.PublicDependency, file.WeakDependency = nil, nil
}

func sortExtensions(all []*descriptorpb.FieldDescriptorProto) {
	slices.SortFunc(all, func(a, b *descriptorpb.FieldDescriptorProto) int {
		return cmp.Or(strings.Compare(a.GetExtendee(), b.GetExtendee()), cmp.Compare(a.GetNumber(), b.GetNumber()))
	})
}

// oneofRank puts the fields of oneofs after the others, as Java prints them.
func oneofRank(f *descriptorpb.FieldDescriptorProto) int32 {
	if f.OneofIndex == nil || f.GetProto3Optional() {
		return -1
	}
	return f.GetOneofIndex()
}
