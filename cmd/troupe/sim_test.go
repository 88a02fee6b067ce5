package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestSim follows a seed through the sim commands: drawn, written to a file, run, and replayed from both.
//
//troupe:norace
func TestSim(t *testing.T) {
	sum := regexp.MustCompile(`trace [0-9a-f]{16}`)
	plan := runShell(t, nil, "", "sim", "plan", "3", "--for", "3s", "--nodes", "3")
	if !strings.HasPrefix(plan, "seed 3\nnodes 3\nfor 3s\nknobs ") {
		t.Errorf("the plan of seed 3 is\n%s", plan)
	}
	file := filepath.Join(t.TempDir(), "3.plan")
	if err := os.WriteFile(file, []byte(plan), 0o600); err != nil {
		t.Fatal(err)
	}
	drawn := runShell(t, nil, "", "sim", "replay", "3", "--for", "3s", "--nodes", "3")
	read := runShell(t, nil, "", "sim", "replay", file, "--trace")
	if is := sum.FindString(drawn); is == "" || is != sum.FindString(read) || !strings.Contains(read, "leads partition") {
		t.Errorf("replayed as drawn:\n%s\nand from a file:\n%s", drawn, read)
	}
	run := runShell(t, nil, "", "sim", "run", "--seeds", "3..4", "--for", "3s", "--nodes", "3", "--twice")
	for _, part := range []string{"2 seeds, 0 red", "faults that happened", "marks that were reached", "marks that were NOT reached"} {
		if !strings.Contains(run, part) {
			t.Errorf("run does not say %q:\n%s", part, run)
		}
	}
	for _, args := range [][]string{
		{"sim", "run", "--seeds", "4..3"}, {"sim", "run", "--seeds", "x"}, {"sim", "replay"}, {"sim", "replay", "nowhere.plan"},
		{"sim", "shrink", "3", "--for", "1s"},
	} {
		if out := runShell(t, nil, "", args...); !strings.Contains(out, "! troupe: ") {
			t.Errorf("%v said\n%s", args, out)
		}
	}
}
