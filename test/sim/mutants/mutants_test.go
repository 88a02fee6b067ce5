package main

import (
	"errors"
	"io/fs"
	"path/filepath"
	"testing"

	"github.com/troupe/troupe/test/long"
)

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
// of some seeds.
func TestPlansFind(t *testing.T) {
	long.Test(t)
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
			found, err := m.isFound(program)
			if err != nil || !found {
				t.Errorf("found: %v, %v", found, err)
			}
		})
	}
}
