package protobuf

import (
	"encoding/base64"
	"errors"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/troupe/troupe/gateway/schema"
)

func store(t *testing.T, file *descriptorpb.FileDescriptorProto) (string, error) {
	t.Helper()
	raw, err := proto.Marshal(file)
	if err != nil {
		t.Fatal(err)
	}
	return Language{}.Store(base64.StdEncoding.EncodeToString(raw), new(schema.Meter))
}

func TestDeepOptionsThatAFileDeclaresItselfAreNotPrinted(t *testing.T) {
	raw, _ := base64.StdEncoding.DecodeString(serialized(t, `syntax = "proto2"; import "google/protobuf/descriptor.proto";
		message M { optional M m = 5000; } extend google.protobuf.FileOptions { optional M m = 5000; }`))
	file := new(descriptorpb.FileDescriptorProto)
	if err := proto.Unmarshal(raw, file); err != nil {
		t.Fatal(err)
	}
	var nested []byte
	for range 500 {
		nested = protowire.AppendBytes(protowire.AppendTag(nil, 5000, protowire.BytesType), nested)
	}
	file.Options = new(descriptorpb.FileOptions)
	file.Options.ProtoReflect().SetUnknown(nested)
	if text, err := store(t, file); err == nil || !strings.Contains(err.Error(), "options nest") {
		t.Errorf("got a text of %d bytes and %v, want an error about the depth", len(text), err)
	}
}

// The library does not check the edition of a file with this name, and then ends the process.
func TestUnknownEditionIsRejectedWhateverTheNameOfTheFile(t *testing.T) {
	file := &descriptorpb.FileDescriptorProto{Name: new("cmd/protoc-gen-go/testdata/a.proto"), Syntax: new("editions")}
	if text, err := store(t, file); err == nil {
		t.Errorf("got %q, want an error", text)
	}
}

func TestOptionsThatNestByTheirNamesAreLimited(t *testing.T) {
	for parts, want := range map[int]error{maxDepth: nil, maxDepth + 1: errDeepOptions} {
		text := `syntax = "proto2"; import "google/protobuf/descriptor.proto"; message M { optional M m = 1; }
			extend google.protobuf.FileOptions { optional M o = 5000; } option (o)` + strings.Repeat(".m", parts-1) + ` = {};`
		if _, err := (Language{}).Parse(text, nil, new(schema.Meter)); !errors.Is(err, want) {
			t.Errorf("a name of %d parts: got %v, want %v", parts, err, want)
		}
	}
}
