//go:build e2e

package guards

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// prefixRoutes stand for the handlers that serve all paths below a prefix, whatever the method.
var prefixRoutes = []string{"GET /console/", "GET /console/api/{unknown}", "POST /contexts/{context}/subjects/{subject}/versions"}

var routePattern = regexp.MustCompile(`^(GET|HEAD|POST|PUT|PATCH|DELETE) (\S*)$`)

// httpRoutes returns the patterns in the source of gateway/http and the packages below it. Unlike the record of released
// routes in test/lint, it has those of the console and of sessions, and needs no type check, which takes seconds.
func httpRoutes(t *testing.T) []string {
	files, routes := parseFiles(t, "../../gateway/http"), slices.Clone(prefixRoutes)
	known := constantsOf(files)
	for _, file := range files {
		ast.Inspect(file, func(n ast.Node) bool {
			m := routePattern.FindStringSubmatch(known.text(file.Name.Name, n))
			switch {
			case m == nil:
			case strings.HasPrefix(m[2], "/"):
				routes = append(routes, m[0])
			case m[2] != "" && file.Name.Name == "console":
				routes = append(routes, m[1]+" /console/api/"+m[2])
			}
			if sum, ok := n.(*ast.BinaryExpr); ok && m == nil && sum.Op == token.ADD {
				if start := known.text(file.Name.Name, sum.X); routePattern.MatchString(start) {
					t.Errorf("package %s has a route that begins with %q: make its pattern a constant", file.Name, start)
				}
			}
			return m == nil
		})
	}
	slices.Sort(routes)
	return slices.Compact(routes)
}

func parseFiles(t *testing.T, root string) (files []*ast.File) {
	err := filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		files = append(files, file)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// constants has the expressions of package-level constants, by package name and name.
type constants map[[2]string]ast.Expr

func constantsOf(files []*ast.File) constants {
	all := constants{}
	for _, file := range files {
		for _, decl := range file.Decls {
			if group, ok := decl.(*ast.GenDecl); ok && group.Tok == token.CONST {
				for _, spec := range group.Specs {
					for i, value := range spec.(*ast.ValueSpec).Values {
						all[[2]string{file.Name.Name, spec.(*ast.ValueSpec).Names[i].Name}] = value
					}
				}
			}
		}
	}
	return all
}

// text returns the value of a constant string expression in a package, and "" for any other node.
func (c constants) text(pkg string, n ast.Node) (value string) {
	switch n := n.(type) {
	case *ast.BasicLit:
		value, _ = strconv.Unquote(n.Value)
	case *ast.Ident:
		value = c.text(pkg, c[[2]string{pkg, n.Name}])
	case *ast.SelectorExpr:
		if other, ok := n.X.(*ast.Ident); ok {
			value = c.text(other.Name, n.Sel)
		}
	case *ast.BinaryExpr:
		if left, right := c.text(pkg, n.X), c.text(pkg, n.Y); n.Op == token.ADD && left != "" && right != "" {
			value = left + right
		}
	}
	return value
}
