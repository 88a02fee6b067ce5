package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// A suite is the tests of one directory.
type suite struct {
	dir   string
	e2e   bool
	marks map[string][]string // the package's directives, with their arguments
	tests []test
	// simulatedFile is a file that only the set simulated compiles, or "".
	simulatedFile string
}

type test struct {
	name         string
	long, noRace bool
	imports      []string // of its file
}

func (s *suite) has(mark string) bool {
	_, ok := s.marks[mark]
	return ok
}

func (s *suite) names(keep func(test) bool) (names []string) {
	for _, t := range s.tests {
		if keep(t) {
			names = append(names, t.name)
		}
	}
	return names
}

// races reports whether the race detector runs one of the suite's tests.
func (s *suite) races(t test) bool {
	if t.noRace || s.e2e && !s.has("race") {
		return false
	}
	return !s.has("norace") || slices.ContainsFunc(s.marks["norace"], func(suffix string) bool {
		return slices.ContainsFunc(t.imports, func(imported string) bool { return strings.HasSuffix(imported, suffix) })
	})
}

var (
	testName     = regexp.MustCompile(`^(Test|Fuzz|Example)`)
	e2eTag       = regexp.MustCompile(`(?m)^//go:build.*[ (]e2e\b`)
	simulatedTag = regexp.MustCompile(`(?m)^//go:build.*[ (](invariants|synctests)\b`)
)

// readSuites returns the suites of a module, in the order of `go list`.
func readSuites(root fs.FS) ([]*suite, error) {
	var suites []*suite
	byDir, calls := map[string]*suite{}, callGraph{}
	err := fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		isTest, dir := strings.HasSuffix(name, "_test.go"), path.Dir(name)
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (d.Name()[0] == '.' || d.Name() == "testdata"):
			return fs.SkipDir
		case !isTest && (path.Ext(name) != ".go" || !strings.HasPrefix(name, "test/")):
			return nil
		}
		text, err := fs.ReadFile(root, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		calls.add(dir, file)
		if !isTest {
			return nil
		}
		head := text[:file.Package-file.FileStart]
		if byDir[dir] == nil {
			byDir[dir] = &suite{dir: "./" + dir, e2e: e2eTag.Match(head), marks: map[string][]string{}}
			suites = append(suites, byDir[dir])
		}
		if byDir[dir].e2e != e2eTag.Match(head) {
			return fmt.Errorf("%s: the build tag e2e must be in all test files of a directory, or in none", name)
		}
		if simulatedTag.Match(head) {
			byDir[dir].simulatedFile = name
		}
		return byDir[dir].add(name, file)
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(suites, func(a, b *suite) int { return strings.Compare(a.dir, b.dir) })
	long := calls.callers("test/long")
	for dir, s := range byDir {
		if s.simulatedFile != "" && !s.has("simulated") {
			return nil, fmt.Errorf("%s: no set has its build tags: add //troupe:simulated to the package", s.simulatedFile)
		}
		for i, t := range s.tests {
			s.tests[i].long = s.e2e || long[dir+"."+t.name]
		}
	}
	return suites, nil
}

// add adds a file's directives and tests to the suite.
func (s *suite) add(name string, file *ast.File) error {
	for _, group := range file.Comments {
		for _, c := range group.List {
			mark, ok := strings.CutPrefix(c.Text, "//troupe:")
			if !ok || c.Pos() > file.Package {
				continue
			}
			words := strings.Split(mark, " ")
			if !slices.Contains([]string{"slow", "simulated", "linter", "race", "norace"}, words[0]) {
				return fmt.Errorf("%s: invalid directive %s: `go doc ./test/sets` lists the valid ones", name, c.Text)
			}
			s.marks[words[0]] = words[1:]
		}
	}
	for _, d := range file.Decls {
		if f, ok := d.(*ast.FuncDecl); ok && f.Recv == nil && testName.MatchString(f.Name.Name) && f.Name.Name != "TestMain" {
			noRace := f.Doc != nil && slices.ContainsFunc(f.Doc.List, func(c *ast.Comment) bool { return c.Text == "//troupe:norace" })
			s.tests = append(s.tests, test{name: f.Name.Name, noRace: noRace, imports: importsOf(file)})
		}
	}
	return nil
}

func importsOf(file *ast.File) (paths []string) {
	for _, spec := range file.Imports {
		paths = append(paths, strings.Trim(spec.Path.Value, `"`))
	}
	return paths
}
