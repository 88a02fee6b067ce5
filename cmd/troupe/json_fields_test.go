package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/constant"
	"go/types"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/releasetest"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/test/long"
)

// TestJSONFieldsMatchGoldenFile takes the output of each command with --json from the types that its code encodes. So it covers the
// fields that only a failure or a large cluster would show, and needs no list of commands.
//
//troupe:norace
func TestJSONFieldsMatchGoldenFile(t *testing.T) {
	long.Test(t)
	t.Parallel()
	sources := loadCommands(t)
	var now []string
	for _, c := range commandTree(rootCommand(cli.Shell{Lookup: func(string) (string, bool) { return "", false }})) {
		if c.Flag("json") == nil {
			continue
		}
		out := jsonOutput{sources: sources, command: c.CommandPath(), visited: map[ast.Node]bool{}}
		if run, ok := sources.find(c.RunE); ok {
			out.visit(run)
		}
		if len(out.facts) == 0 || slices.Contains(out.facts, out.command+" .: any") {
			t.Errorf("%s --json: got %q, want the type of its output: let its RunE pass a struct, or a slice of them, to cli.PrintJSON or "+
				"to a json.Encoder", out.command, out.facts)
		}
		now = append(now, out.facts...)
	}
	releasetest.Golden(t, "testdata/json-fields.txt", "TROUPE_LONG=1 go test ./cmd/troupe -run GoldenFile -rewrite", now)
}

// function is the literal or the declaration of a function.
type function struct {
	ast.Node
	info *types.Info
}

// commandSources has the functions of the command's packages, by where they begin and by their full names.
type commandSources struct{ byPlace, byName map[string]function }

func loadCommands(t *testing.T) commandSources {
	const root = "github.com/troupe/troupe/cmd/troupe"
	paths := []string{root}
	docs, _ := filepath.Glob("*/doc.go")
	for _, doc := range docs {
		paths = append(paths, root+"/"+filepath.Dir(doc))
	}
	s := commandSources{map[string]function{}, map[string]function{}}
	for _, p := range releasetest.Load(t, paths...) {
		for _, file := range p.Files {
			for n := range ast.Preorder(file) {
				switch n.(type) {
				case *ast.FuncLit, *ast.FuncDecl:
					at := p.Fset.Position(n.Pos())
					if place := placeOf(at.Filename, at.Line); s.byPlace[place].Node == nil {
						s.byPlace[place] = function{n, p.Info}
					}
				}
				if d, ok := n.(*ast.FuncDecl); ok {
					s.byName[p.Info.Defs[d.Name].(*types.Func).FullName()] = function{d, p.Info}
				}
			}
		}
	}
	return s
}

// placeOf names a line in the same way with and without -trimpath.
func placeOf(file string, line int) string {
	return fmt.Sprintf("%s/%s:%d", filepath.Base(filepath.Dir(file)), filepath.Base(file), line)
}

func (s commandSources) find(f any) (found function, ok bool) {
	if compiled := runtime.FuncForPC(reflect.ValueOf(f).Pointer()); compiled != nil {
		found, ok = s.byPlace[placeOf(compiled.FileLine(compiled.Entry()))]
	}
	return found, ok
}

// jsonOutput collects the JSON fields of one command. Their paths are written as for jq.
type jsonOutput struct {
	sources commandSources
	command string
	visited map[ast.Node]bool
	facts   []string
}

// visit adds what a function encodes, and what the commands' functions that it refers to encode.
func (o *jsonOutput) visit(f function) {
	if f.Node == nil || o.visited[f.Node] {
		return
	}
	o.visited[f.Node] = true
	for n := range ast.Preorder(f.Node) {
		switch n := n.(type) {
		case *ast.CallExpr:
			if f.encodes(n) {
				o.addValue(f, n.Args[len(n.Args)-1])
			}
		case *ast.Ident:
			if used, ok := f.info.Uses[n].(*types.Func); ok && used.Name() != "PrintJSON" {
				o.visit(o.sources.byName[used.Origin().FullName()])
			}
		}
	}
}

func (f function) encodes(call *ast.CallExpr) bool {
	called, ok := call.Fun.(*ast.SelectorExpr)
	return ok && (called.Sel.Name == "PrintJSON" ||
		called.Sel.Name == "Encode" && f.info.TypeOf(called.X).String() == "*encoding/json.Encoder")
}

// addValue adds an encoded value. The keys of a map literal count as fields.
func (o *jsonOutput) addValue(f function, value ast.Expr) {
	literal, isLiteral := value.(*ast.CompositeLit)
	if _, isMap := f.info.TypeOf(value).Underlying().(*types.Map); !isLiteral || !isMap {
		o.addType("", f.info.TypeOf(value), "", nil)
		return
	}
	o.add("", "object", "")
	for _, e := range literal.Elts {
		pair := e.(*ast.KeyValueExpr)
		keys := f.constantsOf(pair.Key)
		for _, key := range keys {
			o.addType("."+key, f.info.TypeOf(pair.Value), map[bool]string{true: mayBeAbsent}[len(keys) > 1], nil)
		}
	}
}

// constantsOf returns the value of a constant string, or the constants that a function assigns to a variable.
func (f function) constantsOf(e ast.Expr) (all []string) {
	if value := f.info.Types[e].Value; value != nil {
		return []string{constant.StringVal(value)}
	}
	for n := range ast.Preorder(f.Node) {
		if set, ok := n.(*ast.AssignStmt); ok && types.ExprString(set.Lhs[0]) == types.ExprString(e) {
			if value := f.info.Types[set.Rhs[0]].Value; value != nil {
				all = append(all, constant.StringVal(value))
			}
		}
	}
	return all
}

// These follow the type of a field that does not always have a value.
const (
	mayBeAbsent = ", optional"
	mayBeNull   = " or null"
)

func (o *jsonOutput) add(path, kind, presence string) {
	o.facts = append(o.facts, o.command+" ."+strings.TrimPrefix(path, ".")+": "+kind+presence)
}

// addType adds a value as encoding/json encodes its type. outer are the structs that contain it.
func (o *jsonOutput) addType(path string, of types.Type, presence string, outer []*types.Struct) {
	if pointer, ok := of.Underlying().(*types.Pointer); ok {
		if presence == "" && path != "" && !strings.HasSuffix(path, "[]") {
			presence = mayBeNull
		}
		o.addType(path, pointer.Elem(), presence, outer)
		return
	}
	if kind := scalarKind(of); kind != "" {
		o.add(path, kind, presence)
		return
	}
	switch under := of.Underlying().(type) {
	case *types.Struct:
		o.add(path, "object", presence)
		if !slices.Contains(outer, under) {
			o.addFields(path, under, append(outer, under))
		}
	case *types.Map:
		o.add(path, "object", presence)
		o.addType(path+".*", under.Elem(), "", outer)
	case interface{ Elem() types.Type }:
		o.add(path, "array", presence)
		o.addType(path+"[]", under.Elem(), "", outer)
	}
}

func (o *jsonOutput) addFields(path string, s *types.Struct, outer []*types.Struct) {
	for i := range s.NumFields() {
		f, tag := s.Field(i), reflect.StructTag(s.Tag(i)).Get("json")
		name, options, _ := strings.Cut(tag, ",")
		of := f.Type()
		if pointer, ok := of.(*types.Pointer); ok {
			of = pointer.Elem()
		}
		if embedded, ok := of.Underlying().(*types.Struct); ok && f.Embedded() && name == "" {
			o.addFields(path, embedded, outer)
			continue
		}
		if tag == "-" || !f.Exported() {
			continue
		}
		if of = f.Type(); strings.Contains(options, "string") {
			of = types.Typ[types.String]
		}
		o.addType(path+"."+cmp.Or(name, f.Name()), of, map[bool]string{true: mayBeAbsent}[strings.Contains(options, "omit")], outer)
	}
}

// scalarKind returns the JSON type of a Go type whose values have no fields or elements that are known, and "" for other types.
func scalarKind(of types.Type) string {
	has := func(method string) bool { return types.NewMethodSet(types.NewPointer(of)).Lookup(nil, method) != nil }
	basic, isBasic := of.Underlying().(*types.Basic)
	switch {
	case of.String() == "time.Time":
		return "time string"
	case has("MarshalJSON") || types.IsInterface(of):
		return "any"
	case has("MarshalText") || isBasic && basic.Info()&types.IsString != 0:
		return "string"
	case types.Identical(of.Underlying(), types.NewSlice(types.Typ[types.Byte])):
		return "base64 string"
	case !isBasic:
		return ""
	case basic.Info()&types.IsBoolean != 0:
		return "boolean"
	case basic.Info()&types.IsInteger != 0:
		return "integer"
	}
	return "number"
}
