// Package mutation takes guards out of the broker, to show that a checker notices.
//
// It never changes the sources. It makes copies for `go build -overlay` with all mutants in them, so they are compiled once, and the
// environment of a process selects one.
package mutation

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// Mutant is a guard that can be removed. Guards that back each other up are the cuts of one mutant.
type Mutant struct {
	Name string
	Cuts []Cut
	// Finding is what the output of a test must contain for Hunt to count the mutant as found.
	Finding string
	// Flags are added to the checker's, for example to aim it at the mutant.
	Flags []string
}

// Cut replaces the text Guard, which must be in File exactly once. In Instead, GONE is true in a process that runs a mutant with this cut.
// File is relative to the repository's root.
type Cut struct{ File, Guard, Instead string }

// Replace returns the cuts of a mutant that has only one.
func Replace(file, guard, instead string) []Cut { return []Cut{{file, guard, instead}} }

// withoutEnv selects the mutant of a process. Without it the program has all guards.
const withoutEnv = "TROUPE_WITHOUT"

// Environ returns the environment for a process that runs a mutant.
func Environ(mutant string) []string { return append(os.Environ(), withoutEnv+"="+mutant) }

// switchFile is added to every package that has a cut. It defines GONE.
const switchFile = `package %s

import (
	"os"
	"slices"
)

func isGone(guards ...string) bool { return slices.Contains(guards, goneGuard) }

var goneGuard = os.Getenv("` + withoutEnv + `")
`

var packageClause = regexp.MustCompile(`(?m)^package (\w+)`)

// Apply returns the changed and added files of a program that contains the mutants, by names as in their cuts.
func Apply(mutants []Mutant, read func(file string) ([]byte, error)) (map[string]string, error) {
	files := map[string]string{}
	cuts, of := distinctCuts(mutants)
	for _, c := range cuts {
		text, begun := files[c.File]
		if !begun {
			whole, err := read(c.File)
			if err != nil {
				return nil, err
			}
			text = string(whole)
			files[filepath.Join(filepath.Dir(c.File), "mutants_switch.go")] = fmt.Sprintf(switchFile,
				packageClause.FindStringSubmatch(text)[1])
		}
		names := strings.Join(of[c], ", ")
		if n := strings.Count(text, c.Guard); n != 1 {
			return nil, fmt.Errorf("%s: got the guard %q %d times in %s, want it once", names, c.Guard, n, c.File)
		}
		files[c.File] = strings.Replace(text, c.Guard, strings.ReplaceAll(c.Instead, "GONE", "isGone("+names+")"), 1)
	}
	return files, nil
}

// distinctCuts returns each cut once, and the quoted names of the mutants that it belongs to.
func distinctCuts(mutants []Mutant) (cuts []Cut, of map[Cut][]string) {
	of = map[Cut][]string{}
	for _, m := range mutants {
		for _, c := range m.Cuts {
			if of[c] == nil {
				cuts = append(cuts, c)
			}
			of[c] = append(of[c], strconv.Quote(m.Name))
		}
	}
	return cuts, of
}

// WriteOverlay writes files of the repository at root into dir, and returns the argument for -overlay.
func WriteOverlay(dir, root string, files map[string]string) (string, error) {
	replace := map[string]string{}
	for name, text := range files {
		path, err := filepath.Abs(filepath.Join(root, name))
		if err != nil {
			return "", err
		}
		replace[path] = filepath.Join(dir, fmt.Sprint(len(replace), ".go"))
		if err := os.WriteFile(replace[path], []byte(text), 0o600); err != nil {
			return "", err
		}
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(dir, "overlay.json")
	return overlay, os.WriteFile(overlay, list, 0o600)
}
