//go:build e2e

package lint

import (
	"go/ast"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// fakeGo builds a test binary that prints $OUTPUT and fails: it links to itself.
const fakeGo = `#!/bin/sh
case $1 in
test) while [ "$1" != -o ]; do shift; done; mkdir -p "${2%/*}" && ln -s "$0" "$2" ;;
-test.*) echo "$OUTPUT"; exit 1 ;;
esac
`

// Go may fail a target whose time is over, although no input has failed.
func TestFuzzingFailsOnlyForAnInput(t *testing.T) {
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("fuzz.sh needs bash")
	}
	const over = "--- FAIL: FuzzX (3.16s)\n    context deadline exceeded\nFAIL"
	for _, tt := range []struct {
		name, output string
		passes       bool
	}{
		{"time over", over, true},
		{"input found as the time was over", over + "\n    Failing input written to testdata/fuzz/FuzzX/0", false},
		{"timeout within a target", "--- FAIL: FuzzX (1s)\n    x_test.go:9: context deadline exceeded\nFAIL", false},
		{"no output", "", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.WriteFile(filepath.Join(dir, "go"), []byte(fakeGo), 0o755); err != nil {
				t.Fatal(err)
			}
			run := exec.Command("./fuzz.sh")
			run.Env = append(os.Environ(), "PATH="+dir+string(os.PathListSeparator)+os.Getenv("PATH"), "OUTPUT="+tt.output)
			if out, err := run.CombinedOutput(); (err == nil) != tt.passes {
				t.Errorf("passes: %v, want %v\n%s", err == nil, tt.passes, out)
			}
		})
	}
}

func TestFuzzTargetsCheckMemory(t *testing.T) {
	for _, s := range sources(t) {
		if !s.isTest {
			continue
		}
		functions := map[string]*ast.FuncDecl{}
		for _, decl := range s.file.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && f.Recv == nil {
				functions[f.Name.Name] = f
			}
		}
		for name, f := range functions {
			if strings.HasPrefix(name, "Fuzz") && !checksMemory(f, functions) {
				t.Errorf("%s: %s does not bound its memory: call fuzzing.CheckMemory in it, or in a function of its file", s.at(f), name)
			}
		}
	}
}

// checksMemory reports whether a function calls fuzzing.CheckMemory, directly or from one of the helpers.
func checksMemory(f *ast.FuncDecl, helpers map[string]*ast.FuncDecl) bool {
	for n := range ast.Preorder(f) {
		if call, ok := n.(*ast.CallExpr); ok {
			name := types.ExprString(call.Fun)
			if name == "fuzzing.CheckMemory" || helpers[name] != nil && checksMemory(helpers[name], nil) {
				return true
			}
		}
	}
	return false
}
