//go:build e2e

package lint

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// TestTheMapNamesWhatIsThere checks that every path in ARCHITECTURE.md exists.
func TestTheMapNamesWhatIsThere(t *testing.T) {
	text, err := os.ReadFile("../../ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	named := regexp.MustCompile("`([a-z]+/[a-z0-9_/.]+)`").FindAllStringSubmatch(string(text), -1)
	if len(named) < 10 {
		t.Fatalf("ARCHITECTURE.md names only %d places", len(named))
	}
	for _, m := range named {
		if m[1] == "tidwall/wal" { // another project
			continue
		}
		if _, err := os.Stat(filepath.Join("../..", m[1])); err != nil {
			t.Errorf("ARCHITECTURE.md names %s: %v", m[1], err)
		}
	}
}

func TestPackageCommentsNameFilesThatExist(t *testing.T) {
	file := regexp.MustCompile(`\b(actors|partitions|coordinator|wal|gateway|cmd|test)/[a-z0-9_/]+\.go\b`)
	for _, s := range sources(t) {
		for _, name := range file.FindAllString(s.file.Doc.Text(), -1) {
			if _, err := os.Stat(filepath.Join("../..", name)); err != nil {
				t.Errorf("%s names %s: %v", s.path, name, err)
			}
		}
	}
}
