//go:build e2e

package lint

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"testing"
)

// ownPolling are the files whose waits do work at each turn, such as advancing a clock, or leave the verdict to an oracle.
var ownPolling = []string{"gateway/nats/consume/large_test.go", "test/kubernetes/kubelet_test.go", "test/sim/day_run_test.go"}

// TestTestsShareOnePollingLoop rejects a function that is named like a wait, takes a condition, and sleeps.
func TestTestsShareOnePollingLoop(t *testing.T) {
	wait := regexp.MustCompile(`^(await|eventually|wait|within|until|retry)\w* func\(.*func\(\) (bool|error)\)$`)
	for _, s := range sources(t) {
		for _, d := range s.file.Decls {
			f, ok := d.(*ast.FuncDecl)
			if !ok || !s.isTest || slices.Contains(ownPolling, s.path) || !wait.MatchString(f.Name.Name+" "+types.ExprString(f.Type)) {
				continue
			}
			for n := range ast.Preorder(f) {
				if use, ok := n.(*ast.SelectorExpr); ok && types.ExprString(use) == "time.Sleep" {
					t.Errorf("%s: got a polling loop in %s, want test/poll", s.at(f), f.Name.Name)
				}
			}
		}
	}
}
