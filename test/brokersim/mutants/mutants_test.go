//go:build e2e

package main

import (
	"errors"
	"flag"
	"io/fs"
	"path/filepath"
	"runtime/debug"
	"testing"
)

var buildsMutants = flag.Bool("mutants.build", false, "play each plan without its guard")

func TestMain(m *testing.M) {
	debug.SetGCPercent(gcPercent)
	m.Run()
}

// TestGuardsAreThere keeps the table in step with the sources.
func TestGuardsAreThere(t *testing.T) {
	t.Chdir("../../..")
	raft, err := raftSources()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := cutAll(raft); err != nil {
		t.Error(err)
	}
}

// TestPlansKeep plays every mutant's plan with the guards: what is red without one must be green with it.
func TestPlansKeep(t *testing.T) {
	t.Chdir("../../..")
	for _, m := range mutants {
		t.Run(m.name, func(t *testing.T) {
			if err := m.keeps(0); err != nil && !errors.Is(err, fs.ErrNotExist) {
				t.Error(err)
			}
		})
	}
}

// TestPlansFind shows that the simulator still finds out what is missing: each mutant's plan is red without the guard, with one
// of some seeds. Checkers must do that on their own, and the assertions in caughtByAssertion must fail before them.
func TestPlansFind(t *testing.T) {
	if !*buildsMutants {
		t.Skip("it compiles the broker again: run `make soak ONLY=mutants-broker`")
	}
	t.Chdir("../../..")
	dir := t.TempDir()
	program := filepath.Join(dir, "mutants")
	if err := build(dir, program); err != nil {
		t.Fatal(err)
	}
	for _, m := range mutants {
		if _, err := m.plan(); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		t.Run(m.name, func(t *testing.T) {
			v, err := m.judge(program)
			if err != nil || !v.found {
				t.Errorf("with assertions silenced: got found %v, error %v; want it found", v.found, err)
			}
			if want := caughtByAssertion[m.name]; want != "" && v.assertion != want {
				t.Errorf("first failed assertion: got %q, want %q", v.assertion, want)
			}
		})
	}
}

func TestMutantsCaughtByAssertionsHavePlans(t *testing.T) {
	t.Chdir("../../..")
	for name := range caughtByAssertion {
		if _, err := find(name).plan(); err != nil {
			t.Errorf("%s: got %v, want a mutant with a plan", name, err)
		}
	}
}

func TestOnlyAnAssertionBeforeTheCheckerCounts(t *testing.T) {
	for notes, want := range map[string]string{
		"its plan\n" + assertionNote + "a holds\n" + checkerNote + "\n": "a holds",
		"its plan\n" + checkerNote + "\n" + assertionNote + "a holds\n": "",
		"its plan\n": "",
	} {
		if got := firstAssertion(notes); got != want {
			t.Errorf("%q: got %q, want %q", notes, got, want)
		}
	}
}
