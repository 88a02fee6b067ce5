package mutation

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/manual"
)

// Checker is a test of the calling package that uses sim.Test.
type Checker struct {
	// Test is a pattern for -run, and SeedsFlag the name of the flag with its number of seeds.
	Test, SeedsFlag string
	// Tags are the build tags that it needs besides e2e.
	Tags string
}

// failedSeed matches the report of sim.Test, or a failed subtest for a seed.
var failedSeed = regexp.MustCompile(`seed \d+ failed|FAIL: \S+/seed=\d+`)

// Hunt fails unless all guards are in the sources. If seeds is not 0, it also runs the checker with each mutant, in a subtest with the
// mutant's name, and wants its finding within that many seeds.
func Hunt(t *testing.T, c Checker, seeds int, mutants []Mutant) {
	root := manual.Root(t)
	files, err := Apply(mutants, func(file string) ([]byte, error) { return os.ReadFile(filepath.Join(root, file)) })
	if err != nil {
		t.Fatal(err)
	}
	if seeds == 0 {
		return
	}
	dir := t.TempDir()
	overlay, err := WriteOverlay(dir, root, files)
	if err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(dir, "program")
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-tags=e2e,"+c.Tags, "-overlay", overlay, "-o", program)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building the mutants: %v\n%s", err, out)
	}
	for _, m := range mutants {
		t.Run(m.Name, func(t *testing.T) {
			flags := append([]string{"-test.run", c.Test, fmt.Sprintf("-%s=%d", c.SeedsFlag, seeds)}, m.Flags...)
			run := exec.CommandContext(t.Context(), program, flags...)
			run.Env = Environ(m.Name)
			out, err := run.CombinedOutput()
			if err == nil || !strings.Contains(string(out), m.Finding) {
				t.Fatalf("got %.1000s, want the finding %q within %d seeds", out, m.Finding, seeds)
			}
			t.Logf("%s", failedSeed.Find(out))
		})
	}
}
