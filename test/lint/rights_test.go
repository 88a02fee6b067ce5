//go:build e2e

package lint

import (
	"go/ast"
	"go/types"
	"slices"
	"testing"

	"github.com/troupe/troupe/cmd/releasetest"
)

const authPackage, rightsPackage = "gateway/auth", "gateway/broker/rights"

// TestOnlyTheRulesEvaluateACLs keeps a protocol from choosing the operation that a request needs.
func TestOnlyTheRulesEvaluateACLs(t *testing.T) {
	names := evaluators(releasetest.LoadDeclarations(t, module+authPackage)[0])
	if !slices.Contains(names, "Allows") {
		t.Fatalf("got %v as the methods of auth.Authority that evaluate ACLs, want Allows among them", names)
	}
	var paths []string // checking types takes long, so only where one of the names is selected
	for _, s := range sources(t) {
		if !s.isTest && s.pkg != authPackage && s.pkg != rightsPackage && !slices.Contains(paths, module+s.pkg) &&
			len(selected(s.file, names)) > 0 {
			paths = append(paths, module+s.pkg)
		}
	}
	for _, p := range releasetest.Load(t, paths...) {
		for _, use := range evaluations(p, names) {
			t.Errorf("%s: %s evaluates ACLs: use a rule of %s, or add one", p.Fset.Position(use.Pos()), use.Name, rightsPackage)
		}
	}
}

func TestEvaluationsOfACLsAreFoundByType(t *testing.T) {
	messages := releasetest.FromSource(t, module+"actors/msg", "package msg; type ACLResource int")
	auth := releasetest.FromSource(t, module+authPackage, `package auth; import "`+module+`actors/msg"
		type Authority struct{}; func (*Authority) Allows(msg.ACLResource) {}; func (*Authority) Mode() {}`, messages)
	for code, want := range map[string]int{
		"func f(a *auth.Authority) { a.Allows(0); a.Mode() }":              1,
		"func f(a struct{ *auth.Authority }) { _ = a.Allows }":             1,
		"var _ = (*auth.Authority).Allows":                                 1,
		"func f(a interface{ Allows(msg.ACLResource) }) { a.Allows(0) }":   1,
		`func f(rule interface{ Allows(string) }) { rule.Allows("name") }`: 0,
	} {
		p := releasetest.FromSource(t, module+"p", `package p; import ("`+module+`actors/msg"; "`+module+authPackage+`")
			var _ auth.Authority; var _ msg.ACLResource; `+code, messages, auth)
		if got := len(evaluations(p, evaluators(auth))); got != want {
			t.Errorf("%s: got %d evaluations, want %d", code, got, want)
		}
	}
}

// evaluators returns the names of the exported methods of Authority that evaluate ACLs.
func evaluators(auth *releasetest.Package) (names []string) {
	for m := range auth.Types.Scope().Lookup("Authority").Type().(*types.Named).Methods() {
		if m.Exported() && takesACLResource(m) {
			names = append(names, m.Name())
		}
	}
	return names
}

// evaluations returns where a package uses one of the evaluators, also as a value or through an interface.
func evaluations(p *releasetest.Package, names []string) (uses []*ast.Ident) {
	for _, file := range p.Files {
		for _, name := range selected(file, names) {
			if f, ok := p.Info.Uses[name].(*types.Func); ok && takesACLResource(f) {
				uses = append(uses, name)
			}
		}
	}
	return uses
}

func selected(file *ast.File, names []string) (found []*ast.Ident) {
	for n := range ast.Preorder(file) {
		if s, ok := n.(*ast.SelectorExpr); ok && slices.Contains(names, s.Sel.Name) {
			found = append(found, s.Sel)
		}
	}
	return found
}

func takesACLResource(f *types.Func) bool {
	return slices.ContainsFunc(slices.Collect(f.Signature().Params().Variables()), func(v *types.Var) bool {
		return types.Unalias(v.Type()).String() == module+"actors/msg.ACLResource"
	})
}
