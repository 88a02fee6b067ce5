//go:build e2e

package lint

import (
	"go/ast"
	"os"
	"path"
	"strings"
	"testing"
)

const (
	maxFileLines = 500
	maxFuncLines = 70
)

func TestPackagesSayWhatTheyAreFor(t *testing.T) {
	documented := map[string]bool{}
	for _, s := range sources(t) {
		if _, known := documented[s.pkg]; !known {
			documented[s.pkg] = false
		}
		if s.file.Doc == nil || s.isTest {
			continue
		}
		text := s.file.Doc.Text()
		if strings.HasPrefix(text, "Package "+s.file.Name.Name+" ") || strings.HasPrefix(text, "Command ") {
			documented[s.pkg] = true
		}
	}
	for pkg, ok := range documented {
		if !ok {
			t.Errorf("%s has no package comment: say what it is for, what it promises, what it must never do", pkg)
		}
	}
}

func TestFoldersHaveKnownNames(t *testing.T) {
	allowed := map[string]bool{"actors": true, "partitions": true, "coordinator": true, "wal": true, "gateway": true, "cmd": true,
		"test": true, "docs": true}
	made := map[string]bool{"data": true, "dist": true} // by a node and by `make release`; git ignores them
	entries, err := os.ReadDir("../..")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if e.IsDir() && !strings.HasPrefix(e.Name(), ".") && !made[e.Name()] && !allowed[e.Name()] {
			t.Errorf("folder %s is neither docs nor one of the seven that hold code", e.Name())
		}
	}
	for _, s := range sources(t) {
		switch path.Base(s.pkg) {
		case "utils", "util", "common", "helpers", "types", "misc":
			t.Errorf("%s: a package is named after what it provides", s.pkg)
		}
	}
}

func TestFilesAndFunctionsFitInAHead(t *testing.T) {
	for _, s := range sources(t) {
		if s.isTest {
			continue
		}
		if s.lines > maxFileLines {
			t.Errorf("%s has %d lines, more than %d: is it still about one subject?", s.path, s.lines, maxFileLines)
		}
		for _, d := range s.file.Decls {
			f, ok := d.(*ast.FuncDecl)
			if !ok || isFlatSwitch(f.Body) {
				continue
			}
			if n := s.fset.Position(f.End()).Line - s.fset.Position(f.Pos()).Line; n > maxFuncLines {
				t.Errorf("%s: %s has %d lines, more than %d", s.at(f), f.Name.Name, n, maxFuncLines)
			}
		}
	}
}

// isFlatSwitch reports whether a function is one switch whose cases have at most two statements, and no block. It reads like a table, so
// splitting it would only hide some of its rows.
func isFlatSwitch(body *ast.BlockStmt) bool {
	if body == nil || len(body.List) != 1 {
		return false
	}
	var cases *ast.BlockStmt
	switch s := body.List[0].(type) {
	case *ast.SwitchStmt:
		cases = s.Body
	case *ast.TypeSwitchStmt:
		cases = s.Body
	default:
		return false
	}
	for n := range ast.Preorder(cases) {
		if block, ok := n.(*ast.BlockStmt); ok && block != cases {
			return false
		}
		if clause, ok := n.(*ast.CaseClause); ok && len(clause.Body) > 2 {
			return false
		}
	}
	return true
}
