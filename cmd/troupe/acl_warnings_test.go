package main

import (
	"encoding/base64"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/gateway/auth"
)

// aclShell runs commands on a node that enforces ACLs, and takes the names and groups of users from unsigned tokens.
type aclShell struct {
	*testing.T
	env map[string]string
}

func newACLShell(t *testing.T) aclShell {
	kafka, http, _ := nodetest.Serve(t, func(o *node.Options) {
		o.Kafka[0].Name = "SASL_PLAINTEXT"
		o.Static["sasl.oauthbearer.unsecured.tokens"], o.Static["super.users"] = "true", "User:admin"
		o.Static[auth.GroupsClaimConfig] = "groups"
	})
	return aclShell{t, map[string]string{"TROUPE_BOOTSTRAP": kafka, "TROUPE_OPERATOR": http, cli.NewPasswordVariable: "a new password"}}
}

// unsignedTokenOf returns the token of a user, whose groups follow its name.
func unsignedTokenOf(who string) string {
	names := strings.Fields(who)
	claims, _ := json.Marshal(map[string]any{"sub": names[0], "groups": names[1:], "exp": time.Now().Add(time.Hour).Unix()})
	return "eyJhbGciOiJub25lIn0." + base64.RawURLEncoding.EncodeToString(claims) + "."
}

func (s aclShell) run(who, command string) string {
	s.Helper()
	return runShell(s.T, s.envOf(who), "", strings.Fields(command)...)
}

func (s aclShell) envOf(who string) map[string]string {
	s.Helper()
	env := maps.Clone(s.env)
	env["TROUPE_TOKEN_FILE"] = filepath.Join(s.TempDir(), "token")
	if err := os.WriteFile(env["TROUPE_TOKEN_FILE"], []byte(unsignedTokenOf(who)), 0o600); err != nil {
		s.Fatal(err)
	}
	return env
}

// want runs a command as a user, whose groups follow its name. The output must have each part, and none that begins with a minus.
func (s aclShell) want(who, command string, parts ...string) {
	s.Helper()
	got := s.run(who, command)
	for _, part := range parts {
		if text, unwanted := strings.CutPrefix(part, "-"); strings.Contains(got, text) == unwanted {
			s.Errorf("%s as %s: got %s\nwant %q", command, who, got, part)
		}
	}
}

func TestCommandsAndDoctorWarnOfACLsWithoutEffect(t *testing.T) {
	t.Parallel()
	s := newACLShell(t)
	s.want("admin", "acl add Group:hr read --topic hr. --prefix", "-warning", "-exit")
	s.want("admin", "cluster doctor", "-has no effect")
	s.want("admin", "acl add ann read --deny --topic hr.* --force", "! warning: the DENY", `use the prefix "hr."`, "-exit")
	s.want("admin", "acl add user:ann read --topic hr.pay", `write "User:ann"`, "-exit")
	s.want("admin", "cluster doctor", `use the prefix "hr."`, `write "User:ann"`)
	s.want("admin", "acl test ann read --topic hr.pay", "refused", "with --member-of")
	s.want("admin", "acl test ann read --topic hr.pay --member-of hr", "allowed: the rule `allow Group:hr read")
}

func TestWithdrawingAccessNamesTheQueuesAndDelaysThatDependOnIt(t *testing.T) {
	t.Parallel()
	s := newACLShell(t)
	const everything = " all --topic shop. --topic dlq.shop. --group shop. --prefix"
	s.want("admin", "acl add Group:shop"+everything, "-exit")
	s.want("bob shop", "queue create shop.pay", "grant READ on TOPIC shop.pay and WRITE on TOPIC dlq.shop.pay to User:bob itself", "exit 1")
	s.want("admin", "acl add bob"+everything, "-exit")
	s.want("bob shop interns", "queue create shop.pay", "-exit")
	s.want("ann shop", "queue create shop.pay", "-exit") // it changes nothing
	s.want("ann shop", "group alter shop.pay --set troupe.deadletterqueue.principal=User:ann", "to User:ann itself", "exit 1")

	const stalls = `the dead letters of queue "shop.pay" wait, since "User:bob" lacks `
	s.want("admin", "acl add Group:interns write --deny --topic dlq.shop.pay", stalls+"WRITE on TOPIC dlq.shop.pay")
	s.want("admin", "cluster doctor", stalls)
	s.want("admin", "acl remove Group:interns --deny", "-warning")
	s.want("admin", "user add bob", "-exit")
	s.want("admin", "user remove bob", `queue "shop.pay" writes its dead letters`, "staged in shop.pay.delayed", "-exit")
	s.want("admin", "acl remove bob --group shop. --prefix", "-warning")
	s.want("admin", "acl remove bob", stalls+"READ on TOPIC shop.pay and WRITE", "can't send delayed records to shop.pay", "-exit")
	s.want("admin", "cluster doctor", stalls, "troupe group alter shop.pay --set troupe.deadletterqueue.principal=User:NAME")

	s.want("admin", "acl add ann"+everything, "-exit")
	s.want("admin", "group alter shop.pay --set troupe.deadletterqueue.principal=User:ann", "-exit")
	s.want("admin", "cluster doctor", "-the dead letters of queue")
	s.want("admin", "acl add ann write --deny --topic shop.pay", "can't send delayed records to shop.pay", "-can still write")
	s.want("admin", "acl add joe write --topic shop.pay,shop.pay.delayed", "-exit")
	s.want("admin", "acl add joe write --deny --topic shop.pay", "can still write to shop.pay through its staging topic")
}

func TestDenyOnAQueuesTopicCoversItsDeadLettersAndDelayedJobs(t *testing.T) {
	t.Parallel()
	s := newACLShell(t)
	s.want("admin", "acl add ann all --topic * --group *", "-exit")
	s.want("admin", "acl add ann read --deny --topic payroll", "-exit")
	s.want("admin", "queue create payers --topic payroll", "-exit")
	s.want("ann", "group alter payers --unset troupe.queue.topic", "needs READ on TOPIC payroll", "exit 1")
	for _, topic := range []string{"dlq.payers", "payroll.delayed"} {
		s.want("ann", "topic fork "+topic+" replay", "READ on TOPIC "+topic, "exit 1")
		s.want("admin", "acl test ann read --topic "+topic, "refused: the rule `deny User:ann read on topic payroll", "on the original")
		s.want("admin", "topic fork "+topic+" replay", "troupe acl add User:ann read --topic replay --deny", "exit 1")
		s.want("admin", "acl add ann read --topic "+topic, "-exit")
		s.want("admin", "acl test ann read --topic "+topic, "allowed", "-exit")
	}
	s.want("ann", "group alter payers --set share.retry.backoff.ms=1", "-exit")
}

func TestQuotaThatWouldLimitNobodyIsRejected(t *testing.T) {
	t.Parallel()
	s := newACLShell(t)
	s.want("admin", "quota set user:Group:shop producer_byte_rate=1MiB", "set it for each member", "exit 2")
	s.want("admin", "quota set user:User:ann producer_byte_rate=1MiB", "write user:ann", "exit 2")
	s.want("admin", "quota set user:urn:ann producer_byte_rate=1MiB", "-exit")
	s.want("admin", "quota remove user:Group:shop producer_byte_rate", "-exit")
}

// An unset variable in a script must not select everything.
func TestEmptySelectorRemovesNothing(t *testing.T) {
	t.Parallel()
	s := newACLShell(t)
	s.want("admin", "acl add ann read --topic hr.pay,shop.pay", "-exit")
	for selector := range strings.FieldsSeq("--topic= --group= --transactional-id= --delegation-token= --token-owner= --prefix ,") {
		s.want("admin", "acl remove ann "+selector, "name one, or omit", "exit 2")
	}
	s.want("admin", "acl remove ann --topic hr.pay --group=", "name one, or omit", "exit 2")
	s.want("admin", "acl remove ann --topic hr.pay", "hr.pay", "-shop.pay", "-exit")
	s.want("admin", "acl remove ann", "shop.pay", "-exit")
}

func TestACLTestOfAllOperationsHeedsTheDenialOfOne(t *testing.T) {
	t.Parallel()
	s := newACLShell(t)
	s.want("admin", "acl add ann all --topic hr. --prefix", "-exit")
	s.want("admin", "acl add ann read --deny --topic hr.pay", "-exit")
	s.want("admin", "acl test ann all --topic hr.pay", "refused: the rule `deny User:ann read", "exit 1")
	s.want("admin", "acl test ann all --topic hr.news", "allowed", "-exit")
}

func TestRemovalTakesEitherALLOWsOrDENYs(t *testing.T) {
	t.Parallel()
	s := newACLShell(t)
	s.want("admin", "acl add ann read --topic hr.news,shop", "-exit")
	s.want("admin", "acl add ann read --deny --topic hr.pay,shop", "-exit")
	s.want("admin", "acl remove ann --topic shop --deny", "deny", "-allow", "-exit")
	s.want("admin", "acl remove ann", "hr.news", "shop", "-deny", "-exit")
	s.want("admin", "acl list", "hr.pay", "-allow")
}

func TestListOfAResourceHasTheACLsThatMatchByPrefixOrWildcard(t *testing.T) {
	t.Parallel()
	s := newACLShell(t)
	for _, rule := range []string{"ann read --topic hr.pay", "bob read --topic hr. --prefix", "eve read --topic *",
		"joe read --topic hr.news", "kim read --group *"} {
		s.want("admin", "acl add "+rule, "-exit")
	}
	s.want("admin", "acl list --topic hr.pay", "ann", "bob", "eve", "-joe", "-kim")
	s.want("admin", "acl list --topic hr. --prefix", "-ann", "bob", "-eve")
	s.want("admin", "acl remove bob read,write --topic hr.pay", "no ALLOW of User:bob for read on topic hr.pay", "for write", "-exit")
	s.want("admin", "acl list bob", "hr.")
}

func TestRemovalNamesTheALLOWsThatStillApply(t *testing.T) {
	t.Parallel()
	s := newACLShell(t)
	for _, rule := range []string{"ann read --topic hr.pay,shop", "ann all --topic hr.pay", "ann read,write --topic hr. --prefix",
		"bob read --topic *"} {
		s.want("admin", "acl add "+rule, "-exit")
	}
	s.want("admin", "acl remove ann read --topic hr.pay", "`allow User:ann all on topic hr.pay from host *` still applies",
		"User:ann read on topic hr.… from", "-write", "-shop", "-bob", "-exit")
	s.want("admin", "acl remove bob read --topic shop", "nothing to remove", "User:bob read on topic * from", "-exit")
	s.want("admin", "acl remove ann read --topic hr.pay --deny", "-warning")
	s.want("admin", "acl remove ann read --topic shop", "-warning")
	s.want("admin", "acl remove ann", "-warning")
}
