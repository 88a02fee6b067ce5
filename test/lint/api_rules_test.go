//go:build e2e

package lint

import (
	"go/ast"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/releasetest"
)

// exampleAPI describes a public package p. What follows "//" in the source is a package q that is not public.
func exampleAPI(t *testing.T, source string) *api {
	t.Helper()
	public, hidden, imports := strings.Cut(source, "//")
	if imports {
		public = `import "` + module + `q"; ` + public
	}
	q := releasetest.FromSource(t, module+"q", "package q; "+hidden)
	return describeAPI([]*releasetest.Package{releasetest.FromSource(t, module+"p", "package p; "+public, q)})
}

func TestAPILintTellsBreakingChangesFromCompatibleOnes(t *testing.T) {
	// The source is changed by replacing old with new. rejected is the subject that must be reported, "" for none.
	for _, tt := range []struct{ name, source, old, new, rejected string }{
		{"removed function", "func F() {}", "F", "f", "p.F"},
		{"parameter type", "func F(int) {}", "int", "int64", "p.F"},
		{"variadic parameter", "func F(...int) {}", "...", "[]", "p.F"},
		{"result", "func F() (n int) { return }", "n int", "n, m int", "p.F"},
		{"field type", "type T struct{ A int }", "int", "string", "p.T.A"},
		{"variable type", "var V = 1", "1", `"1"`, "p.V"},
		{"channel direction", "var V chan int", "chan", "<-chan", "p.V"},
		{"constant type", "const C = 1", "C", "C int", "p.C"},
		{"constant value", "const C = 1", "1", "2", "p.C"},
		{"underlying type", "type T int32", "32", "64", "p.T"},
		{"function type", "type T func(int)", "int", "bool", "p.T"},
		{"comparability", "type T struct{ a int }", "int", "[]int", "p.T"},
		{"constraint of a function", "func F[A any](A) {}", "any", "comparable", "p.F"},
		{"constraint of a type", "type T[A ~int | ~uint] []A", "~uint", "uint", "p.T"},
		{"named constraint", "type C interface{ int | uint }", " | uint", "", "p.C"},
		{"new type parameter", "type T[A any] struct{}", "A", "A, B", "p.T"},
		{"type argument", "type T[A any] []A; var V T[int]", "int", "bool", "p.V"},
		{"pointer receiver", "type T int; func (T) M() {}", "(T)", "(*T)", "p.T.M"},
		{"embedded field", "type E int; type T struct{ E }", "{ E", "{ E E", "p.T.E"},
		{"promoted field", "type e struct{ A int }; type T struct{ *e }", "A int", "A bool", "p.T.A"},
		{"field that becomes promoted", "type e struct{ A int }; type T struct{ A int; e }", "A int; e", "e", "p.T.A"},
		{"promoted method", "type e int; func (e) M() {}; type T struct{ e }", "{ e }", "{}", "p.T.M"},
		{"target of an alias", "type T = int", "int", "uint", "p.T"},
		{"alias that becomes a type", "type T = int", "=", "", "p.T"},
		{"field behind an alias", "type T = q.T // type T struct{ A int }", "A int", "A bool", "q.T.A"},
		{"method behind an alias", "type T = q.T // type T int; func (T) M() {}", "M()", "N()", "q.T.M"},
		{"field of a result", "func F() (t []q.T) { return } // type T struct{ A int }", "A int", "B int", "q.T.A"},
		{"method of an unexported result", "type t struct{}; func (t) M() {}; func (t) N() {}; var V t", "M()", "m()", "p.t.M"},
		{"removed interface method", "type I interface{ M(); N() }", "N()", "", "p.I.N"},
		{"new interface method", "type I interface{ M() }", "M()", "M(); N()", "p.I.N"},
		{"first interface method", "type I interface{}", "{}", "{ M() }", "p.I.M"},
		{"new unexported interface method", "type I interface{ M() }", "M()", "M(); n()", "p.I.unexported"},
		{"newly embedded interface", "type I interface{ M() }", "M()", "M(); error", "p.I.Error"},
		{"new method of an embedded interface", "type e interface{ M() }; type I interface{ e }", "M()", "M(); N()", "p.I.N"},
		{"new interface method behind an alias", "type I = q.I // type I interface{ M() }", "M()", "M(); N()", "q.I.N"},

		{"new function", "func F() {}", "{}", "{}; func G() {}", ""},
		{"new field", "type T struct{ A int }", "A", "A, B", ""},
		{"new method of a struct", "type T struct{}", "{}", "{}; func (T) M() {}", ""},
		{"first pointer method of a struct", "type T struct{}", "{}", "{}; func (*T) M() {}", ""},
		{"new interface", "type I interface{ M() }", "}", "}; type J interface{ I; N() }", ""},
		{"renamed parameter", "func F(a int, f func(a int)) {}", "a int", "b int", ""},
		{"renamed type parameter", "func F[A any](A) {}", "A", "B", ""},
		{"renamed unexported type", "type opts struct{ a int }; type Option func(*opts)", "opts", "options", ""},
		{"value receiver", "type T int; func (*T) M() {}", "*T", "T", ""},
		{"other spelling", "var V map[byte]interface{}", "[byte]interface{}", "[uint8]any", ""},
		{"type that users can't reach", "var v q.T // type T struct{ A int }", "A int", "B int", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if !strings.Contains(tt.source, tt.old) {
				t.Fatalf("%q is not in the source", tt.old)
			}
			before, now := exampleAPI(t, tt.source), exampleAPI(t, strings.ReplaceAll(tt.source, tt.old, tt.new))
			got := releasetest.Missing(before.facts, slices.Concat(now.facts, now.implied))
			got = append(got, addedMethods(before.facts, now.facts)...)
			found := slices.ContainsFunc(got, func(fact string) bool { return strings.HasPrefix(fact, tt.rejected+": ") })
			if tt.rejected == "" && len(got) > 0 || tt.rejected != "" && !found {
				t.Errorf("rejected: got %q, want %q", got, tt.rejected)
			}
		})
	}
}

func TestAPILintRejectsUnrecordedPackages(t *testing.T) {
	file := func(pkg, name string, isTest bool) source {
		return source{pkg: pkg, file: &ast.File{Name: ast.NewIdent(name)}, isTest: isTest}
	}
	public, unknown := classifyPackages([]source{
		file("gateway/client", "client", false),
		file("gateway/client/streams", "streams", false),
		file("gateway/client/core", "core", false),
		file("gateway/client/internal/wire", "wire", false),
		file("gateway/clientele", "clientele", false),
		file("test/cluster/noreason", "noreason", false),
		file("test/sim/mutants", "main", false),
		file("test/sim/onlytests", "onlytests", true),
	}, []string{"gateway/client: package"}, map[string]string{"gateway/client/core": "a reason", "test/cluster/noreason": ""})
	if want := []string{"gateway/client"}; !slices.Equal(public, want) {
		t.Errorf("public packages: got %q, want %q", public, want)
	}
	if want := []string{"gateway/client/streams", "test/cluster/noreason"}; !slices.Equal(unknown, want) {
		t.Errorf("rejected packages: got %q, want %q", unknown, want)
	}
}
