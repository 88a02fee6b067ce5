//go:build e2e

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLibrariesOfTheConsoleAreAmongTheParts(t *testing.T) {
	all, err := vendoredParts("..")
	if err != nil {
		t.Fatal(err)
	}
	list, err := partsList(program{}, append([]part{{kind: "golang", name: "troupe"}}, all...))
	if err != nil {
		t.Fatal(err)
	}
	texts := string(licenceTexts(all))
	for name, owner := range map[string]string{"lit-html": "Google LLC", "diff": "Kevin Decker"} {
		if want := "pkg:npm/" + name + "@"; !strings.Contains(string(list), want) {
			t.Errorf("the list of parts lacks %s…:\n%s", want, list)
		}
		if !strings.Contains(texts, owner) {
			t.Errorf("the licences lack that of %s, by %s:\n%s", name, owner, texts)
		}
	}
}

func TestEmbeddedLibraryWithoutLicenceIsRefused(t *testing.T) {
	library := filepath.Join(t.TempDir(), "vendor", "closed.js")
	unknown := strings.TrimSuffix(library, ".js") + "@1.0.0.LICENSE"
	if err := os.MkdirAll(filepath.Dir(library), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(unknown, []byte("All rights reserved."), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, files := range [][]string{{library}, {library, unknown}} {
		if got, err := partsAmong(files); err == nil {
			t.Errorf("files %v: got parts %v, want an error", files, got)
		}
	}
}
