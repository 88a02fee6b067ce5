package main

import (
	"slices"
	"testing"

	"github.com/troupe/troupe/test/parallel"
)

func TestMain(m *testing.M) { parallel.Main(m, 6) }

func TestOnlyTheNamedCommandIsBuilt(t *testing.T) {
	for name := range commandBuilders {
		var got []string
		for _, c := range manualRoot(name).Commands() {
			got = append(got, c.Name())
		}
		if len(got) != 3 || !slices.Contains(got, name) {
			t.Errorf("got the commands %q, want %s, completion and help", got, name)
		}
	}
}
