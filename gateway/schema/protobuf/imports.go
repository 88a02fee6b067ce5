package protobuf

import (
	"errors"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/parser"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	// These make google/type known.
	_ "google.golang.org/genproto/googleapis/type/calendarperiod"
	_ "google.golang.org/genproto/googleapis/type/color"
	_ "google.golang.org/genproto/googleapis/type/date"
	_ "google.golang.org/genproto/googleapis/type/datetime"
	_ "google.golang.org/genproto/googleapis/type/dayofweek"
	_ "google.golang.org/genproto/googleapis/type/decimal"
	_ "google.golang.org/genproto/googleapis/type/expr"
	_ "google.golang.org/genproto/googleapis/type/fraction"
	_ "google.golang.org/genproto/googleapis/type/interval"
	_ "google.golang.org/genproto/googleapis/type/latlng"
	_ "google.golang.org/genproto/googleapis/type/localized_text"
	_ "google.golang.org/genproto/googleapis/type/money"
	_ "google.golang.org/genproto/googleapis/type/month"
	_ "google.golang.org/genproto/googleapis/type/phone_number"
	_ "google.golang.org/genproto/googleapis/type/postaladdress"
	_ "google.golang.org/genproto/googleapis/type/quaternion"
	_ "google.golang.org/genproto/googleapis/type/timeofday"
)

// sources holds the schema and its references, by the names under which they are imported.
type sources map[string]parser.Result

// packages returns the packages of the files.
func (s sources) packages() map[protoreflect.FullName]bool {
	all := map[protoreflect.FullName]bool{}
	for _, file := range s {
		all[protoreflect.FullName(file.FileDescriptorProto().GetPackage())] = true
	}
	return all
}

// maxPaths bounds the ways that lead from a file through public imports. The compiler follows each of them when it looks for a
// name.
const maxPaths = 10_000

// checkPaths refuses files that import each other publicly in too many ways.
func (s sources) checkPaths() error {
	known := map[string]int{}
	for _, file := range s {
		paths := 0
		for _, imported := range file.FileDescriptorProto().GetDependency() {
			if paths += s.paths(imported, known); paths > maxPaths {
				return errors.New("files import each other publicly in too many ways")
			}
		}
	}
	return nil
}

// paths counts the ways that begin with a file and its public imports. known has the results so far.
func (s sources) paths(name string, known map[string]int) int {
	if n, ok := known[name]; ok || s[name] == nil {
		return max(1, n)
	}
	known[name] = 1 // for files that import each other, which the compiler refuses
	file, count := s[name].FileDescriptorProto(), 1
	for _, i := range file.GetPublicDependency() {
		count = min(maxPaths+1, count+s.paths(file.GetDependency()[i], known))
	}
	known[name] = count
	return count
}

// confluent holds the files that Confluent's serializers add to those of Google. Clients import them without a reference.
var confluent = map[string]string{
	"confluent/meta.proto": `syntax = "proto3"; package confluent; import "google/protobuf/descriptor.proto";
		message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; repeated Rule rules = 4; }
		message Rule { string name = 1; string doc = 2; string expr = 3; string sql = 4; }
		extend google.protobuf.FileOptions { Meta file_meta = 1088; }
		extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
		extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
		extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
		extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }`,
	"confluent/type/decimal.proto": `syntax = "proto3"; package confluent.type;
		message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }`,
	"confluent/type/variant.proto": `syntax = "proto3"; package confluent.type;
		message Variant { bytes metadata = 1; bytes value = 2; }`,
	"confluent/types/decimal.proto": `syntax = "proto3"; import public "confluent/type/decimal.proto";`,
}

// confluentNames has the files of their types and options.
var confluentNames = map[string]string{
	"confluent.file_meta": "confluent/meta.proto", "confluent.message_meta": "confluent/meta.proto",
	"confluent.field_meta": "confluent/meta.proto", "confluent.enum_meta": "confluent/meta.proto",
	"confluent.enum_value_meta": "confluent/meta.proto",
	"confluent.type.Decimal":    "confluent/type/decimal.proto", "confluent.type.Variant": "confluent/type/variant.proto",
}

// google finds the files of Google that are known without a reference. The compiler has those below google/protobuf.
var google = protocompile.WithStandardImports(protocompile.ResolverFunc(func(path string) (protocompile.SearchResult, error) {
	if !strings.HasPrefix(path, "google/type/") {
		return protocompile.SearchResult{}, protoregistry.NotFound
	}
	file, err := protoregistry.GlobalFiles.FindFileByPath(path)
	return protocompile.SearchResult{Desc: file}, err
}))

// knownFile returns the path of the known file that declares a type or an option, or "", and the file's package.
func knownFile(name protoreflect.FullName) (string, protoreflect.FullName) {
	if path := confluentNames[string(name)]; path != "" || !strings.HasPrefix(string(name), "google.") {
		return path, name.Parent()
	}
	d, err := protoregistry.GlobalFiles.FindDescriptorByName(name)
	if err != nil {
		return "", ""
	}
	if _, err := google.FindFileByPath(d.ParentFile().Path()); err != nil {
		return "", ""
	}
	return d.ParentFile().Path(), d.ParentFile().Package()
}
