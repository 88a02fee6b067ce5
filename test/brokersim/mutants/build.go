package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/troupe/troupe/test/internal/mutation"
)

// probes are applied together with the cuts. They silence the broker's assertions, so that a run goes on until a checker
// finds the mutant too. The first failed assertion and the checker's verdict are noted on standard error, in their order.
var probes = []cut{
	{"wal/invariants/invariants.go", "panic(&Failure{invariant, values})\n}",
		"if !noted {\nnoted = true\nprintln(`" + assertionNote + "` + invariant)\n}\n}\n\nvar noted bool"},
	{"test/brokersim/checks.go", "c.broken = &Violation{", "println(`" + checkerNote + "`)\nc.broken = &Violation{"},
}

const (
	assertionNote = "silenced assertion: "
	checkerNote   = "a checker has failed"
)

// raftModule contains some of the guards, in the files whose names begin with raftDir.
const (
	raftModule = "go.etcd.io/raft/v3"
	raftDir    = "raft/"
)

// cutAll returns the changed and added files of a program that contains all mutants, with file names as in cuts. It
// must run in the repository's root. raft is the directory of raft's sources.
func cutAll(raft string) (map[string]string, error) {
	var all []mutation.Mutant
	for _, m := range slices.Concat(mutants, []mutant{{name: "probes", cuts: probes}}) {
		one := mutation.Mutant{Name: m.name}
		for _, c := range m.cuts {
			one.Cuts = append(one.Cuts, mutation.Cut(c))
		}
		all = append(all, one)
	}
	return mutation.Apply(all, func(path string) ([]byte, error) {
		if name, ofRaft := strings.CutPrefix(path, raftDir); ofRaft {
			path = filepath.Join(raft, name)
		}
		return os.ReadFile(path)
	})
}

// raftSources returns the directory of raft's sources.
func raftSources() (string, error) {
	dir, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", raftModule).Output()
	if err != nil {
		return "", fmt.Errorf("looking for the sources of raft: %w", err)
	}
	return strings.TrimSpace(string(dir)), nil
}

// build compiles this program with all mutants in it. The environment of a process selects one. dir receives the files
// that the build needs, among them a copy of raft's sources, because an overlay does not apply to modules.
func build(dir, program string) error {
	raft, err := raftSources()
	if err != nil {
		return err
	}
	files, err := cutAll(raft)
	if err != nil {
		return err
	}
	if err := os.CopyFS(filepath.Join(dir, raftDir), os.DirFS(raft)); err != nil {
		return fmt.Errorf("copying the sources of raft: %w", err)
	}
	for name, text := range files {
		if strings.HasPrefix(name, raftDir) {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				return err
			}
			delete(files, name)
		}
	}
	overlay, err := mutation.WriteOverlay(dir, ".", files)
	if err != nil {
		return err
	}
	return compile(dir, overlay, program)
}

// compile builds the program with an overlay, and with the copy of raft in dir.
func compile(dir, overlay, program string) error {
	modules := filepath.Join(dir, "go.mod")
	mod, err := os.ReadFile("go.mod")
	if err != nil {
		return err
	}
	sum, err := os.ReadFile("go.sum")
	if err != nil {
		return err
	}
	mod = fmt.Appendf(mod, "\nreplace %s => %s\n", raftModule, filepath.Join(dir, raftDir))
	for path, content := range map[string][]byte{modules: mod, filepath.Join(dir, "go.sum"): sum} {
		if err := os.WriteFile(path, content, 0o600); err != nil {
			return err
		}
	}
	args := []string{"build", "-tags=invariants", "-ldflags=-s -w", "-modfile", modules, "-overlay", overlay, "-o", program,
		"./test/brokersim/mutants"}
	if out, err := exec.Command("go", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("building the mutants: %w\n%s", err, out)
	}
	return nil
}
