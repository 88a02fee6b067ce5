//go:build e2e

package migration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/process"
)

func writeFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestImportNamesWhatTheSourceDenies grants the import's user one permission after the other.
func TestImportNamesWhatTheSourceDenies(t *testing.T) {
	long.Test(t)
	t.Parallel()
	source, target := ports.Free(t, 1)[0], process.Start(t, process.Args("--set", "offsets.topic.num.partitions=1")).Bootstrap
	process.Start(t, process.Args("--kafka", "SASL_PLAINTEXT="+source, "--users", writeFile(t, "admin:secret\nmover:secret\n"),
		"--super-users", "admin", "--set", "authorizer.mode=on", "--set", "offsets.topic.num.partitions=1"))
	password := writeFile(t, "secret\n")
	administer := func(line string) { troupe(t, source, line+" --user admin --password-file "+password) }
	login := "--from-config=" + writeFile(t, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.username=mover\n"+
		"sasl.password=secret\n")
	troupe(t, target, "acl mode record")
	administer("topic create orders --partitions 2")
	administer("group reset billing --topic orders --to 0 --execute")
	administer("group reset other/team --topic orders --to 0 --execute")

	contains(t, fails(t, source, target, login, "--topic", "orders"), "the source denies the import's user Describe on topic orders")
	contains(t, run(t, source, target, login, "--dry-run", "--topic", "orders"), "denies the import's user Describe on topic orders")
	contains(t, run(t, source, target, login, "--dry-run"), "not compared: topics on which", "not compared: groups on which")
	administer("acl add mover describe --topic orders --group billing --cluster")
	contains(t, fails(t, source, target, login), "DescribeConfigs on topic orders")
	administer("acl add mover describe-configs --topic orders")
	administer("quota set user:mover request_percentage=0.001")
	command := startImport(t, source, target, login)
	poll.Until(t, "the import names the quota", func() bool {
		return strings.Contains(command.said(), "a quota of the source delays requests")
	})
	administer("quota remove user:mover request_percentage")
	command.kill()
	command = startImport(t, source, target, login)
	poll.Until(t, "the import names the permission", func() bool { return strings.Contains(command.said(), "Read on topic orders") })
	command.kill()
	administer("acl add mover read --topic orders")

	contains(t, fails(t, source, target, login, "--finish"), "would finish without topics on which", "--accept-loss", "nothing was changed")
	contains(t, fails(t, source, target, login, "--finish", "--accept-loss"), "group other/team", "Describe on the group",
		"not finished")
	if got, want := committed(t, target), `["orders",0,0,"","orders",1,0,""]`; got != want {
		t.Errorf("the group that can be read has the offsets %s, want %s", got, want)
	}
	contains(t, run(t, source, target, login, "--dry-run"), "importing", "not compared: group other/team")
	contains(t, run(t, source, target, login, "--finish", "--topic", "orders", "--exclude-group", "other*"), "finished")
	administer("acl add mover describe --topic ord --prefix")
	administer("acl add mover describe --deny --topic ordinals")
	administer("acl add mover all --deny --topic ordeal --prefix")
	administer("acl add others all --deny --topic orders")
	finish := []string{login, "--finish", "--topic", "ord*", "--exclude-group", "other*"}
	contains(t, fails(t, source, target, finish...), "without the topics ordeal*, ordinals, if they exist", "nothing was changed")
	contains(t, run(t, source, target, append(finish, "--exclude", "ordinals", "--exclude", "ordeal*")...), "finished")
}

// TestImportDeletesOnlyTheRulesThatItHasCreated revokes ACLs and quotas between two processes, and after the import is finished.
func TestImportDeletesOnlyTheRulesThatItHasCreated(t *testing.T) {
	long.Test(t)
	t.Parallel()
	source, target := process.Start(t).Bootstrap, process.Start(t).Bootstrap
	for _, at := range []string{source, target} {
		troupe(t, at, "acl mode record")
		troupe(t, at, "acl add earlier read --topic payroll")
	}
	for _, line := range []string{"topic create payroll --partitions 1", "acl add leaver read --topic payroll",
		"acl add moved read --topic payroll", "quota set user:leaver producer_byte_rate=1000000"} {
		troupe(t, source, line)
	}
	command := startImport(t, source, target)
	poll.Until(t, "ACLs and quotas are copied", func() bool { return strings.Contains(command.said(), "copied quotas") })
	command.kill()
	for _, line := range []string{"acl remove leaver", "acl remove earlier", "quota remove user:leaver producer_byte_rate"} {
		troupe(t, source, line)
	}
	contains(t, run(t, source, target, "--dry-run"), "2 ACLs are in force here", `producer_byte_rate of user "leaver"`)
	contains(t, run(t, source, target, "--finish"), "1 ACL is in force here", `allow "User:earlier" from * to read literal topic "payroll"`)
	if got := troupe(t, target, "acl list") + troupe(t, target, "quota list"); strings.Contains(got, "leaver") {
		t.Errorf("got\n%s\nwant nothing for leaver", got)
	}

	troupe(t, source, "acl remove moved")
	troupe(t, source, "topic create later --partitions 1")
	contains(t, run(t, source, target, "--finish"), "2 ACLs are in force here", "User:moved")
}

// TestImportFinishesWithFewPermissionsOnItsOwnTopic has none on __troupe_import at first, and then all but Delete.
func TestImportFinishesWithFewPermissionsOnItsOwnTopic(t *testing.T) {
	long.Test(t)
	t.Parallel()
	source, target := process.Start(t).Bootstrap, ports.Free(t, 1)[0]
	process.Start(t, process.Args("--kafka", "SASL_PLAINTEXT="+target, "--users", writeFile(t, "admin:secret\nmover:secret\n"),
		"--super-users", "admin", "--set", "authorizer.mode=on"))
	password := writeFile(t, "secret\n")
	administer := func(line string) string { return troupe(t, target, line+" --user admin --password-file "+password) }
	finish := func(topic string) string {
		troupe(t, source, "topic create "+topic+" --partitions 1 --set cleanup.policy=compact")
		troupe(t, source, "quota set user:"+topic+" producer_byte_rate=1000000")
		administer("acl add mover all --topic " + topic + " --cluster")
		return run(t, source, target, "--finish", "--user", "mover", "--password-file", password)
	}
	troupe(t, source, "topic create first --partitions 1 --set retention.ms=-1")
	administer("acl add mover all --topic first --cluster")
	contains(t, fails(t, source, target, "--finish", "--user", "mover", "--password-file", password), "DescribeConfigs on topic")
	administer("acl add mover describe-configs --topic troupe-import-defaults")
	if got := finish("orders"); !strings.Contains(got, "copied quotas") || strings.Contains(got, "delete that topic") {
		t.Errorf("got\n%s\nwant the quotas copied, and nothing to delete", got)
	}
	administer("acl add mover read --topic __troupe_import")
	administer("acl add mover write --topic __troupe_import")
	finish("payments")
	troupe(t, source, "quota remove user:payments producer_byte_rate")
	finish("refunds")
	contains(t, administer("quota list"), "payments")
}

func TestImportDoesNotFinishWithAQueueThatWouldDropItsFailedJobs(t *testing.T) {
	long.Test(t)
	t.Parallel()
	source, target := process.Start(t).Bootstrap, process.Start(t).Bootstrap
	troupe(t, source, "queue create jobs")
	troupe(t, target, "acl mode record")
	troupe(t, target, "acl add ANONYMOUS all --topic * --group * --cluster")
	troupe(t, target, "acl add ANONYMOUS alter-configs --deny --group jobs")
	troupe(t, target, "acl mode on")
	finish := []string{"--finish", "--exclude", "jobs.delayed"}
	contains(t, fails(t, source, target, finish...), "drops its failed jobs", "--accept-loss", "not finished")
	contains(t, run(t, source, target, append(finish, "--accept-loss")...), "finished")
}
