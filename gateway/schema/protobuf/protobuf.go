// Package protobuf checks Protobuf schemas for the schema registry: files in Protobuf's language, or compiled and in base64, as
// some serializers send them.
//
// Imports lead to the schema's references, or to the files that every Protobuf client has (imports.go). Nothing is read from the
// disk or fetched. Messages nest a limited number of levels, because full names grow with each. A message is compared once with
// each other one, however often it is used.
//
// Files are accepted as Confluent's registry accepts them, which is more than protoc does (link.go, repairs.go). Records name their
// message by its position (package indexes), so nothing that is stored or compared may lose the order of messages.
package protobuf

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/troupe/troupe/gateway/schema"
)

// fileName is what errors call the schema. No import can have this name.
const fileName = "the schema"

const (
	// maxDepth is how deep messages may nest.
	maxDepth = 64
	// maxNameBytes is the limit of a message's full name, which is repeated for each declaration in it, and maxWordBytes that of
	// each of its parts.
	maxNameBytes, maxWordBytes = 1000, 250
	// maxOneofs is how many oneofs a message may have.
	maxOneofs = 3000
)

var errDeepOptions = fmt.Errorf("options nest more than %d levels", maxDepth)

// Language implements schema.Language.
type Language struct{}

type parsed struct {
	file linker.File
	// opaque has the fields whose types are not known. They have the type bytes.
	opaque map[protoreflect.FullName]string
	// sources has the text of the file under the name "", and those of its references.
	sources []schema.Dependency
}

// Parse implements schema.Language.
func (Language) Parse(text string, all []schema.Dependency, m *schema.Meter) (schema.Schema, error) {
	return compile(text, all, false, m)
}

// ParseStored implements schema.Lenient.
func (Language) ParseStored(text string, all []schema.Dependency, m *schema.Meter) (schema.Schema, error) {
	return compile(text, all, true, m)
}

func withSchema(text string, all []schema.Dependency) []schema.Dependency {
	return append([]schema.Dependency{{Name: fileName, Text: text}}, all...)
}

func compile(text string, all []schema.Dependency, stored bool, m *schema.Meter) (schema.Schema, error) {
	before := m.Used()
	c, err := newCompilation(withSchema(text, all), stored, m)
	if err != nil {
		return nil, err
	}
	file, err := c.link(fileName)
	if err != nil {
		return nil, err
	}
	m.Release((m.Used() - before) * 3 / 5)
	return parsed{file, c.opaque, append([]schema.Dependency{{Text: text}}, all...)}, nil
}

// recoverAs turns a panic into an error, if it is deferred. The libraries panic at some invalid files and values.
func recoverAs(err *error, failure string) {
	if reason := recover(); reason != nil {
		*err = fmt.Errorf("%s: %.300v", failure, reason)
	}
}

func parseFile(name, text string, stored bool, m *schema.Meter) (_ parser.Result, err error) {
	defer recoverAs(&err, "the file can't be parsed") // schema validation parses on goroutines that nothing else guards
	if err := checkText(text); err != nil {
		return nil, err
	}
	if err := m.Charge(textCost(text)); err != nil {
		return nil, err
	}
	tree, err := parser.Parse(name, strings.NewReader(text), reporter.NewHandler(nil))
	if err != nil {
		return nil, cmp.Or(positioned(err), err)
	}
	result, err := parser.ResultFromAST(tree, true, tolerant(stored))
	if err := positioned(err); err != nil {
		return nil, err
	}
	file := result.FileDescriptorProto()
	if err := errors.Join(checkOneofs(file.MessageType), checkNames(len(file.GetPackage()), file.MessageType)); err != nil {
		return nil, err
	}
	if err := m.Charge(namesCost(file)); err != nil {
		return nil, err
	}
	return result, checkOptionNames(file)
}

// checkOptionNames rejects options that nest too deep by their names, as in (a).b.c. The compiler recurses for each part.
func checkOptionNames(file *descriptorpb.FileDescriptorProto) (err error) {
	eachOptions(file, func(options protoreflect.Message) {
		for _, o := range options.Interface().(uninterpreted).GetUninterpretedOption() {
			if len(o.Name) > maxDepth {
				err = errDeepOptions
			}
		}
	})
	return err
}

// checkOneofs refuses messages with so many oneofs that the compiler takes long. An optional field has one, too.
func checkOneofs(messages []*descriptorpb.DescriptorProto) error {
	for _, m := range messages {
		if len(m.OneofDecl) > maxOneofs {
			return fmt.Errorf("the message %s has more than %d oneofs and optional fields", m.GetName(), maxOneofs)
		}
		if err := checkOneofs(m.NestedType); err != nil {
			return err
		}
	}
	return nil
}

// checkNames refuses messages with long full names. scope is the length of the name around them.
func checkNames(scope int, messages []*descriptorpb.DescriptorProto) error {
	if scope > maxNameBytes {
		return fmt.Errorf("the full name of a package or message has more than %d bytes", maxNameBytes)
	}
	for _, m := range messages {
		if err := checkNames(scope+1+len(m.GetName()), m.NestedType); err != nil {
			return err
		}
	}
	return nil
}

// checkText refuses files with long names, and those in which messages nest too deep, or values of options, which may have angle
// brackets instead of braces.
func checkText(text string) error {
	depth, word := 0, 0
	for text = skipQuoted(text); text != ""; text = skipQuoted(text[1:]) {
		switch text[0] {
		case '{', '<':
			depth++
		case '}', '>':
			depth--
		}
		if word++; !isWord(text[0]) {
			word = 0
		}
		switch {
		case depth > maxDepth:
			return fmt.Errorf("messages nest more than %d levels", maxDepth)
		case word > maxWordBytes:
			return fmt.Errorf("a name has more than %d bytes", maxWordBytes)
		}
	}
	return nil
}

func isWord(c byte) bool {
	return c == '_' || c >= '0' && c <= '9' || c >= 'A' && c <= 'Z' || c >= 'a' && c <= 'z'
}

// skipQuoted returns what follows the comments and strings that a text begins with, in which brackets need not match.
func skipQuoted(text string) string {
	for {
		end := ""
		switch {
		case strings.HasPrefix(text, "//"):
			end = "\n"
		case strings.HasPrefix(text, "/*"):
			end = "*/"
		case strings.HasPrefix(text, `"`), strings.HasPrefix(text, "'"):
			text = skipString(text)
			continue
		default:
			return text
		}
		_, text, _ = strings.Cut(text[2:], end)
	}
}

func skipString(text string) string {
	for i := 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case text[0]:
			return text[i+1:]
		}
	}
	return ""
}

// Serialized implements schema.Serialized: it returns the compiled file in base64.
func (s parsed) Serialized() (string, error) {
	file := protodesc.ToFileDescriptorProto(s.file)
	file.SourceCodeInfo = nil
	eachOptions(file, func(options protoreflect.Message) { // clients reject options that are not declared
		options.Clear(options.Descriptor().Fields().ByName("uninterpreted_option"))
	})
	out, err := proto.MarshalOptions{Deterministic: true}.Marshal(file)
	return base64.StdEncoding.EncodeToString(out), err
}

// Identity implements schema.Language. Comments and the way in which names are qualified do not count. If loose is set, nor does
// the order of declarations other than messages.
func (Language) Identity(text string, loose bool, m *schema.Meter) (string, error) {
	result, err := parseFile(fileName, text, true, m)
	if err != nil {
		return "", err
	}
	file, ok := proto.Clone(result.FileDescriptorProto()).(*descriptorpb.FileDescriptorProto)
	if !ok {
		return "", errors.New("the file has no descriptor")
	}
	file.SourceCodeInfo = nil
	qualify(file)
	if loose {
		sortDeclarations(file)
	}
	out, err := proto.MarshalOptions{Deterministic: true}.Marshal(file)
	return string(out), err
}
