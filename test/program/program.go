// Package program builds the programs that tests run. It serves this repository's tests and is not part of the public API.
package program

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// Troupe returns the path of the binary `troupe`.
func Troupe(t testing.TB) string {
	t.Helper()
	return Build(t, "github.com/troupe/troupe/cmd/troupe")
}

var builds sync.Map // package path → func() (string, error)

// Build returns the path of a main package's binary. The binary is in Go's build cache, so all test packages share it, and it is
// linked again only when its sources change.
func Build(t testing.TB, pkg string) string {
	t.Helper()
	build, _ := builds.LoadOrStore(pkg, sync.OnceValues(func() (string, error) {
		if err := dependOnSources(); err != nil {
			return "", err
		}
		return cachedBinary("", pkg)
	}))
	path, err := build.(func() (string, error))()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// cachedBinary has `go run` print the path of the binary instead of running it. A binary that was just linked is run from a
// temporary directory, and only the next time from the cache. args are build flags and the package.
func cachedBinary(dir string, args ...string) (string, error) {
	var err error
	for range 2 {
		var path string
		if path, err = goCommand(dir, append([]string{"run", "-exec", "echo"}, args...)...); err != nil {
			return "", err
		}
		if _, err = os.Stat(path); err == nil {
			return path, nil
		}
	}
	return "", fmt.Errorf("build %s: the binary is not in Go's build cache: %w", args[len(args)-1], err)
}

// dependOnSources reads the module's directories. `go test` repeats a cached result unless a package that the test imports, or a
// file or directory that it reads, has changed, and a test does not import the program that it builds.
func dependOnSources() error {
	mod, err := goCommand("", "env", "GOMOD")
	if err != nil {
		return err
	}
	if _, err := os.Stat(mod); err != nil {
		return err
	}
	for _, folder := range []string{"actors", "cmd", "coordinator", "gateway", "partitions", "test", "wal"} {
		err := filepath.WalkDir(filepath.Join(filepath.Dir(mod), folder), func(_ string, d fs.DirEntry, err error) error {
			if err == nil && d.Name() == "testdata" {
				return filepath.SkipDir
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// goCommand runs the go command in dir, or else in the current directory, and returns its output.
func goCommand(dir string, args ...string) (string, error) {
	var complaint strings.Builder
	cmd := exec.Command("go", args...)
	cmd.Dir = dir
	cmd.Stderr = &complaint
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("go %s: %w\n%s", strings.Join(args, " "), err, &complaint)
	}
	return strings.TrimSpace(string(out)), nil
}
