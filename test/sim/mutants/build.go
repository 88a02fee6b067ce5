package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// withoutEnv is an environment variable that selects the mutant of a process. Without it the program has all guards.
const withoutEnv = "TROUPE_WITHOUT"

// switchFile is added to every package that has a cut. It defines GONE.
const switchFile = `package %s

import (
	"os"
	"slices"
)

func isGone(guards ...string) bool { return slices.Contains(guards, goneGuard) }

var goneGuard = os.Getenv("` + withoutEnv + `")
`

// probes are applied together with the cuts. They silence the broker's assertions, so that a run goes on until a checker
// finds the mutant too. The first failed assertion and the checker's verdict are noted on standard error, in their order.
var probes = []cut{
	{"wal/invariants/invariants.go", "panic(&Failure{invariant, values})\n}",
		"if !noted {\nnoted = true\nprintln(`" + assertionNote + "` + invariant)\n}\n}\n\nvar noted bool"},
	{"test/sim/checks.go", "c.broken = &Violation{", "println(`" + checkerNote + "`)\nc.broken = &Violation{"},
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

var packageClause = regexp.MustCompile(`(?m)^package (\w+)`)

// allCuts returns the distinct cuts of all mutants, and the mutants that each belongs to.
func allCuts() (cuts []cut, of map[cut][]string) {
	of = map[cut][]string{}
	for _, m := range mutants {
		for _, c := range m.cuts {
			if of[c] == nil {
				cuts = append(cuts, c)
			}
			of[c] = append(of[c], strconv.Quote(m.name))
		}
	}
	return cuts, of
}

// cutAll returns the changed and added files of a program that contains all mutants, with file names as in cuts. It
// must run in the repository's root. raft is the directory of raft's sources.
func cutAll(raft string) (map[string]string, error) {
	files := map[string]string{}
	cuts, of := allCuts()
	for _, c := range append(cuts, probes...) {
		text, begun := files[c.file]
		if !begun {
			path := c.file
			if name, ofRaft := strings.CutPrefix(path, raftDir); ofRaft {
				path = filepath.Join(raft, name)
			}
			whole, err := os.ReadFile(path)
			if err != nil {
				return nil, err
			}
			text = string(whole)
			files[filepath.Join(filepath.Dir(c.file), "mutants_switch.go")] = fmt.Sprintf(switchFile,
				packageClause.FindStringSubmatch(text)[1])
		}
		names := strings.Join(of[c], ", ")
		if n := strings.Count(text, c.guard); n != 1 {
			return nil, fmt.Errorf("%s: the guard %q is in %s %d times, not once", names, c.guard, c.file, n)
		}
		files[c.file] = strings.Replace(text, c.guard, strings.ReplaceAll(c.instead, "GONE", "isGone("+names+")"), 1)
	}
	return files, nil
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
	replace := map[string]string{}
	for name, text := range files {
		to := filepath.Join(dir, name)
		if !strings.HasPrefix(name, raftDir) {
			path, err := filepath.Abs(name)
			if err != nil {
				return err
			}
			to = filepath.Join(dir, fmt.Sprint(len(replace), ".go"))
			replace[path] = to
		}
		if err := os.WriteFile(to, []byte(text), 0o600); err != nil {
			return err
		}
	}
	return compile(dir, replace, program)
}

// compile builds the program with some files replaced, and with the copy of raft in dir.
func compile(dir string, replace map[string]string, program string) error {
	overlay, modules := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "go.mod")
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	mod, err := os.ReadFile("go.mod")
	if err != nil {
		return err
	}
	sum, err := os.ReadFile("go.sum")
	if err != nil {
		return err
	}
	mod = fmt.Appendf(mod, "\nreplace %s => %s\n", raftModule, filepath.Join(dir, raftDir))
	for path, content := range map[string][]byte{overlay: list, modules: mod, filepath.Join(dir, "go.sum"): sum} {
		if err := os.WriteFile(path, content, 0o600); err != nil {
			return err
		}
	}
	args := []string{"build", "-tags=invariants", "-ldflags=-s -w", "-modfile", modules, "-overlay", overlay, "-o", program,
		"./test/sim/mutants"}
	if out, err := exec.Command("go", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("building the mutants: %w\n%s", err, out)
	}
	return nil
}
