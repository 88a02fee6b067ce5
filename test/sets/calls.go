package main

import (
	"go/ast"
	"path"
	"strings"
)

// A callGraph lists, for each name, the functions that mention it. Both have the form "directory.Name". It knows no types, so a method
// stands for all its namesakes in the package. That can only make a set larger.
type callGraph map[string][]string

func (g callGraph) add(dir string, file *ast.File) {
	kits := map[string]string{} // the directories of the imported packages of test, by their names
	for _, imported := range importsOf(file) {
		if _, below, ok := strings.Cut(imported, "/troupe/test/"); ok {
			kits[path.Base(below)] = "test/" + below
		}
	}
	for _, d := range file.Decls {
		f, ok := d.(*ast.FuncDecl)
		if !ok || f.Body == nil {
			continue
		}
		caller := dir + "." + f.Name.Name
		ast.Inspect(f.Body, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.Ident:
				g[dir+"."+n.Name] = append(g[dir+"."+n.Name], caller)
			case *ast.SelectorExpr:
				if pkg, ok := n.X.(*ast.Ident); ok && kits[pkg.Name] != "" {
					callee := kits[pkg.Name] + "." + n.Sel.Name
					g[callee] = append(g[callee], caller)
					return false
				}
			}
			return true
		})
	}
}

// callers returns the functions from which one of the directory's names can be reached.
func (g callGraph) callers(dir string) map[string]bool {
	found := map[string]bool{}
	var visit func(name string)
	visit = func(name string) {
		for _, caller := range g[name] {
			if !found[caller] {
				found[caller] = true
				visit(caller)
			}
		}
	}
	for name := range g {
		if strings.HasPrefix(name, dir+".") {
			visit(name)
		}
	}
	return found
}
