//go:build e2e

package lint

import (
	"go/ast"
	"slices"
	"testing"
)

// These folders of test make franz-go clients themselves: benchmarks and interop tests use its defaults, and the simulator's tests
// are examples for users.
var ownFranzClients = []string{"test/bench", "test/brokersim", "test/interop", "test/sim", "test/internal/franz"}

// With franz-go's defaults, a test fails if it happens to kill a node during the first request of a connection.
func TestClientsOfTestsSurviveTheDeathOfANode(t *testing.T) {
	for _, s := range sources(t) {
		if !below(s.pkg, "test") || slices.ContainsFunc(ownFranzClients, func(dir string) bool { return below(s.pkg, dir) }) {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			use, ok := n.(*ast.SelectorExpr)
			if !ok || use.Sel.Name != "NewClient" && use.Sel.Name != "NewGroupTransactSession" {
				return true
			}
			if pkg, ok := use.X.(*ast.Ident); ok && pkg.Name == "kgo" {
				t.Errorf("%s: got kgo.%s, want that of test/internal/franz", s.at(use), use.Sel.Name)
			}
			return true
		})
	}
}
