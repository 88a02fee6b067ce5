package lint

import "testing"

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
