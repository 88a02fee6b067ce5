package main

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// rejectedStep is a command that would expose records, or have no effect.
type rejectedStep struct {
	name string
	// given are the commands that precede it. SOURCE stands for another cluster, in which ACLs protect the topic payroll, and
	// OPERATOR for its HTTP listener.
	given   []string
	command string
	// remedy must be in the error. A command is run as it is, and flags are added to the rejected command. That is repeated in both
	// cases, unless the remedy replaces it. Advice in words is followed by " => " and the commands that it stands for.
	remedy string
	// before and after are a command with parts of its output, as for expectParts: after the rejection, and after the remedy.
	before, after []string
}

var (
	deniedPayroll = []string{"acl mode record", "topic create payroll -p 1", "acl add ann all --topic payroll --deny --host 10.1.0.0/16"}
	savedPayroll  = append([]string{"topic create payroll -p 1", "topic backup payroll --to DIR"}, deniedPayroll[0], deniedPayroll[2])
	lacksReplay   = []string{"topic list", "not replay"}
	hasReplay     = []string{"topic list", "replay"}
	lacksPayroll  = []string{"topic list", "not payroll"}
)

const (
	denyReplay = "troupe acl add User:ann read --topic replay --deny --host 10.1.0.0/16"
	createLink = "link create dr --from SOURCE"
	movePay    = "migrate move pay --from SOURCE --topic payroll --watch 1s"
	switchOver = "link switchover dr --source-operator OPERATOR"
)

var rejectedSteps = []rejectedStep{
	{"fork with the DENY", deniedPayroll, "topic fork payroll replay", denyReplay, lacksReplay, hasReplay},
	{"fork without the DENY", deniedPayroll, "topic fork payroll replay", "--skip acls", lacksReplay, hasReplay},
	{"fork of a failback's fork", append([]string{"topic create payroll-unreplicated-abcdef -p 1"}, deniedPayroll...),
		"topic fork payroll-unreplicated-abcdef replay", denyReplay, lacksReplay, hasReplay},
	{"fork while ACLs are off", append(slices.Clone(deniedPayroll), "acl mode off"), "topic fork payroll replay",
		"run `troupe acl mode record` => acl mode record; " + denyReplay[len("troupe "):] + "; topic fork payroll replay",
		lacksReplay, hasReplay},
	{"restore with the DENY", savedPayroll, "topic restore DIR --as replay", denyReplay, lacksReplay, hasReplay},
	{"restore without the DENY", savedPayroll, "topic restore DIR --as replay", "--skip acls", lacksReplay, hasReplay},
	{"removal of a DENY", deniedPayroll, "acl remove ann", "--deny", []string{"acl list", "payroll"}, []string{"acl list", "not payroll"}},
	{"empty selector", []string{"acl mode record", "acl add ann read --topic shop"}, "acl remove ann --topic=",
		"omit the flag => acl remove ann", []string{"acl list", "shop"}, []string{"acl list", "not shop"}},
	{"empty selector beside another", []string{"acl mode record"}, "acl add ann read --deny --topic= --group g",
		"omit the flag => acl add ann read --deny --group g", []string{"acl list", "not ann"}, []string{"acl list", "ann"}},
	{"password of a user of JAAS", []string{"user add bob"}, "user password bob", "--force", []string{"user list", "bob"},
		[]string{"user list", "bob"}},
	{"config that would keep clients out", nil, "cluster config --set max.connections.per.ip.overrides=10.0.0.1:0",
		"remove it => cluster config --set max.connections.per.ip.overrides=10.0.0.1:5", []string{"cluster config", "not 10.0.0.1"},
		[]string{"cluster config", "10.0.0.1:5"}},
	{"DENY that can't match", deniedPayroll[:1], "acl add ann read --deny --topic hr.*,shop", "--force",
		[]string{"acl list", "not shop"}, []string{"acl list", "hr.*"}},
	{"DENY for a group that no client has", deniedPayroll[:1], "acl add Group:interns read --deny --topic hr", "--force",
		[]string{"acl list", "not interns"}, []string{"acl list", "interns"}},
	{"removal of a user of JAAS", []string{"user add bob"}, "user remove bob", "troupe user remove bob --force",
		[]string{"user list", "bob"}, []string{"user list", "not bob"}},
	{"link with ACLs", nil, createLink, "troupe acl mode record", []string{"link status dr", "exit 1"}, []string{"link list", "dr"}},
	{"link without ACLs", nil, createLink, "--skip acls", lacksPayroll, []string{"link list", "dr"}},
	{"link with a prefix", nil, createLink + " --prefix east.", "--skip acls", lacksPayroll, []string{"link list", "dr"}},
	{"link with a prefix that escapes a DENY", []string{"acl mode record"}, createLink + " --prefix east.", "--skip acls", lacksPayroll,
		[]string{"link list", "dr"}},
	{"link that selects more", []string{"acl mode record", createLink + " --topic orders", "acl mode off"},
		createLink + " --topic orders --topic payroll --replace", "--skip acls", lacksPayroll,
		[]string{"link status dr --json", "payroll"}},
	{"link that loses an exclusion", []string{"acl mode record", createLink + " --exclude pay* --exclude tmp"},
		createLink + " --exclude tmp --replace", "--force", []string{"link status dr --json", "pay*"},
		[]string{"link status dr --json", "not pay*"}},
	{"link that loses its selection", []string{"acl mode record", createLink + " --topic orders"}, createLink + " --replace", "--force",
		[]string{"link status dr --json", "orders"}, []string{"link status dr --json", "not orders"}},
}

// slowRejectedSteps wait for the source to be quiet.
var slowRejectedSteps = []rejectedStep{
	{"import with ACLs", nil, "import --from SOURCE --finish", "troupe acl mode record", lacksPayroll, []string{"acl list", "payroll"}},
	{"import without ACLs", nil, "import --from SOURCE --finish", "--skip acls", lacksPayroll, []string{"topic list", "payroll"}},
	{"move without ACLs", []string{"import --from SOURCE --skip acls"}, movePay, "--skip acls",
		[]string{"topic describe payroll", "accept.stored.batches"}, []string{"produce payroll", "not exit"}},
	{"move through a link", []string{"acl mode record", createLink, "acl mode off"}, movePay, "troupe acl mode record",
		[]string{"topic describe payroll", "accept.stored.batches"}, []string{"produce payroll", "not exit"}},
	{"reverse link", []string{"acl mode off -b SOURCE", "acl mode record", "acl add ann read --topic payroll", createLink},
		switchOver, "`troupe acl mode record` in the source => acl mode record -b SOURCE; " + switchOver,
		[]string{"link list -b SOURCE --operator OPERATOR", "not dr"}, []string{"link list -b SOURCE --operator OPERATOR", "dr"}},
}

// stepCluster is a node on which the mode of ACLs is off, and whose JAAS config has the user bob.
type stepCluster struct {
	*testing.T
	env   map[string]string
	words *strings.Replacer
}

func newStepCluster(t *testing.T, withSource bool) stepCluster {
	kafka, http, _ := nodetest.Serve(t, func(o *node.Options) {
		o.Static["sasl.jaas.config"] = `org.apache.kafka.common.security.plain.PlainLoginModule required user_bob="old";`
	})
	var source map[string]string
	if withSource {
		c := newStepCluster(t, false)
		c.prepare(deniedPayroll...)
		source = c.env
	}
	return stepCluster{t, map[string]string{"TROUPE_BOOTSTRAP": kafka, "TROUPE_OPERATOR": http, cli.NewPasswordVariable: "a new password"},
		strings.NewReplacer("SOURCE", source["TROUPE_BOOTSTRAP"], "OPERATOR", source["TROUPE_OPERATOR"],
			"DIR", filepath.Join(t.TempDir(), "backup"))}
}

func (c stepCluster) run(line string) string {
	return runShell(c.T, c.env, "a record\n", strings.Fields(c.words.Replace(line))...)
}

// prepare runs commands that must succeed. It interrupts an import once that has created its topic, and waits for that of a plain link.
func (c stepCluster) prepare(lines ...string) {
	c.Helper()
	for _, line := range lines {
		if strings.HasPrefix(line, "import") && !strings.Contains(line, "--finish") {
			c.beginImport(line)
		} else if got := c.run(line); strings.Contains("\n"+got, "\nexit ") {
			c.Fatalf("%s: got %s, want success", line, got)
		}
		if line == createLink {
			poll.Until(c.T, "the link has its topic", func() bool { return strings.Contains(c.run("link status dr"), "payroll") })
		}
	}
}

func (c stepCluster) beginImport(line string) {
	ctx, cancel := context.WithCancel(c.Context())
	ended := make(chan int)
	s := cli.Shell{Out: io.Discard, Err: io.Discard, Lookup: func(name string) (string, bool) { v, ok := c.env[name]; return v, ok }}
	go func() { ended <- run(ctx, s, strings.Fields(c.words.Replace(line))) }()
	defer func() { cancel(); <-ended }()
	poll.Until(c.T, "the import has created its topic", func() bool { return strings.Contains(c.run("topic list"), "payroll") })
}

func (s rejectedStep) test(t *testing.T) {
	t.Parallel()
	c := newStepCluster(t, strings.Contains(fmt.Sprint(s.given, s.command), "SOURCE"))
	c.prepare(s.given...)
	printed, commands, inWords := strings.Cut(s.remedy, " => ")
	expectParts(t, c.run(s.command), printed, "\nexit ")
	expectParts(t, c.run(s.before[0]), s.before[1:]...)
	switch other, isCommand := strings.CutPrefix(s.remedy, "troupe "); {
	case inWords:
		c.prepare(strings.Split(commands, "; ")...)
	case !isCommand:
		c.prepare(s.command + " " + s.remedy)
	case strings.HasPrefix(other, s.command):
		c.prepare(other)
	default:
		c.prepare(other, s.command)
	}
	expectParts(t, c.run(s.after[0]), s.after[1:]...)
}

func TestExposingStepIsRejectedUntilItsRemedyIsApplied(t *testing.T) {
	t.Parallel()
	for _, step := range rejectedSteps {
		t.Run(step.name, step.test)
	}
}

func TestExposingImportIsRejectedUntilItsRemedyIsApplied(t *testing.T) {
	long.Test(t)
	t.Parallel()
	for _, step := range slowRejectedSteps {
		t.Run(step.name, step.test)
	}
}

func TestStepsThatExposeNothingNeedNoFlag(t *testing.T) {
	t.Parallel()
	c := newStepCluster(t, true)
	c.prepare("acl mode record", "topic create hr.pay -p 1", "topic backup hr.pay --to DIR",
		"acl add * write --deny --topic hr.pay", "topic fork hr.pay unfrozen",
		"acl add ann read --deny --topic hr. --prefix", "topic fork hr.pay hr.copy", "topic restore DIR --as hr.restored",
		"acl add * all --deny --topic sealed", "topic fork hr.pay sealed",
		createLink+" --topic orders --exclude tmp", createLink+" --topic other --exclude tmp --exclude more --replace",
		"acl mode off", "topic fork unfrozen open", createLink+" --topic other --exclude tmp --exclude more --max-rate 1MiB --replace")
}

func TestConsoleRejectsStepsWithoutEffect(t *testing.T) {
	t.Parallel()
	c := newStepCluster(t, false)
	c.prepare("acl mode record", "user add bob")
	test := &txnTest{T: t, ctx: t.Context(), env: c.env}
	const deny = `{"add":[{"resource":2,"pattern":3,"name":"hr.*","principal":"User:ann","host":"*","operation":3,"permission":2}]}`
	test.wantHTTP("POST /console/api/access/rules/preview", deny, "422", "use the prefix")
	test.wantHTTP("POST /console/api/access/rules", deny, "422", "use the prefix")
	test.wantHTTP("POST /console/api/access/rules", strings.Replace(deny, `3,"name":"hr.*"`, `4,"name":"hr."`, 1), "204")
	test.wantHTTP("DELETE /console/api/access/users/bob", "", "409", "troupe user remove bob --force")
	expectParts(t, c.run("acl list")+c.run("user list"), "prefixed", "not hr.*", "bob")
}

func TestForkNamesDENYsOnlyToThoseWhoMayListACLs(t *testing.T) {
	t.Parallel()
	s := newACLShell(t)
	s.want("admin", "topic create payroll -p 1", "-exit")
	s.want("admin", "acl add bob all --topic *", "-exit")
	s.want("admin", "acl add ann read --deny --topic payroll", "-exit")
	s.want("bob", "topic fork payroll replay", "have an administrator", "-User:ann", "exit 1")
}
