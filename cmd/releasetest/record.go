// Package releasetest compares the public surface of this version with what releases have had. Only tests import it.
//
// A record is a text file with one fact in each line, such as a flag with its type and default. A test lists the facts of this
// version and calls Check. A recorded fact must still hold; new facts pass, and are recorded with the next release:
//
//	TROUPE_LONG=1 go test -tags e2e ./test/lint ./cmd/troupe -run Released -release COMMIT
//
// Recording never removes a line. docs/CONTRIBUTING.md lists the records.
package releasetest

import (
	"flag"
	"os"
	"slices"
	"strings"
	"testing"
)

var release = flag.String("release", "", "add what is new in this version to the records, as release `COMMIT`")

// Recording reports whether this run records a release.
func Recording() bool { return *release != "" }

// Read returns the facts of a record.
func Read(t testing.TB, path string) (facts []string) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			facts = append(facts, line)
		}
	}
	if len(facts) == 0 && !Recording() {
		t.Fatalf("%s: got no facts, want those of the last release: restore the file", path)
	}
	return facts
}

// Check fails for each fact of a record that is neither in now nor in implied. Implied facts follow from stronger ones in now, and
// are not recorded. A fact has the form "subject: what holds for it". advice says what to do instead of breaking one.
func Check(t testing.TB, path, advice string, now []string, implied ...string) {
	t.Helper()
	recorded := Read(t, path)
	for _, fact := range Missing(recorded, slices.Concat(now, implied)) {
		subject, _, _ := strings.Cut(fact, ": ")
		got := slices.DeleteFunc(slices.Clone(now), func(f string) bool { return !strings.HasPrefix(f, subject+": ") })
		t.Errorf("%s: a released fact does not hold any more. %s\n got %q\nwant %q", path, advice, got, fact)
	}
	if !Recording() || t.Failed() {
		return
	}
	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(recorded, now))))
	text := "# Up to release " + *release + ". See docs/CONTRIBUTING.md before you change a line.\n" + strings.Join(all, "\n") + "\n"
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// Missing returns the facts of want that got does not have.
func Missing(want, got []string) []string {
	has := make(map[string]bool, len(got))
	for _, fact := range got {
		has[fact] = true
	}
	return slices.DeleteFunc(slices.Clone(want), func(fact string) bool { return has[fact] })
}
