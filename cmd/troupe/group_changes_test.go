package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/long"
)

func TestResetFromAFileKeepsToItsTopicsAndNamesWhatItLeavesOut(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.fill("letters", 9, 9)
	line := "group reset g --from-file " + savedAs(t, "o.csv", "g,letters,0,7\ng,letters,1,8\nh,letters,0,1\n")
	test.want("", line+" --topic orders --execute", "no offsets of the group in that topic", "exit 1")
	test.want("", line, "! group g does not exist, so --execute creates it\n")
	test.want("", line+" --topic letters:0 --execute", "letters  0          -     7\n! left out 1 row of group h\n",
		"! left out the rows of letters [1]", "! created group g")
	test.want("", "group reset g --to end", "letters  1          -     9\n")
}

func TestResetCountsRecordsAndIsUndoneWithItsSavedOffsets(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.fill("letters", 9, 9, 9)
	test.want("", "group reset g --execute --from-file "+savedAs(t, "o.csv", "letters,0,2\nletters,1,8\n"), "created")
	file := filepath.Join(t.TempDir(), "old.csv")
	line := "group reset g --to 5 --save-offsets " + file
	test.want("", line+" --json", `"skipped": 3`, `"repeated": 3`)
	test.want("", line+" --execute", "! the reset skips 8 records, and repeats 3\n")
	test.want("", line+" --execute", "exists with other contents", "exit 1")
	if got, err := os.ReadFile(file); string(got) != "letters,0,2\nletters,1,8\nletters,2,0\n" {
		t.Errorf("got %q and %v, want the offsets 2, 8 and 0", got, err)
	}
	test.want("", "group reset g --execute --from-file "+file, "letters  0          5     2\nletters  1          5     8\n")
}

func TestChangesOfGroupsThatFailInPartSayWhatTheyHaveChanged(t *testing.T) {
	t.Parallel()
	s := newACLShell(t)
	s.want("admin", "topic create orders refunds hidden", "-exit")
	for _, topic := range []string{"orders", "refunds"} {
		s.want("admin", "produce "+topic+" "+savedAs(t, "lines", "a\nb\nc\n"), "-exit")
	}
	for _, group := range []string{"billing", "other", "secret"} {
		s.want("admin", "group reset "+group+" --topic orders,refunds --to 1 --execute", "-exit")
	}
	s.want("admin", "group reset billing --to 1", "-warning")
	s.want("admin", "queue create jobs", "-exit")
	for _, acl := range []string{"all --group billing --group other --group jobs --topic orders --topic jobs.delayed",
		"describe --topic refunds --topic jobs", "describe-configs --topic jobs"} {
		s.want("admin", "acl add ann "+acl, "-exit")
	}
	s.want("ann", "group reset billing --to end --execute", "orders  0          1     3\n", "-refunds  0", "failed in part",
		"exit 1")
	s.want("ann", "group describe billing secret other", "billing: classic", "other: classic", "describing group secret", "exit 1")
	s.want("ann", "group describe", "billing: classic", "other: classic", "jobs: share", "-secret", "-exit")
	s.want("ann", "group delete-offsets billing --topic orders,refunds", "orders,0,3\n", "-refunds,0", "exit 1")
	s.want("ann", "group delete other secret", "deleted other\n", "orders,0,1\n", "refunds,0,1\n", "-may still exist",
		"group secret: GROUP_AUTHORIZATION_FAILED", "exit 1")
	s.want("ann", "queue delete jobs --delete-topics --force", "deleted group jobs, topic jobs.delayed\n", "jobs,0,0\n", "exit 1")
}

func TestResetOfAllTopicsFailsOnlyIfTheGroupHasOffsetsInAHiddenOne(t *testing.T) {
	t.Parallel()
	s := newACLShell(t)
	s.want("admin", "topic create orders hidden", "-exit")
	s.want("admin", "produce orders "+savedAs(t, "lines", "a\nb\nc\n"), "-exit")
	s.want("admin", "acl add ann all --group * --topic orders", "-exit")
	for kind, flag := range map[string]string{"consumers": "", "workers": " --share"} {
		s.want("admin", "group reset open-"+kind+" --topic orders --to start --execute"+flag, "-exit")
		s.want("admin", "group reset mixed-"+kind+" --topic orders,hidden --to start --execute"+flag, "-exit")
		s.want("ann", "group reset open-"+kind+" --to end --execute", "orders  0          0     3\n", "-warning", "-exit")
		s.want("ann", "group reset mixed-"+kind+" --to end --execute", "topics that you may not describe", "with --topic", "exit 1")
		for group, want := range map[string]string{"open-": `"topic":"orders"`, "mixed-": "topics that you may not describe"} {
			if got := s.readConsole("ann", "groups/"+group+kind+"/offsets?to=end"); !strings.Contains(got, want) {
				t.Errorf("the console's plan for %s: got %s, want %q in it", group+kind, got, want)
			}
		}
		s.want("ann", "group reset mixed-"+kind+" --topic orders --to end --execute", "orders  0          0     3\n", "-exit")
	}
}

func TestRemovingWhatAGroupLacksSaysSo(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.fill("letters", 1)
	test.want("", "group reset g --topic letters --to end --execute", "created")
	test.wantExactly("group delete-offsets g --topic orders", "! group g had no offsets in orders\n")
	test.want("", "group delete-offsets g --topic ordres", "topic ordres does not exist", "exit 1")
	test.want("", "group delete-offsets h --topic orders", "group h does not exist", "exit 1")
	test.wantExactly("group alter g --unset share.ordering", "share.ordering was not set for g\n")
}

func TestDeletingTheProgressOfARedriveNeedsAConfirmation(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	const create = "group reset __redrive.jobs --topic orders --to end --execute"
	test.want("", create, "created")
	for _, line := range []string{"group delete __redrive.jobs", "group delete-offsets __redrive.jobs --topic orders"} {
		test.want("", line, "sends all letters again", "nothing was changed", "exit 1")
		test.want("", create, "orders  0          0     0\n")
		test.want("", line+" --accept-loss", "deleted ")
		test.want("", create, "orders  0          -     0\n")
	}
}

func TestOfflinePartitionsBlockNoOthersAndAreReported(t *testing.T) {
	long.Test(t)
	t.Parallel()
	s, nodes := startACLCluster(t)
	s.want("admin", "topic create orders -p 2 -r 1", "-exit")
	s.want("admin", "cluster move orders:0 --to 1", "-exit")
	s.want("admin", "cluster move orders:1 --to 3", "-exit")
	s.want("admin", "produce orders -p 0 "+savedAs(t, "lines", "tea\n"), "-exit")
	s.want("admin", "group reset billing --topic orders --to start --execute", "-exit")
	if err := nodes[2].Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	nodes[2] = nil
	s.await("admin", "cluster status --timeout 2s", "1 without")

	s.want("admin", "consume orders -p 0 --last 1", "tea\n", "-exit")
	s.await("admin", "consume orders --until-end --timeout 2s", "tea\n")
	s.await("admin", "consume orders --until-end --timeout 2s", "have no leader: [1]")
	s.await("admin", "consume orders --last 1 --follow --count 1 --timeout 2s", "they are read when they return")
	s.await("admin", "group reset billing --topic orders:0 --to end --execute --timeout 2s", "orders  0          ")
	s.await("admin", "group reset billing --to end --timeout 2s", "has no leader")
}
