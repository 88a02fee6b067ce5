//go:build e2e

package lint

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
)

const module = "github.com/troupe/troupe/"

// source is one Go file of the repository.
type source struct {
	path    string // from the root, with slashes
	pkg     string // its folder
	file    *ast.File
	fset    *token.FileSet
	lines   int
	isTest  bool
	imports []string
}

// sources returns every Go file of the repository. All tests share them, so none may change them.
func sources(t *testing.T) []source {
	t.Helper()
	all, err := parsedSources()
	if err != nil {
		t.Fatal(err)
	}
	return all
}

var parsedSources = sync.OnceValues(parseSources)

func parseSources() ([]source, error) {
	root, err := filepath.Abs("../..")
	if err != nil {
		return nil, err
	}
	var all []source
	err = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (strings.HasPrefix(d.Name(), ".") && path != root || d.Name() == "testdata" || d.Name() == "data") {
			return filepath.SkipDir
		}
		if d.IsDir() || !strings.HasSuffix(path, ".go") {
			return nil
		}
		s, err := parse(root, path)
		if err == nil {
			all = append(all, s)
		}
		return err
	})
	if err == nil && len(all) < 20 {
		err = fmt.Errorf("found only %d Go files below %s: the walk is broken", len(all), root)
	}
	return all, err
}

func parse(root, path string) (source, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return source{}, err
	}
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, path, text, parser.ParseComments)
	if err != nil {
		return source{}, err
	}
	rel, err := filepath.Rel(root, path)
	if err != nil {
		return source{}, err
	}
	rel = filepath.ToSlash(rel)
	s := source{
		path: rel, pkg: filepath.ToSlash(filepath.Dir(rel)), file: file, fset: fset,
		lines: strings.Count(string(text), "\n"), isTest: strings.HasSuffix(rel, "_test.go"),
	}
	for _, spec := range file.Imports {
		name, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			return source{}, err
		}
		s.imports = append(s.imports, name)
	}
	return s, nil
}

// below reports whether folder is dir or lies in it.
func below(folder, dir string) bool { return folder == dir || strings.HasPrefix(folder, dir+"/") }

func (s source) at(n ast.Node) string {
	return s.path + ":" + strconv.Itoa(s.fset.Position(n.Pos()).Line)
}
