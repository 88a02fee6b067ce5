package auth

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

// policyTest is an authority with the metadata that it follows.
type policyTest struct {
	*testing.T
	*Authority
	image *metadata.Image
	log   bytes.Buffer
}

func newPolicyTest(t *testing.T, static map[string]string) *policyTest {
	test := &policyTest{T: t, image: metadatatest.New(t).Image()}
	a, err := New(Options{
		Image: func() *metadata.Image { return test.image }, Static: static, Clock: clock.System(),
		Log: zerolog.New(&test.log).Level(zerolog.InfoLevel),
	})
	if err != nil {
		t.Fatal(err)
	}
	test.Authority = a
	test.Apply(test.image)
	return test
}

func (test *policyTest) apply(records ...metadata.Record) {
	test.Helper()
	test.image = metadatatest.From(test, test.image).Apply(records...).Image()
	test.Apply(test.image)
}

func (test *policyTest) setMode(m Mode) {
	test.Helper()
	test.apply(metadata.SetConfig(msg.BrokerResource, "", "authorizer.mode", string(m)))
}

func (test *policyTest) reads(topic string) bool {
	return test.Allows(ann, msg.ReadOperation, msg.TopicACLResource, topic)
}

func TestModeDecidesWhetherRulesCount(t *testing.T) {
	test := newPolicyTest(t, nil)
	for _, c := range []struct {
		mode     Mode
		allowed  bool
		refusals int
	}{{Off, true, 0}, {Record, true, 1}, {On, false, 1}, {Off, true, 0}} {
		test.setMode(c.mode)
		if allowed, refusals := test.reads("orders"), test.Refusals(); allowed != c.allowed || len(refusals) != c.refusals {
			t.Errorf("mode %s: allowed is %v with refusals %+v, want %v and %d", c.mode, allowed, refusals, c.allowed, c.refusals)
		}
	}
}

func TestAuthorizerClassTurnsRulesOn(t *testing.T) {
	test := newPolicyTest(t, map[string]string{"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"})
	if test.reads("orders") {
		t.Error("a client without rights may read")
	}
	test.setMode(Off)
	if !test.reads("orders") {
		t.Error("authorizer.mode=off does not override authorizer.class.name")
	}
}

func TestSuperUsersMayDoEverything(t *testing.T) {
	test := newPolicyTest(t, map[string]string{"super.users": "User:bob; User:ann"})
	test.setMode(On)
	test.apply(metadata.ACLCreated{ACL: deny("User:*", msg.AllOperations, msg.LiteralACLPattern, "*")})
	if !test.reads("orders") {
		t.Error("a super user is refused")
	}
	if _, err := New(Options{Static: map[string]string{"super.users": "ann"}, Clock: clock.System()}); err == nil {
		t.Error("a super user without a type is accepted")
	}
}

func TestNodeItselfMayDoEverything(t *testing.T) {
	test := newPolicyTest(t, nil)
	test.setMode(On)
	if !test.Allows(nil, msg.AlterOperation, msg.ClusterACLResource, msg.ClusterACLName) {
		t.Error("a request from inside the node is refused")
	}
	var none *Authority
	if !none.Allows(ann, msg.AlterOperation, msg.ClusterACLResource, msg.ClusterACLName) {
		t.Error("a server without an authority refuses requests")
	}
}

func TestChangesOfRulesAreReported(t *testing.T) {
	test := newPolicyTest(t, nil)
	changes := 0
	test.OnChange(func() { changes++ })
	rule := allow("User:ann", msg.ReadOperation, msg.LiteralACLPattern, "orders")
	test.apply(metadata.ACLCreated{ACL: rule})
	test.apply(metadata.SetConfig(msg.BrokerResource, "", "num.partitions", "3"))
	test.setMode(On)
	test.apply(metadata.ACLDeleted{ACL: rule})
	if changes != 3 {
		t.Errorf("%d changes were reported, want 3: a rule, the mode, a rule", changes)
	}
}

func TestRefusalsAreLoggedOnceAsData(t *testing.T) {
	test := newPolicyTest(t, nil)
	test.setMode(On)
	if text := test.log.String(); !strings.Contains(text, "authorizer.mode has changed") {
		t.Errorf("logged %q, want the change of the mode", text)
	}
	test.log.Reset()
	forged := "x\",\"level\":\"info\"}\n{\"message\":\"forged"
	test.reads(forged)
	test.reads(forged)
	if text := test.log.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, `"principal":"User:ann"`) {
		t.Errorf("logged %q, want one line about User:ann", text)
	}
	if got := test.Refusals(); len(got) != 1 || got[0].Count != 2 || got[0].Name != forged || got[0].Operation != "READ" {
		t.Errorf("remembered %+v, want one refusal that came twice", got)
	}
}

//troupe:norace
func TestLoggedRefusalsAreBounded(t *testing.T) {
	test := newPolicyTest(t, nil)
	test.setMode(On)
	begun := time.Now()
	for i := range 5000 {
		test.reads(fmt.Sprint("topic-", i))
	}
	most := int(refusalsPerSecond * (time.Since(begun)/time.Second + 2))
	if lines := strings.Count(test.log.String(), "\n"); lines == 0 || lines > most {
		t.Errorf("5000 refusals wrote %d lines, want 1 to %d", lines, most)
	}
}

func TestEveryDecisionIsLoggedAtLevelDebug(t *testing.T) {
	test := newPolicyTest(t, nil)
	test.o.Log = test.o.Log.Level(zerolog.DebugLevel)
	test.setMode(On)
	test.apply(metadata.ACLCreated{ACL: allow("User:ann", msg.ReadOperation, msg.LiteralACLPattern, "orders")})
	for _, topic := range []string{"orders", "orders", "payroll", "payroll"} {
		test.reads(topic)
	}
	text := test.log.String()
	if allowed, refused := strings.Count(text, "is allowed"), strings.Count(text, "is denied"); allowed != 2 || refused != 2 {
		t.Errorf("%d permissions and %d refusals are logged, want 2 and 2:\n%s", allowed, refused, text)
	}
}

func TestRememberedRefusalsAreBounded(t *testing.T) {
	test := newPolicyTest(t, nil)
	test.setMode(Record)
	for i := range maxRefusals + 10 {
		test.reads(strings.Repeat("x", i+1))
	}
	all := test.Refusals()
	longest := 0
	for _, r := range all {
		longest = max(longest, len(r.Name))
	}
	if len(all) > maxRefusals || longest != maxNameBytes {
		t.Errorf("%d refusals are remembered, with names of up to %d bytes; want at most %d, and %d", len(all), longest, maxRefusals,
			maxNameBytes)
	}
}
