package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/troupe/nodetest"
)

func TestResetFromAFileStaysWithinTheLogsAndNamesUnknownTopics(t *testing.T) {
	kafka, _, _ := nodetest.Serve(t)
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

func TestResetAndLagIncludePartitionsWithoutACommit(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.fill("letters", 5, 70)
	test.want("", "group reset billing --topic letters:0 --to start --execute", "letters  0          -     0\n")
	test.want("", "group describe billing", "lag 75,", "letters  1          -          70   70")
	test.want("", "group list --json --detail-timeout 1m", `"lag": 75`)
	test.want("", "group why billing", "letters:1 lags by 70", "of its lag of 75, 70 is in 1 partition without a committed offset")
	test.want("", "group reset billing --by 1", "letters  0          0     1\n", "! warning: --by skips", "--to: letters:1\n")
	test.want("", "group reset billing --by 1 --topic letters:1", "no committed offset in these partitions", "exit 1")
	test.want("", "group reset billing --to end --topic letters,letters:0", "letters  1          -     70\n")
	test.want("", "group reset billing --to end --execute", "letters  0          0     5\n", "letters  1          -     70\n")
	test.want("", "group why billing", "verdict: group billing has no lag")
	test.want("", "group reset billing --by 9223372036854775807", "letters  0          5     5\n")
}

func TestResetTakesListsOfPartitionsAndReportsReplacedOffsets(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.fill("letters", 2, 9, 9)
	const first, second = "letters  0          -     1\n", "letters  1          -     1\n"
	test.want("", "group reset g --to-offset 1 --topic letters:0,1", first+second+"nothing")
	test.want("", "group reset g --to 1 --topic letters:0,letters:1", first+second+"nothing")
	test.want("", "group reset g --to 1 --topic letters:0 --topic 1", "topic 1 does not exist")
	test.want("", "group reset g --to 1 --topic letters:0,7", "has no partition 7")
	test.fill("1", 3)
	test.want("", "group reset g --to 1 --topic letters:0,1", "1        0          -     1\n"+first+"nothing", "write letters:1\n")
	test.want("", "group reset g --to 5 --topic letters --execute",
		"! warning: partition 0 of letters has no offset 5; the nearest one is 2\n")
	test.want("", "group reset g --by -3", "! warning: partition 0 of letters has no offset -1; the nearest one is 0\n")
}
