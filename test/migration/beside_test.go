//go:build e2e

package migration

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
)

// troupe runs a command on a cluster, and returns what it prints.
func troupe(t *testing.T, at, line string) string {
	t.Helper()
	c := exec.Command(program.Troupe(t), append(strings.Fields(line), "--bootstrap", at, "--timeout", "2m")...)
	c.Env = append(os.Environ(), "TROUPE_NEW_PASSWORD=secret")
	out, err := c.CombinedOutput()
	if err != nil {
		t.Fatalf("troupe %s: %v\n%s", line, err, out)
	}
	return string(out)
}

// TestImportCopiesWhatClientsNeedBesideRecords looks at configs, ACLs, quotas and groups, and at what the command says about the rest.
func TestImportCopiesWhatClientsNeedBesideRecords(t *testing.T) {
	t.Parallel()
	source := process.Start(t, process.Args("--set", "log.retention.ms=7200000", "--set", "offsets.topic.num.partitions=4")).Bootstrap
	target := process.Start(t).Bootstrap
	troupe(t, source, "acl mode record")
	troupe(t, target, "acl mode record")
	for _, line := range []string{
		"topic create orders --partitions 3 --set segment.bytes=2097152", "topic create left-out",
		"acl add ann read,write --topic orders", "quota set user:ann producer_byte_rate=1000000", "user add ann",
	} {
		troupe(t, source, line)
	}
	cl := client(t, source, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for n := range 20 * partitions {
		produce(t, cl, &kgo.Record{Topic: "orders", Partition: int32(n % partitions), Value: []byte("x")})
	}
	troupe(t, source, "topic alter orders --set min.insync.replicas=2")
	commit(t, source)

	planned := run(t, source, target, "--exclude", "left*", "--dry-run")
	for _, want := range []string{"orders  missing", "min.insync.replicas=2 (more than the topic has replicas here, 1)",
		"1 group with offsets",
		"2 ACLs are missing", "1 quota is missing", "`troupe user add NAME`: ann"} {
		if !strings.Contains(planned, want) {
			t.Errorf("--dry-run printed\n%s\nand not %q", planned, want)
		}
	}
	if listed := troupe(t, target, "topic list"); strings.Contains(listed, "orders") {
		t.Errorf("--dry-run created a topic:\n%s", listed)
	}

	run(t, source, target, "--topic", "*", "--topic", "lef*", "--exclude", "left*", "--finish") // an excluded match is no typo
	if listed := troupe(t, target, "topic list"); strings.Contains(listed, "left-out") {
		t.Errorf("an excluded topic was copied:\n%s", listed)
	}
	described := troupe(t, target, "topic describe orders --configs")
	for _, want := range []string{"segment.bytes", "2097152", "7200000"} {
		if !strings.Contains(described, want) {
			t.Errorf("the copy lacks %s:\n%s", want, described)
		}
	}
	for _, list := range []string{"acl list", "quota list"} {
		if got, want := troupe(t, target, list), troupe(t, source, list); got != want {
			t.Errorf("troupe %s prints\n%s\nwant\n%s", list, got, want)
		}
	}
	if got, want := committed(t, target), committed(t, source); got != want {
		t.Errorf("the group billing has the offsets %s, want %s", got, want)
	}
}

// TestGroupsFollowTheSourceAlsoBack resets a group in the source between two imports.
func TestGroupsFollowTheSourceAlsoBack(t *testing.T) {
	long.Test(t) // the importer copies offsets every 15 s
	t.Parallel()
	source, target := process.Start(t).Bootstrap, process.Start(t).Bootstrap
	troupe(t, source, "topic create orders --partitions 1")
	cl := client(t, source, kgo.DefaultProduceTopic("orders"))
	produce(t, cl, kgo.StringRecord("a"), kgo.StringRecord("b"), kgo.StringRecord("c"))
	for _, at := range []int64{3, 1} {
		offsets := kadm.Offsets{}
		offsets.Add(kadm.Offset{Topic: "orders", At: at, LeaderEpoch: -1})
		if err := kadm.NewClient(cl).CommitAllOffsets(t.Context(), "billing", offsets); err != nil {
			t.Fatal(err)
		}
		command := startImport(t, source, target)
		poll.Until(t, "the offset is copied", func() bool { return committed(t, target) == committed(t, source) })
		command.kill()
	}
}

// The test of billing reads further than the source's group, and that of shipping a partition which the source's group has not begun.
func TestImportDoesNotFinishWithAGroupThatATestHasAdvanced(t *testing.T) {
	long.Test(t)
	t.Parallel()
	source, target := process.Start(t).Bootstrap, process.Start(t).Bootstrap
	troupe(t, source, "topic create orders --partitions 2")
	cl := client(t, source, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	produce(t, cl, &kgo.Record{Topic: "orders"}, &kgo.Record{Topic: "orders", Partition: 1})
	command := startImport(t, source, target)
	poll.Until(t, "the records are copied", func() bool { return strings.Contains(command.said(), "nothing to go") })
	command.kill()
	for _, group := range []string{"billing", "shipping"} {
		member := client(t, target, kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
		read := append(franz.Poll(t, member, 1).Records(), franz.Poll(t, member, 1).Records()...)
		if err := member.CommitRecords(t.Context(), read...); err != nil {
			t.Fatal(err)
		}
		member.Close()
	}
	troupe(t, source, "group reset billing --topic orders --to 0 --execute")
	troupe(t, source, "group reset shipping --topic orders:0 --to 1 --execute")

	contains(t, fails(t, source, target, "--finish"), "group billing, shipping has read further here", "not finished")
	troupe(t, target, "group delete billing")
	run(t, source, target, "--finish", "--exclude-group", "shipping")
	if got, want := committed(t, target), committed(t, source); got != want {
		t.Errorf("got the offsets %s, want %s", got, want)
	}
}

// TestImportLeavesGroupsInUseAlone has a consumer on the copy that is behind that of the source.
func TestImportLeavesGroupsInUseAlone(t *testing.T) {
	long.Test(t) // the importer copies offsets every 15 s
	t.Parallel()
	source, target := process.Start(t).Bootstrap, process.Start(t).Bootstrap
	troupe(t, source, "topic create orders --partitions 1")
	cl := client(t, source, kgo.DefaultProduceTopic("orders"))
	for range 20 {
		produce(t, cl, kgo.StringRecord("x"))
	}
	startImport(t, source, target)
	poll.Until(t, "the records are copied", func() bool { return size(t, target) == 20 })
	member := client(t, target, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	first := franz.Poll(t, member, 5).Records()
	if err := member.CommitRecords(t.Context(), first...); err != nil {
		t.Fatal(err)
	}
	want := committed(t, target)
	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: "orders", At: 15, LeaderEpoch: -1})
	for _, group := range []string{"billing", "shipping"} {
		if err := kadm.NewClient(cl).CommitAllOffsets(t.Context(), group, offsets); err != nil {
			t.Fatal(err)
		}
	}
	here := kadm.NewClient(client(t, target))
	poll.Until(t, "the offsets of another group are copied", func() bool {
		found, err := here.FetchOffsets(t.Context(), "shipping")
		o, ok := found.Lookup("orders", 0)
		return err == nil && ok && o.At == 15
	})
	if got := committed(t, target); got != want {
		t.Errorf("a group with a member here has the offsets %s, want %s", got, want)
	}
}
