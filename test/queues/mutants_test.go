//go:build synctests

package queues

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var hunts = flag.Int("queues.mutants", 0, "in how many seeds the checker has to find each guard that is taken out; 0 runs none")

// mutants each take a guard out if GONE is true. finding is what the checker then reports. Seeds seldom have a failover within one
// save, so the tests of gateway/broker/queue and coordinator/group check that a key waits for the save, and that owners are fenced.
var mutants = []struct{ name, file, guard, instead, finding string }{
	{"early-confirmation", "gateway/broker/share/acks.go", "return a.Outcome != queue.Renew &&",
		"return !GONE && a.Outcome != queue.Renew &&",
		"delivered after its acknowledgement"},
	{"short-locks", "gateway/broker/queue/queue.go", "case e.until > ms:", "case e.until > ms && !(GONE && e.phase == locked):",
		"locked twice"},
	{"no-key-order", "gateway/broker/queue/order.go", "case to < rejected:", "case to < rejected && !GONE:", "out of order"},
	{"unwritten-letters", "gateway/broker/share/dead_letters.go", "a.lettersWritten(p, dying[:len(records)], err)",
		"if GONE { err = nil }; a.lettersWritten(p, dying[:len(records)], err)", "lost"},
	{"forgotten-ranges", "gateway/broker/queue/state.go", "s.first < s.end {", "s.first < s.end && !GONE {", "lost"},
}

func TestCheckerFindsEachMutant(t *testing.T) {
	dir, overlay := t.TempDir(), map[string]string{}
	for _, m := range mutants {
		path, err := filepath.Abs("../../" + m.file)
		must(t, err)
		text, err := os.ReadFile(path)
		if must(t, err); strings.Count(string(text), m.guard) != 1 {
			t.Fatalf("%s: got %q %d times in %s, want it once", m.name, m.guard, strings.Count(string(text), m.guard), m.file)
		}
		instead := strings.ReplaceAll(m.instead, "GONE", fmt.Sprintf("(mutant == %q)", m.name))
		pkg := filepath.Base(filepath.Dir(path))
		overlay[path], overlay[filepath.Join(filepath.Dir(path), "mutant.go")] = filepath.Join(dir, m.name), filepath.Join(dir, pkg)
		must(t, os.WriteFile(overlay[path], []byte(strings.Replace(string(text), m.guard, instead, 1)), 0o600))
		must(t, os.WriteFile(filepath.Join(dir, pkg), []byte("package "+pkg+`; import "os"; var mutant = os.Getenv("MUTANT")`), 0o600))
	}
	if *hunts == 0 {
		t.Skip("the guards are in the sources; -queues.mutants takes them out")
	}
	encoded, err := json.Marshal(map[string]any{"Replace": overlay})
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "overlay"), encoded, 0o600))
	program := filepath.Join(dir, "program")
	if out, err := exec.Command("go", "test", "-c", "-vet=off", "-tags", "synctests", "-overlay", filepath.Join(dir, "overlay"), "-o",
		program).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for _, m := range mutants {
		run := exec.Command(program, "-test.run", "Simulator", "-queues.seeds", fmt.Sprint(*hunts))
		run.Env = append(os.Environ(), "MUTANT="+m.name)
		out, _ := run.CombinedOutput() // it should fail
		if !strings.Contains(string(out), ": "+m.finding+": ") {
			t.Errorf("%s: got %.500s, want the finding %q", m.name, out, m.finding)
		}
		t.Logf("%s: %s", m.name, regexp.MustCompile(`seed \d+ failed`).Find(out))
	}
}
