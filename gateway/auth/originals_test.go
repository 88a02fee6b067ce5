package auth

import (
	"testing"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

func (test *policyTest) createWith(id byte, topic, key, value string) {
	test.apply(metadata.TopicCreated{ID: msg.TopicID{id}, Name: topic}, metadata.SetConfig(msg.TopicResource, topic, key, value))
}

func TestWildcardDoesNotGetAroundADenyThroughDeadLettersOrStaging(t *testing.T) {
	const read, write, alter, every = msg.ReadOperation, msg.WriteOperation, msg.AlterConfigsOperation, msg.AllOperations
	const literal, prefixed, topic = msg.LiteralACLPattern, msg.PrefixedACLPattern, msg.TopicACLResource
	for copied, staged := range map[string]bool{
		"dlq.payroll": false, "dlq.payers": false, FailbackForkName("dlq.payroll"): false, "payroll.delayed": true, "later": true,
	} {
		stem := withoutForks(copied)
		all, unread := allow("User:ann", every, literal, "*"), deny("User:ann", read, literal, "payroll")
		for name, c := range map[string]struct {
			acls                  []msg.ACL
			reads, writes, alters bool
		}{
			"wildcard":           {[]msg.ACL{all}, true, true, true},
			"DENY of Read":       {[]msg.ACL{all, unread}, false, true, false},
			"DENY of Write":      {[]msg.ACL{all, deny("User:ann", write, literal, "payroll")}, true, !staged, !staged},
			"DENY for everybody": {[]msg.ACL{all, deny("User:*", every, literal, "payroll")}, false, !staged, false},
			"DENY for another":   {[]msg.ACL{all, deny("User:bob", every, literal, "payroll")}, true, true, true},
			"DENY elsewhere":     {[]msg.ACL{all, deny("User:ann", every, literal, "orders")}, true, true, true},
			"prefix":             {[]msg.ACL{allow("User:ann", read, prefixed, stem[:4])}, true, false, false},
			"prefix and DENY":    {[]msg.ACL{allow("User:ann", read, prefixed, stem[:4]), unread}, false, false, false},
			"by name and DENY":   {[]msg.ACL{all, allow("User:ann", read, literal, copied), unread}, true, true, true},
			"only configs":       {[]msg.ACL{allow("User:ann", alter, literal, "*"), unread}, false, false, true},
		} {
			test := newPolicyTest(t, nil)
			test.setMode(On)
			test.createWith(1, "dlq.payroll", configs.AcceptsDeadLetters, "true")
			test.createWith(2, "dlq.payers", configs.AcceptsDeadLetters, "true")
			test.apply(metadata.SetConfig(msg.GroupResource, "payers", configs.QueueTopic, "payroll"))
			test.createWith(3, "payroll.delayed", msg.DelayTargetConfig, "payroll")
			test.createWith(4, "later", msg.DelayTargetConfig, "payroll")
			for _, acl := range c.acls {
				test.apply(metadata.ACLCreated{ACL: acl})
			}
			for op, want := range map[msg.ACLOperation]bool{read: c.reads, write: c.writes, alter: c.alters} {
				d := NewRules(c.acls, false).ExplainWith(OriginalsOf(copied, test.image.Overrides), ann, op, topic, copied)
				if got := test.Allows(ann, op, topic, copied); got != want || d.Allowed != want || d.AsCopy && d.ACL == nil {
					t.Errorf("%s on %s, %s: got %v, explained as %+v, want %v", OperationName(op), copied, name, got, d, want)
				}
			}
		}
	}
}

func TestReadersAreCheckedAgainWhenATopicGetsAnOriginal(t *testing.T) {
	test, changes := newPolicyTest(t, nil), 0
	test.setMode(On)
	test.apply(metadata.ACLCreated{ACL: allow("User:ann", msg.ReadOperation, msg.LiteralACLPattern, "*")},
		metadata.ACLCreated{ACL: deny("User:ann", msg.ReadOperation, msg.LiteralACLPattern, "payroll")})
	test.OnChange(func() { changes++ })
	test.createWith(1, "dlq.payroll", "retention.ms", "1000")
	if !test.reads("dlq.payroll") || changes != 0 {
		t.Errorf("got %d changes or a denial, want a topic that only has such a name to be authorized as in Kafka", changes)
	}
	for i, takesLetters := range []string{"true", "false"} {
		test.apply(metadata.SetConfig(msg.TopicResource, "dlq.payroll", configs.AcceptsDeadLetters, takesLetters))
		if got, want := test.reads("dlq.payroll"), takesLetters == "false"; got != want || changes != i+1 {
			t.Errorf("taking letters is %s: got %v after %d changes, want %v after %d", takesLetters, got, changes, want, i+1)
		}
	}
}
