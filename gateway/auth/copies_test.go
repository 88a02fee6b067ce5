package auth

import (
	"strconv"
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

func TestCopiesAreNoMoreReadableThanTheirOriginal(t *testing.T) {
	const read, literal, prefixed, topic = msg.ReadOperation, msg.LiteralACLPattern, msg.PrefixedACLPattern, msg.TopicACLResource
	const staging = "payroll" + RestoringSuffix
	fork := FailbackForkName("payroll")
	for _, copied := range []string{fork, FailbackForkName(fork), staging} {
		all, byName := allow("User:ann", read, literal, "*"), allow("User:ann", read, literal, copied)
		for name, c := range map[string]struct {
			acls           []msg.ACL
			everyone, want bool
		}{
			"wildcard":              {[]msg.ACL{all}, false, true},
			"wildcard and DENY":     {[]msg.ACL{all, deny("User:ann", read, literal, "payroll")}, false, false},
			"DENY for everybody":    {[]msg.ACL{all, deny("User:*", msg.AllOperations, literal, "payroll")}, false, false},
			"DENY on the copy":      {[]msg.ACL{all, deny("User:ann", read, literal, copied)}, false, false},
			"prefix of both":        {[]msg.ACL{allow("User:ann", read, prefixed, "pay")}, false, true},
			"prefix of the copy":    {[]msg.ACL{allow("User:ann", read, prefixed, "payroll-")}, false, false},
			"only the original":     {[]msg.ACL{allow("User:ann", read, literal, "payroll")}, false, false},
			"by name":               {[]msg.ACL{byName}, false, true},
			"by name and DENY":      {[]msg.ACL{byName, deny("User:ann", read, literal, "payroll")}, false, false},
			"no ACL for either":     {nil, true, true},
			"original is another's": {[]msg.ACL{allow("User:bob", read, literal, "payroll")}, true, false},
		} {
			test := newPolicyTest(t, map[string]string{"allow.everyone.if.no.acl.found": strconv.FormatBool(c.everyone)})
			test.setMode(On)
			test.createStoring(staging, msg.BackupSource)
			for _, acl := range c.acls {
				test.apply(metadata.ACLCreated{ACL: acl})
			}
			rules := NewRules(c.acls, c.everyone)
			explained := rules.Explain(ann, read, topic, copied)
			if copied == staging {
				explained = rules.ExplainStaging(ann, read, copied, true)
			}
			if got := test.reads(copied); got != c.want || explained.Allowed != c.want {
				t.Errorf("%s, %s: got %v, explained as %+v, want %v", copied, name, got, explained, c.want)
			}
		}
	}
}

// createStoring creates a topic that accepts stored batches.
func (test *policyTest) createStoring(name, source string) {
	test.apply(metadata.TopicCreated{ID: msg.TopicID{9}, Name: name},
		metadata.SetConfig(msg.TopicResource, name, msg.StoredBatchesConfig, "true"),
		metadata.SetConfig(msg.TopicResource, name, msg.ImportSourceConfig, source))
}

func TestForkWithShortenedNameNeedsItsOwnACL(t *testing.T) {
	test, fork := newPolicyTest(t, nil), FailbackForkName(strings.Repeat("n", 249))
	test.setMode(On)
	for _, name := range []string{"*", fork} {
		test.apply(metadata.ACLCreated{ACL: allow("User:ann", msg.ReadOperation, msg.LiteralACLPattern, name)})
		if got, want := test.reads(fork), name == fork; got != want {
			t.Errorf("with an ACL for %s: got %v, want %v", name, got, want)
		}
	}
}

func TestImportedTopicIsNoStagingTopicWhateverItsName(t *testing.T) {
	test := newPolicyTest(t, nil)
	test.createStoring("db"+RestoringSuffix, "another cluster")
	if test.Restores("db"+RestoringSuffix, "db") {
		t.Error("got a restore, which needs no Read on its source, want an ordinary fork")
	}
}
