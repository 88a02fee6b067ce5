package main

import (
	"go/ast"
	"path"
	"strings"
)

// A callGraph lists, for each name, the functions and variables that mention it. Both have the form "directory.Name". It knows no types,
// so a method stands for all its namesakes in the package. That can only make a set larger.
type callGraph map[string][]string

func (g callGraph) add(dir string, file *ast.File) {
	kits := map[string]string{} // the directories of the imported packages of test, by their names
	for _, imported := range importsOf(file) {
		if _, below, ok := strings.Cut(imported, "/troupe/test/"); ok {
			kits[path.Base(below)] = "test/" + below
		}
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			g.addMentions(dir, n.Name.Name, n, kits)
		case *ast.ValueSpec:
			for _, name := range n.Names {
				g.addMentions(dir, name.Name, n, kits)
			}
		default:
			return true
		}
		return false
	})
}

// addMentions adds the names in the declaration of a function or variable.
func (g callGraph) addMentions(dir, name string, declaration ast.Node, kits map[string]string) {
	caller := dir + "." + name
	ast.Inspect(declaration, func(n ast.Node) bool {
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
