package program

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// FromSource compiles a program, and returns the path of its binary. files has the text of each file by its path. The program is compiled
// as if it were the directory `example` of the test's package, so it can import the module's packages, and its own below that path.
func FromSource(t testing.TB, files map[string]string) string {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(dependOnSources())
	dir, places := t.TempDir(), map[string]string{}
	for name, text := range files {
		place, err := filepath.Abs("example/" + name)
		must(err)
		places[place] = filepath.Join(dir, strings.ReplaceAll(name, "/", "-"))
		must(os.WriteFile(places[place], []byte(text), 0o600))
	}
	replace, err := json.Marshal(map[string]any{"Replace": places})
	must(err)
	overlay, binary := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "example")
	must(os.WriteFile(overlay, replace, 0o600))
	_, err = goCommand("", "build", "-ldflags=-s -w", "-overlay", overlay, "-o", binary, "./example")
	must(err)
	return binary
}
