package protobuf

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/options"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe/troupe/gateway/schema"
)

// Confluent's registry checks a file's syntax and its type names, and little else. So schemas in use break rules of protoc, and the
// compiler's steps are run one by one here, with the errors that don't matter left out. They have no codes, only these texts.
var (
	harmless = []string{"map_entry option should not be set", "was already imported", "allow_alias", "first value of enum",
		"unknown extension", "invalid extension", "reserved ranges overlap", "is not a valid identifier"}
	// readable are mistakes with which values can still be read.
	readable = []string{"both have the same tag", "reserved name", "reserved range", "field has no label", "'required' is not allowed",
		"default values are not allowed"}
)

// tolerant returns a handler that stops at the first error that matters. A stored file can also have fields of unknown types.
func tolerant(stored bool) *reporter.Handler {
	return reporter.NewHandler(reporter.NewReporter(func(err reporter.ErrorWithPos) error {
		message := err.Unwrap().Error()
		has := func(text string) bool { return strings.Contains(message, text) }
		unknownType := strings.HasPrefix(message, "field ") && has(": unknown type ")
		if slices.ContainsFunc(harmless, has) || stored && (unknownType || slices.ContainsFunc(readable, has)) {
			return nil
		}
		return err
	}, nil))
}

// positioned returns an error of the compiler with its line and column in words, and nil for errors that were all tolerated.
func positioned(err error) error {
	if errors.Is(err, reporter.ErrInvalidSource) {
		return nil
	}
	e, ok := errors.AsType[reporter.ErrorWithPos](err)
	if !ok || e.GetPosition().Line <= 0 {
		return err
	}
	at := e.GetPosition()
	if err = fmt.Errorf("line %d, column %d: %w", at.Line, at.Col, e.Unwrap()); at.Filename != fileName {
		return fmt.Errorf("the reference %.200s, %w", at.Filename, err)
	}
	return err
}

// compilation links a file and what it imports.
type compilation struct {
	meter    *schema.Meter
	stored   bool
	sources  sources
	packages map[protoreflect.FullName]bool
	symbols  linker.Symbols
	linked   map[string]linker.File // nil while its imports are linked
	// missing has the imports without a reference, and opaque the names of the unknown types by their fields.
	missing []string
	opaque  map[protoreflect.FullName]string
}

func newCompilation(all []schema.Dependency, stored bool, m *schema.Meter) (*compilation, error) {
	c := &compilation{meter: m, stored: stored, sources: sources{}, linked: map[string]linker.File{},
		opaque: map[protoreflect.FullName]string{}}
	for _, d := range all {
		if c.sources[d.Name] != nil {
			continue
		}
		file, err := parseFile(d.Name, d.Text, c.isStored(d.Name), m)
		if err != nil {
			return nil, err
		}
		c.sources[d.Name] = file
	}
	if err := c.sources.checkPaths(); err != nil {
		return nil, err
	}
	c.packages = c.sources.packages()
	return c, m.Charge(compilerBytes)
}

func (c *compilation) isStored(path string) bool { return c.stored || path != fileName }

// link returns the file with a path, or nil if there is none.
func (c *compilation) link(path string) (linker.File, error) {
	if file, seen := c.linked[path]; file != nil {
		return file, nil
	} else if seen {
		return nil, fmt.Errorf("the file %.200q imports itself, directly or through others", path)
	}
	source := c.sources[path]
	var file linker.File
	var err error
	if text, known := confluent[path]; source == nil && known {
		source, err = parseFile(path, text, false, c.meter)
	}
	if source != nil {
		c.linked[path] = nil
		file, err = c.linkSource(source, c.isStored(path))
	} else if found, missing := google.FindFileByPath(path); missing == nil {
		file, err = linker.NewFileRecursive(found.Desc)
	}
	if file != nil {
		c.linked[path] = file
	}
	return file, err
}

func (c *compilation) linkSource(source parser.Result, stored bool) (_ linker.File, err error) {
	defer recoverAs(&err, "the file can't be compiled")
	file := source.FileDescriptorProto()
	addKnownImports(file, c.packages)
	var imported linker.Files
	found := map[string]bool{}
	for _, path := range file.Dependency {
		if _, repeated := found[path]; repeated {
			continue
		}
		used, err := c.link(path)
		if err != nil {
			return nil, err
		}
		if found[path] = used != nil; used != nil {
			imported = append(imported, used)
		} else {
			c.missing = append(c.missing, path)
		}
	}
	keepImports(file, found)
	restore := separateEnumValues(file)
	result, err := linker.Link(source, imported, &c.symbols, tolerant(stored))
	if result == nil {
		return nil, c.explain(err)
	}
	restore()
	c.hideUnknownTypes(file)
	if _, err := options.InterpretOptionsLenient(result); err != nil {
		return nil, positioned(err)
	}
	repairFields(result)
	result.RemoveAST()
	return result, nil
}

// explain adds the likely cause to the linker's error.
func (c *compilation) explain(err error) error {
	if reason := positioned(err); reason != nil {
		err = reason
	}
	if len(c.missing) > 0 {
		return fmt.Errorf("%w; the import %.200q is not among the references", err, c.missing[0])
	}
	return err
}
