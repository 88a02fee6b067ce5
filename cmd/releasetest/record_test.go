//troupe:norace

package releasetest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// failures collects the errors that a test would report.
type failures struct {
	testing.TB
	all []string
}

func (f *failures) Errorf(format string, args ...any) {
	f.all = append(f.all, fmt.Sprintf(format, args...))
}
func (f *failures) Failed() bool { return len(f.all) > 0 }

func TestRecordsOnlyGrow(t *testing.T) {
	before := []string{"a: int", "b: int"}
	for _, tt := range []struct {
		name, release string
		now, implied  []string
		failure       string
		after         []string
	}{
		{name: "addition", now: []string{"a: int", "b: int", "c: int"}, after: before},
		{name: "removal", now: []string{"a: int"}, failure: "got []\nwant \"b: int\"", after: before},
		{name: "change", now: []string{"a: int", "b: bool"}, failure: "got [\"b: bool\"]\nwant \"b: int\"", after: before},
		{name: "implied fact", now: []string{"a: int"}, implied: []string{"b: int"}, after: before},
		{name: "recorded addition", release: "r", now: []string{"c: int", "a: int"}, implied: []string{"b: int", "d: int"},
			after: []string{"a: int", "b: int", "c: int"}},
		{name: "recorded change", release: "r", now: []string{"a: int", "b: bool"}, failure: "want \"b: int\"", after: before},
	} {
		t.Run(tt.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "record.txt")
			if err := os.WriteFile(path, []byte("# a comment\n"+strings.Join(before, "\n")), 0o644); err != nil {
				t.Fatal(err)
			}
			defer func(was string) { *release = was }(*release)
			*release = tt.release
			f := &failures{TB: t}
			Check(f, path, "Keep it.", tt.now, tt.implied...)
			if got := strings.Join(f.all, "\n"); f.Failed() != (tt.failure != "") || !strings.Contains(got, tt.failure) {
				t.Errorf("failure: got %q, want %q", got, tt.failure)
			}
			if got := Read(t, path); !slices.Equal(got, tt.after) {
				t.Errorf("record: got %q, want %q", got, tt.after)
			}
		})
	}
}
