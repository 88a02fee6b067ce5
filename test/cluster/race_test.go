package cluster

import (
	"fmt"
	"strings"
	"testing"
)

// recordedErrors is a test whose errors are only recorded.
type recordedErrors struct {
	testing.TB
	errors []string
}

func (r *recordedErrors) Errorf(format string, args ...any) {
	r.errors = append(r.errors, fmt.Sprintf(format, args...))
}

func TestDataRaceInANodeFailsItsTest(t *testing.T) {
	test := &recordedErrors{TB: t}
	n := &Node{ID: 2, t: test}
	if err := n.openLog(t.TempDir()); err != nil {
		t.Fatal(err)
	}
	fmt.Fprint(n.log, "started\n==================\nWARNING: DATA RACE\nRead at 0x01 by goroutine 7:\n==================\nstopped\n")
	n.end()
	if got, want := strings.Join(test.errors, ""), "node 2: WARNING: DATA RACE\nRead at 0x01 by goroutine 7:\n"; got != want {
		t.Errorf("the test failed with %q, want %q", got, want)
	}
}

func TestFailedAssertionInANodeFailsItsTest(t *testing.T) {
	test := &recordedErrors{TB: t}
	n := &Node{ID: 2, t: test}
	if err := n.openLog(t.TempDir()); err != nil {
		t.Fatal(err)
	}
	const line = `{"level":"error","invariant":"a holds","message":"assertion failed: the actor is stopped"}`
	fmt.Fprint(n.log, "started\n"+line+"\nstopped\n")
	n.end()
	if got, want := strings.Join(test.errors, ""), "node 2: "+line; got != want {
		t.Errorf("the test failed with %q, want %q", got, want)
	}
}
