//go:build e2e

package lint

import (
	"go/ast"
	"go/parser"
	"go/types"
	"regexp"
	"slices"
	"testing"
)

// A call behind a type assertion still compiles when the method's signature changes, or a wrapper lacks it, and is then skipped.
func TestPartitionsDoNotProbeTheirStorage(t *testing.T) {
	storage := findStorage(sources(t))
	for _, s := range sources(t) {
		if s.isTest || !below(s.pkg, "partitions") {
			continue
		}
		for _, probe := range storage.probesIn(s.file) {
			t.Errorf("%s asserts the type of a log, a reader or a store: add the method to an interface in partitions/log.go", s.at(probe))
		}
	}
}

func TestProbesOfStorageAreRecognized(t *testing.T) {
	storage := findStorage(sources(t))
	for code, want := range map[string]bool{
		"r.log.(anything)":                              true,
		"r.log.Reader().(anything)":                     true,
		"x.(interface{ MarkTiered() error })":           true,
		"x.(partitions.StoreFiles)":                     true,
		"x.(*wal.Log)":                                  true,
		"func() { switch x.(type) { case LogFiles: } }": true,
		"m.(*changeLog)":                                false,
		"m.(msg.Request)":                               false,
	} {
		e, err := parser.ParseExpr(code)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(storage.probesIn(e)) > 0; got != want {
			t.Errorf("%s is a probe: got %v, want %v", code, got, want)
		}
	}
}

// storageTypes recognizes logs, readers and stores without a type checker: by the name of a value, or by the methods asked of it.
type storageTypes struct {
	methods    map[string]bool               // of wal's Log, Reader and Store
	interfaces map[string]*ast.InterfaceType // that are declared below partitions
}

var (
	storageValue = regexp.MustCompile(`(?i)(log|reader|store|files)(\(\))?$`)
	storageType  = regexp.MustCompile(`^\*?(wal\.|(partitions\.)?[dD]isk)?(Log|Reader|Store)$`)
)

func findStorage(all []source) storageTypes {
	found := storageTypes{map[string]bool{}, map[string]*ast.InterfaceType{}}
	for _, s := range all {
		if s.isTest || s.pkg != "wal" && !below(s.pkg, "partitions") {
			continue
		}
		for n := range ast.Preorder(s.file) {
			switch n := n.(type) {
			case *ast.FuncDecl:
				if n.Recv != nil && n.Name.IsExported() && storageType.MatchString(types.ExprString(n.Recv.List[0].Type)) {
					found.methods[n.Name.Name] = true
				}
			case *ast.TypeSpec:
				if i, ok := n.Type.(*ast.InterfaceType); ok && s.pkg != "wal" {
					found.interfaces[n.Name.Name], found.interfaces[s.file.Name.Name+"."+n.Name.Name] = i, i
				}
			}
		}
	}
	return found
}

func (s storageTypes) probesIn(root ast.Node) (probes []ast.Node) {
	for n := range ast.Preorder(root) {
		switch n := n.(type) {
		case *ast.TypeAssertExpr:
			if storageValue.MatchString(types.ExprString(n.X)) || n.Type != nil && s.includes(n.Type) {
				probes = append(probes, n)
			}
		case *ast.TypeSwitchStmt:
			for _, clause := range n.Body.List {
				if slices.ContainsFunc(clause.(*ast.CaseClause).List, s.includes) {
					probes = append(probes, clause)
				}
			}
		}
	}
	return probes
}

func (s storageTypes) includes(asserted ast.Expr) bool {
	name := types.ExprString(asserted)
	i, literal := asserted.(*ast.InterfaceType)
	if !literal {
		i = s.interfaces[name]
	}
	if i == nil {
		return storageType.MatchString(name)
	}
	return slices.ContainsFunc(i.Methods.List, func(m *ast.Field) bool { return len(m.Names) > 0 && s.methods[m.Names[0].Name] })
}
