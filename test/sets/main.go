// Command sets prints the arguments with which `go test` runs one of the repository's sets of tests: default, long, simulated or race. The
// Makefile calls it from the repository's root.
//
// Tests say for themselves where they belong. A test is long if its file has the build tag e2e, or if it uses the package test/long,
// directly or through a function or variable of its package or of a package in test. A directive above the package clause of any test file
// describes the whole package:
//
//	//troupe:slow       its long tests start first, since they would otherwise run alone at the end
//	//troupe:simulated  it runs the simulator, so all its tests run in the set simulated, and none in the set long
//	//troupe:linter     `make lint` runs it, and no set
//	//troupe:race       the race detector runs it although it has the tag e2e
//	//troupe:norace     the race detector skips it, except for files that import a path which ends in one of the directive's arguments
//
// Above a test, //troupe:norace applies to that test.
package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "sets:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 1 || sets[args[0]] == nil {
		return fmt.Errorf("invalid arguments: got %q, want default, long, simulated or race", args)
	}
	suites, err := readSuites(os.DirFS("."))
	if err != nil {
		return err
	}
	_, err = fmt.Println(strings.Join(sets[args[0]](suites), " "))
	return err
}

var sets = map[string]func([]*suite) []string{"default": defaultSet, "long": longSet, "simulated": simulatedSet, "race": raceSet}

// defaultSet leaves out the packages without tests, such as the benchmarks, which `go test ./...` would compile.
func defaultSet(suites []*suite) (args []string) {
	for _, s := range suites {
		if !s.e2e {
			args = append(args, s.dir)
		}
	}
	return args
}

func longSet(suites []*suite) []string {
	var slow, others, names []string
	for _, s := range suites {
		long := s.names(func(t test) bool { return t.long })
		switch {
		case len(long) == 0 || s.has("simulated") || s.has("linter"):
			continue
		case s.has("slow"):
			slow = append(slow, s.dir)
		default:
			others = append(others, s.dir)
		}
		names = append(names, long...)
	}
	return append(slices.Concat(slow, others), "-run", anyOf(names))
}

func simulatedSet(suites []*suite) (args []string) {
	for _, s := range suites {
		if s.has("simulated") {
			args = append(args, s.dir)
		}
	}
	return args
}

func raceSet(suites []*suite) []string {
	var dirs, raced, skipped []string
	for _, s := range suites {
		if names := s.names(s.races); len(names) > 0 {
			dirs, raced = append(dirs, s.dir), append(raced, names...)
			skipped = append(skipped, s.names(func(t test) bool { return !s.races(t) })...)
		}
	}
	// The pattern applies to all packages, so it must not name a test whose namesake needs the race detector.
	skipped = slices.DeleteFunc(skipped, func(name string) bool { return slices.Contains(raced, name) })
	return append(dirs, "-skip", anyOf(skipped))
}

func anyOf(names []string) string { return "^(" + strings.Join(names, "|") + ")$" }
