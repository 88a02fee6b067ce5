package protobuf

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/ast"
	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/walk"
	"github.com/jhump/protoreflect/v2/protoprint"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/troupe/troupe/gateway/schema"
)

// Store implements schema.Language. A compiled file is stored as text. Ids depend on that text, so it must not change; Revise adds
// what it lacks.
func (Language) Store(text string, m *schema.Meter) (string, error) {
	file, err := decodeCompiled(text, m)
	if file == nil || err != nil {
		return text, err
	}
	declares := false
	each(file, func(_ protoreflect.FullName, f *descriptorpb.FieldDescriptorProto) {
		declares = declares || f.Extendee != nil
	})
	if declares { // without its imports, the printer knows only the options that the file declares
		custom, err := measureOptions(file)
		if err == nil {
			err = m.Charge(optionBytes * custom)
		}
		if err != nil {
			return "", err
		}
	}
	return printFile(file, new(protoregistry.Files))
}

// measureOptions returns the size of a file's custom options. It rejects deep ones: the printer has no limit, and indents each level.
func measureOptions(file *descriptorpb.FileDescriptorProto) (custom int, err error) {
	eachOptions(file, func(options protoreflect.Message) {
		custom += len(options.GetUnknown())
		// The features can have custom options too, so all are measured.
		all, _ := proto.MarshalOptions{AllowPartial: true}.Marshal(options.Interface()) // it was unmarshalled
		if wireDepth(all, 0) > maxDepth {
			err = errDeepOptions
		}
	})
	return custom, err
}

// decodeCompiled returns nil for a text that is not a compiled file in base64.
func decodeCompiled(text string, m *schema.Meter) (*descriptorpb.FileDescriptorProto, error) {
	if err := m.Charge(2 * len(text)); err != nil {
		return nil, err
	}
	raw, err := base64.StdEncoding.DecodeString(strings.TrimSpace(text))
	if err != nil || len(raw) == 0 {
		return nil, nil
	}
	if err := m.Charge(compilerBytes + compiledBytes*len(raw)); err != nil {
		return nil, err
	}
	file := new(descriptorpb.FileDescriptorProto)
	if proto.Unmarshal(raw, file) != nil {
		return nil, nil
	}
	if depthOf(file.MessageType) > maxDepth {
		return nil, fmt.Errorf("messages nest more than %d levels", maxDepth)
	}
	if err := checkNames(len(file.GetPackage()), file.MessageType); err != nil {
		return nil, err
	}
	file.Name = proto.String(fileName) // it is not printed, and for some names protodesc exits at an unknown edition
	return file, m.Charge(namesCost(file))
}

func depthOf(messages []*descriptorpb.DescriptorProto) int {
	deepest := 0
	for _, m := range messages {
		deepest = max(deepest, 1+depthOf(m.NestedType))
	}
	return deepest
}

func printFile(file *descriptorpb.FileDescriptorProto, imports protodesc.Resolver) (_ string, err error) {
	defer recoverAs(&err, "the compiled file can't be printed")
	compiled, err := protodesc.FileOptions{AllowUnresolvable: true}.New(file, imports)
	if err != nil {
		return "", fmt.Errorf("the compiled file is not valid: %w", err)
	}
	return (&protoprint.Printer{ForceFullyQualifiedNames: true}).PrintProtoToString(compiled)
}

// Revise implements schema.Reviser. A compiled file keeps the order of its nested messages, and the options that its imports declare.
func (Language) Revise(text string, all []schema.Dependency, normalize bool, m *schema.Meter) (string, error) {
	file, err := decodeCompiled(text, m)
	switch {
	case err != nil:
		return "", err
	case file == nil && normalize && strings.Contains(text, "map_entry"):
		return moveEntriesLast(text, m)
	case file == nil:
		return "", nil
	}
	custom, err := measureOptions(file)
	if err != nil {
		return "", err
	}
	if moved := placeMessages(file); custom == 0 && !moved {
		return "", nil
	} else if custom == 0 {
		return printFile(file, new(protoregistry.Files))
	}
	if err := m.Charge(optionBytes * custom); err != nil {
		return "", err
	}
	return printWithOptions(file, all, m)
}

// wireDepth returns at least how deep the messages in some bytes nest, up to a little more than maxDepth.
func wireDepth(data []byte, depth int) int {
	deepest := depth
	for len(data) > 0 && deepest <= maxDepth {
		_, kind, tag := protowire.ConsumeTag(data)
		_, _, size := protowire.ConsumeField(data)
		if size < 0 {
			break
		}
		value := data[tag:size]
		if data = data[size:]; kind == protowire.BytesType {
			value, _ = protowire.ConsumeBytes(value)
		}
		if kind == protowire.BytesType || kind == protowire.StartGroupType {
			deepest = max(deepest, wireDepth(value, depth+1))
		}
	}
	return deepest
}

func printWithOptions(file *descriptorpb.FileDescriptorProto, all []schema.Dependency, m *schema.Meter) (string, error) {
	c, err := newCompilation(all, true, m)
	if err != nil {
		return "", err
	}
	for _, path := range file.Dependency {
		if _, err := c.link(path); err != nil {
			return "", err
		}
	}
	var imports linker.Files
	for _, linked := range c.linked {
		imports = append(imports, linked)
	}
	return printFile(file, imports.AsResolver())
}

// placeMessages gives lines to the fields and nested messages that the printer would put into another order, and reports whether
// there are any. It prints fields first, and a map or a group declares its message there.
func placeMessages(file *descriptorpb.FileDescriptorProto) bool {
	const fieldTag, nestedTag = 2, 3
	info := new(descriptorpb.SourceCodeInfo)
	_ = walk.DescriptorProtosWithPath(file, func(_ protoreflect.FullName, path protoreflect.SourcePath, d proto.Message) error {
		m, ok := d.(*descriptorpb.DescriptorProto)
		if !ok {
			return nil
		}
		place := func(tag int32, index, line int) {
			info.Location = append(info.Location, &descriptorpb.SourceCodeInfo_Location{
				Path: append(slices.Clone(path), tag, int32(index)), Span: []int32{int32(line), 0, 1}})
		}
		before := fieldsAfter(m)
		if !slices.ContainsFunc(before, func(field int) bool { return field >= 0 && field < len(m.Field) }) {
			return nil
		}
		for i := range m.Field {
			place(fieldTag, i, 2*i+2)
		}
		for i, field := range before {
			place(nestedTag, i, 2*max(0, field)+1)
		}
		return nil
	}) // the closure returns no error
	file.SourceCodeInfo = info
	return len(info.Location) > 0
}

// fieldsAfter returns for each nested message the index of the field that it must precede, which is the number of fields if there
// is none, and -1 for a message that a field declares.
func fieldsAfter(m *descriptorpb.DescriptorProto) []int {
	users := map[protoreflect.Name]int{}
	for i, f := range m.Field {
		name := protoreflect.FullName(f.GetTypeName()).Name()
		if _, used := users[name]; !used || f.GetType() == descriptorpb.FieldDescriptorProto_TYPE_GROUP {
			users[name] = i
		}
	}
	before, next := make([]int, len(m.NestedType)), len(m.Field)
	for i, nested := range slices.Backward(m.NestedType) {
		user, used := users[protoreflect.Name(nested.GetName())]
		if before[i] = next; used && (nested.GetOptions().GetMapEntry() ||
			m.Field[user].GetType() == descriptorpb.FieldDescriptorProto_TYPE_GROUP) {
			before[i], next = -1, min(next, user)
		}
	}
	return before
}

// moveEntriesLast moves the map entries that a text declares itself behind the other nested messages, or returns "" if they are there.
// A Java serializer that normalizes does not count entries in its indexes, and deserializers count all messages of the text.
func moveEntriesLast(text string, m *schema.Meter) (string, error) {
	text = strings.TrimPrefix(text, "\uFEFF") // the parser's offsets begin after it
	source, err := parseFile(fileName, text, true, m)
	if err != nil {
		return "", err
	}
	type edit struct {
		from, to int
		text     string
	}
	var edits []edit
	offset := func(n ast.Node) int { return source.AST().NodeInfo(n).Start().Offset }
	each(source.FileDescriptorProto(), func(_ protoreflect.FullName, outer *descriptorpb.DescriptorProto) {
		node, ok := source.MessageNode(outer).(*ast.MessageNode)
		for _, entry := range earlyEntries(outer) {
			if inner, written := source.MessageNode(entry).(*ast.MessageNode); ok && written && len(entry.NestedType) == 0 {
				from, to, end := offset(inner), offset(inner.CloseBrace)+1, offset(node.CloseBrace)
				edits = append(edits, edit{from, to, ""}, edit{end, end, text[from:to] + "\n"})
			}
		}
	})
	if len(edits) == 0 {
		return "", nil
	}
	slices.SortStableFunc(edits, func(a, b edit) int { return a.from - b.from })
	var out strings.Builder
	done := 0
	for _, e := range edits {
		out.WriteString(text[done:e.from] + e.text)
		done = e.to
	}
	return out.String() + text[done:], nil
}

// earlyEntries returns the map entries of a parsed message that are written out, and precede another message.
func earlyEntries(m *descriptorpb.DescriptorProto) (early []*descriptorpb.DescriptorProto) {
	var pending []*descriptorpb.DescriptorProto
	for _, nested := range m.NestedType {
		if slices.ContainsFunc(nested.GetOptions().GetUninterpretedOption(), func(o *descriptorpb.UninterpretedOption) bool {
			return o.Name[0].GetNamePart() == "map_entry" && o.GetIdentifierValue() == "true"
		}) {
			pending = append(pending, nested)
		} else if !nested.GetOptions().GetMapEntry() {
			early, pending = append(early, pending...), nil
		}
	}
	return early
}
