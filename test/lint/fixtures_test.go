//go:build e2e

package lint

import (
	"go/ast"
	"testing"
)

// A fixture that founds its cluster by hand stays at its feature level when the next one ships.
func TestFixturesFoundTheirClusterWithTheBuilder(t *testing.T) {
	for _, s := range sources(t) {
		for n := range ast.Preorder(s.file) {
			if use, ok := n.(*ast.SelectorExpr); ok && s.isTest && use.Sel.Name == "ClusterFounded" {
				t.Errorf("%s: got a ClusterFounded record, want metadatatest.New or AtLevel", s.at(use))
			}
		}
	}
}
