//go:build e2e

package lint

import (
	"go/ast"
	"testing"
)

// The simulator's packages are the only ones below test that the binary links.
func TestSimulatorChangesNothingByBeingLinked(t *testing.T) {
	for _, s := range sources(t) {
		for _, decl := range s.file.Decls {
			isSimulator := s.pkg == "test/sim" || s.pkg == "test/brokersim"
			if f, ok := decl.(*ast.FuncDecl); ok && isSimulator && !s.isTest && f.Recv == nil && f.Name.Name == "init" {
				t.Errorf("%s: got an init function, want none: it would run in every node", s.at(f))
			}
		}
	}
}

// Pebble would add megabytes to the broker, and to each program that uses the client.
func TestOnlyThoseWhoKeepStateOnDiskLinkPebble(t *testing.T) {
	const disk = "gateway/client/streams/disk"
	for _, s := range sources(t) {
		if s.isTest || s.pkg == disk || below(s.pkg, "test/bench") {
			continue
		}
		for _, imp := range s.imports {
			if imp == module+disk || below(imp, "github.com/cockroachdb/pebble") {
				t.Errorf("got an import of %s in %s, want it only in tests and benchmarks", imp, s.path)
			}
		}
	}
}
