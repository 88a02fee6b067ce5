package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestResetFromAFileStaysWithinTheLogsAndNamesUnknownTopics(t *testing.T) {
	kafka, _, _ := serveNode(t)
	env := map[string]string{"TROUPE_BOOTSTRAP": kafka}
	runShell(t, env, "", "topic", "create", "orders")
	runShell(t, env, "one\ntwo\n", "produce", "orders")
	for _, c := range []struct{ text, want string }{
		{"\ufeff\"orders\",0,99\n", "TOPIC   PARTITION  FROM  TO\norders  0          -     2\n"},
		{"orders,0,1\norrders,0,1\n", "topic orrders does not exist"},
		{"orders,7,1\n", "topic orders has no partition 7; its only partition is 0"},
	} {
		name := filepath.Join(t.TempDir(), "offsets.csv")
		if err := os.WriteFile(name, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := runShell(t, env, "", "group", "reset", "billing", "--from-file", name, "--execute"); !strings.Contains(got, c.want) {
			t.Errorf("%q: printed\n%s\nwant\n%s", c.text, got, c.want)
		}
	}
}
