package protoserde

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/serde/internal/binding"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/protobuf/indexes"
	"github.com/troupe/troupe/gateway/schema/schemaclient"
	"github.com/troupe/troupe/gateway/schema/schemaid"
)

// format implements binding.Format. Its writer is the indexes of a message, and its reader the file in which indexes are looked up.
type format struct{ registry binding.Registry }

func (format) RecordName(m protoreflect.MessageDescriptor) string { return string(m.FullName()) }

func (f format) Schema(ctx context.Context, m protoreflect.MessageDescriptor, subject string) (schemaclient.Schema, error) {
	return f.schemaOf(ctx, m.ParentFile(), schemaclient.ContextOf(subject), map[string]int{})
}

// schemaOf returns a file as a schema. versions has those of the imports that were found so far, by their paths.
func (f format) schemaOf(ctx context.Context, file protoreflect.FileDescriptor, scope string, versions map[string]int,
) (schemaclient.Schema, error) {
	s := schemaclient.Schema{Type: schema.Protobuf}
	for i := range file.Imports().Len() {
		used := file.Imports().Get(i)
		if path := used.Path(); !isKnown(path) && !used.IsPlaceholder() { // a placeholder is a file of options that the program lacks
			if err := f.findImport(ctx, used, scope, versions); err != nil {
				return s, fmt.Errorf("import %s: %w", path, err)
			}
			s.References = append(s.References, schema.Reference{Name: path, Subject: path, Version: versions[path]})
		}
	}
	compiled := protodesc.ToFileDescriptorProto(file)
	compiled.SourceCodeInfo = nil
	moveEntriesLast(compiled.MessageType)
	raw, err := proto.MarshalOptions{Deterministic: true}.Marshal(compiled)
	s.Text = base64.StdEncoding.EncodeToString(raw)
	return s, err
}

func (f format) findImport(ctx context.Context, file protoreflect.FileDescriptor, scope string, versions map[string]int) error {
	if versions[file.Path()] != 0 {
		return nil
	}
	s, err := f.schemaOf(ctx, file, scope, versions)
	if err != nil {
		return err
	}
	found, err := f.registry.Find(ctx, scope+file.Path(), s)
	if err == nil && f.registry.Mode == serde.AutoRegister && found.Version == 0 {
		found, err = f.registry.LookUp(ctx, scope+file.Path(), s, f.registry.Normalize)
	}
	if err == nil {
		versions[file.Path()] = found.Version
	}
	return err
}

func isKnown(path string) bool {
	return strings.HasPrefix(path, "google/protobuf/") || strings.HasPrefix(path, "google/type/") || strings.HasPrefix(path, "confluent/")
}

// moveEntriesLast puts the entries of maps after the other nested messages. Indexes then mean the same to deserializers that count
// entries and to those that don't.
func moveEntriesLast(messages []*descriptorpb.DescriptorProto) {
	for _, m := range messages {
		isEntry := func(nested *descriptorpb.DescriptorProto) bool { return nested.GetOptions().GetMapEntry() }
		entries := slices.DeleteFunc(slices.Clone(m.NestedType), func(d *descriptorpb.DescriptorProto) bool { return !isEntry(d) })
		m.NestedType = append(slices.DeleteFunc(m.NestedType, isEntry), entries...)
		moveEntriesLast(m.NestedType)
	}
}

func (f format) Writer(ctx context.Context, m protoreflect.MessageDescriptor, latest *schemaclient.Stored) ([]byte, error) {
	if latest == nil {
		return indexes.Append(nil, m, ""), nil // the entries are last
	}
	file, err := f.Reader(ctx, latest)
	if err != nil {
		return nil, err
	}
	same := indexes.Named(file, m.FullName())
	if same == nil {
		return nil, fmt.Errorf("it has no message %s", m.FullName())
	}
	if err := checkFields(m, same, map[protoreflect.FullName]bool{}); err != nil {
		return nil, fmt.Errorf("%w: register the program's version of the file", err)
	}
	if !indexes.DependOnText(same) {
		return indexes.Append(nil, same, ""), nil
	}
	source, err := f.registry.ByID(ctx, schemaid.ID{Number: latest.ID}, latest.Subject, schemaclient.AsText)
	if err != nil {
		return nil, err
	}
	return indexes.Append(nil, same, source.Text), nil
}

// checkFields returns an error if readers of the latest version would lose or misread a field. It does not follow imports.
func checkFields(own, latest protoreflect.MessageDescriptor, seen map[protoreflect.FullName]bool) error {
	if latest.IsPlaceholder() || seen[own.FullName()] {
		return nil
	}
	seen[own.FullName()] = true
	for i := range own.Fields().Len() {
		field := own.Fields().Get(i)
		other := latest.Fields().ByNumber(field.Number())
		switch {
		case other == nil && latest.ReservedRanges().Has(field.Number()): // removed on purpose
		case other == nil:
			return fmt.Errorf("it lacks the field %s", field.FullName())
		case !indexes.SameWireType(field, other):
			return fmt.Errorf("its field %s has the type %s, and the program's has %s", other.FullName(), other.Kind(), field.Kind())
		case field.Message() != nil && other.Message() != nil:
			if err := checkFields(field.Message(), other.Message(), seen); err != nil {
				return err
			}
		}
	}
	return nil
}

func (f format) Reader(ctx context.Context, s *schemaclient.Stored) (protoreflect.FileDescriptor, error) {
	file, err := decodeFile(s.Text)
	if err != nil || file.Messages().Len() > 0 || file.Imports().Len() != 1 || !file.Imports().Get(0).IsPublic {
		return file, err
	}
	path := file.Imports().Get(0).Path() // the schema stands for the file that it imports
	all, err := f.registry.Dependencies(ctx, s.Subject, s.References, schemaclient.Serialized)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(all, func(d schema.Dependency) bool { return d.Name == path }); i >= 0 {
		return decodeFile(all[i].Text)
	}
	return protoregistry.GlobalFiles.FindFileByPath(path)
}

// decodeFile returns a compiled file, with placeholders for what it imports.
func decodeFile(text string) (protoreflect.FileDescriptor, error) {
	compiled := new(descriptorpb.FileDescriptorProto)
	raw, err := base64.StdEncoding.DecodeString(text)
	if err != nil || proto.Unmarshal(raw, compiled) != nil {
		return nil, errors.New("the registry did not return a compiled file: it must support format=serialized")
	}
	compiled.Name = proto.String("the schema") // for some names, protodesc panics at an unknown edition
	return protodesc.FileOptions{AllowUnresolvable: true}.New(compiled, new(protoregistry.Files))
}
