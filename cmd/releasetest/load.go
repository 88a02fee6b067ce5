package releasetest

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
)

// Package is a type-checked package, without its tests.
type Package struct {
	Fset  *token.FileSet
	Files []*ast.File
	Types *types.Package
	Info  *types.Info
}

// listed is what `go list` prints about a package.
type listed struct {
	ImportPath, Dir, Export string
	GoFiles                 []string
}

// loader remembers what it has listed and imported, since that takes most of the time.
var loader struct {
	sync.Mutex
	known   map[string]listed
	fset    *token.FileSet
	imports types.Importer
}

// Load type-checks the packages with these import paths, and returns them in the same order. The types of their imports come
// from the build cache, which `go test` has filled.
func Load(t testing.TB, paths ...string) []*Package {
	t.Helper()
	return load(t, types.Config{}, paths)
}

// LoadDeclarations is like Load, and faster, as it leaves out the bodies of functions.
func LoadDeclarations(t testing.TB, paths ...string) []*Package {
	t.Helper()
	return load(t, types.Config{IgnoreFuncBodies: true}, paths)
}

func load(t testing.TB, config types.Config, paths []string) (all []*Package) {
	t.Helper()
	loader.Lock()
	defer loader.Unlock()
	if loader.known == nil {
		loader.known, loader.fset = map[string]listed{}, token.NewFileSet()
		loader.imports = importer.ForCompiler(loader.fset, "gc", func(path string) (io.ReadCloser, error) {
			return os.Open(loader.known[path].Export)
		})
	}
	if slices.ContainsFunc(paths, func(path string) bool { return loader.known[path].Dir == "" }) {
		list(t, paths, loader.known)
	}
	config.Importer = loader.imports
	for _, path := range paths {
		var files []*ast.File
		for _, name := range loader.known[path].GoFiles {
			files = append(files, parse(t, loader.fset, filepath.Join(loader.known[path].Dir, name), nil))
		}
		all = append(all, typeCheck(t, config, loader.fset, path, files))
	}
	return all
}

// list adds the packages and all that they import to known.
func list(t testing.TB, paths []string, known map[string]listed) {
	t.Helper()
	cmd := exec.Command("go", append([]string{"list", "-export", "-deps", "-json=ImportPath,Dir,Export,GoFiles"}, paths...)...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list %v: %v\n%s", paths, err, &stderr)
	}
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var l listed
		if err := d.Decode(&l); err != nil {
			t.Fatal(err)
		}
		known[l.ImportPath] = l
	}
}

// FromSource type-checks a package that consists of one source text. It can import the given packages only.
func FromSource(t testing.TB, path, source string, imports ...*Package) *Package {
	t.Helper()
	fset := token.NewFileSet()
	return typeCheck(t, types.Config{Importer: packages(imports)}, fset, path, []*ast.File{parse(t, fset, "source.go", source)})
}

func parse(t testing.TB, fset *token.FileSet, name string, source any) *ast.File {
	t.Helper()
	file, err := parser.ParseFile(fset, name, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func typeCheck(t testing.TB, config types.Config, fset *token.FileSet, path string, files []*ast.File) *Package {
	t.Helper()
	info := &types.Info{
		Types: map[ast.Expr]types.TypeAndValue{}, Uses: map[*ast.Ident]types.Object{}, Defs: map[*ast.Ident]types.Object{},
	}
	checked, err := config.Check(path, fset, files, info)
	if err != nil {
		t.Fatal(err)
	}
	return &Package{fset, files, checked, info}
}

// packages is an importer of packages that are already checked.
type packages []*Package

// Import implements types.Importer.
func (all packages) Import(path string) (*types.Package, error) {
	for _, p := range all {
		if p.Types.Path() == path {
			return p.Types, nil
		}
	}
	return nil, os.ErrNotExist
}
