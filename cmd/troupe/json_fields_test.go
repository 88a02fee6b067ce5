package main

import (
	"cmp"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/releasetest"
	"github.com/troupe/troupe/test/long"
)

// TestJSONFieldsMatchGoldenFile takes the output of each command with --json from the types that its code encodes. So it covers the
// fields that only a failure or a large cluster would show, and needs no list of commands.
//
//troupe:norace
func TestJSONFieldsMatchGoldenFile(t *testing.T) {
	long.Test(t)
	t.Parallel()
	p := releasetest.Load(t, "github.com/troupe/troupe/cmd/troupe")[0]
	var now []string
	for _, c := range commandTree(shell{lookup: func(string) (string, bool) { return "", false }}.root()) {
		if c.Flag("json") == nil {
			continue
		}
		out := jsonOutput{Package: p, command: c.CommandPath(), visited: map[ast.Node]bool{}}
		if run := findSource(p, c.RunE); run != nil {
			out.visit(run)
		}
		if len(out.facts) == 0 || slices.Contains(out.facts, out.command+" .: any") {
			t.Errorf("%s --json: got %q, want the type of its output: let its RunE pass a struct, or a slice of them, to printJSON or to "+
				"a json.Encoder", out.command, out.facts)
		}
		now = append(now, out.facts...)
	}
	releasetest.Golden(t, "testdata/json-fields.txt", "TROUPE_LONG=1 go test ./cmd/troupe -run GoldenFile -rewrite", now)
}

// findSource returns the literal or the declaration of a function of this package, or nil.
func findSource(p *releasetest.Package, f any) ast.Node {
	compiled := runtime.FuncForPC(reflect.ValueOf(f).Pointer())
	if compiled == nil {
		return nil
	}
	name, line := compiled.FileLine(compiled.Entry())
	for _, file := range p.Files {
		if filepath.Base(p.Fset.Position(file.Pos()).Filename) != filepath.Base(name) {
			continue
		}
		for n := range ast.Preorder(file) {
			switch n.(type) {
			case *ast.FuncLit, *ast.FuncDecl:
				if p.Fset.Position(n.Pos()).Line == line {
					return n
				}
			}
		}
	}
	return nil
}

// jsonOutput collects the JSON fields of one command. Their paths are written as for jq.
type jsonOutput struct {
	*releasetest.Package
	command string
	visited map[ast.Node]bool
	facts   []string
}

// visit adds what a function encodes, and what the package's functions that it refers to encode.
func (o *jsonOutput) visit(function ast.Node) {
	if o.visited[function] {
		return
	}
	o.visited[function] = true
	for n := range ast.Preorder(function) {
		switch n := n.(type) {
		case *ast.CallExpr:
			if o.encodes(n) {
				o.addValue(function, n.Args[len(n.Args)-1])
			}
		case *ast.Ident:
			if f, ok := o.Info.Uses[n].(*types.Func); ok && f.Pkg() == o.Types && f.Name() != "printJSON" {
				o.visitDeclaration(f.Pos())
			}
		}
	}
}

func (o *jsonOutput) visitDeclaration(name token.Pos) {
	for _, file := range o.Files {
		for _, d := range file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Name.Pos() == name {
				o.visit(f)
			}
		}
	}
}

func (o *jsonOutput) encodes(call *ast.CallExpr) bool {
	switch f := call.Fun.(type) {
	case *ast.Ident:
		return f.Name == "printJSON"
	case *ast.SelectorExpr:
		return f.Sel.Name == "Encode" && o.Info.TypeOf(f.X).String() == "*encoding/json.Encoder"
	}
	return false
}

// addValue adds an encoded value. The keys of a map literal count as fields.
func (o *jsonOutput) addValue(function ast.Node, value ast.Expr) {
	literal, isLiteral := value.(*ast.CompositeLit)
	if _, isMap := o.Info.TypeOf(value).Underlying().(*types.Map); !isLiteral || !isMap {
		o.addType("", o.Info.TypeOf(value), "", nil)
		return
	}
	o.add("", "object", "")
	for _, e := range literal.Elts {
		pair := e.(*ast.KeyValueExpr)
		keys := o.constantsOf(function, pair.Key)
		for _, key := range keys {
			o.addType("."+key, o.Info.TypeOf(pair.Value), map[bool]string{true: mayBeAbsent}[len(keys) > 1], nil)
		}
	}
}

// constantsOf returns the value of a constant string, or the constants that a function assigns to a variable.
func (o *jsonOutput) constantsOf(function ast.Node, e ast.Expr) (all []string) {
	if value := o.Info.Types[e].Value; value != nil {
		return []string{constant.StringVal(value)}
	}
	for n := range ast.Preorder(function) {
		if set, ok := n.(*ast.AssignStmt); ok && types.ExprString(set.Lhs[0]) == types.ExprString(e) {
			if value := o.Info.Types[set.Rhs[0]].Value; value != nil {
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
