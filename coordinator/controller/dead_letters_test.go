package controller

import (
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata/configs"
)

func TestGroupRemembersWhoDirectsItsDeadLetters(t *testing.T) {
	const topic, copies, principal = configs.DeadLetterTopic, configs.DeadLetterCopies, configs.DeadLetterPrincipal
	const ann, eve, administrator, rejected = "User:ann", "User:eve", "", "an error"
	set := func(name, value string) msg.ConfigOp { return msg.ConfigOp{Name: name, Value: &value} }
	unset := func(name string) msg.ConfigOp { return msg.ConfigOp{Kind: msg.ConfigDelete, Name: name} }
	type ops = []msg.ConfigOp
	for name, c := range map[string]struct {
		by   string
		ops  ops
		want string
	}{
		"another topic":                 {eve, ops{set(topic, "dlq.eve")}, eve},
		"the same topic":                {eve, ops{set(topic, "dlq.ann")}, eve},
		"copies":                        {eve, ops{set(copies, " TRUE")}, eve},
		"no copies":                     {eve, ops{set(copies, "false")}, ann},
		"another config":                {eve, ops{set("share.ordering", "key")}, ann},
		"in another's name":             {eve, ops{set(topic, "dlq.eve"), set(principal, ann)}, eve},
		"without a principal":           {eve, ops{unset(principal)}, eve},
		"with an empty principal":       {eve, ops{set(principal, "")}, eve},
		"no topic":                      {eve, ops{unset(topic)}, ""},
		"administrator sets the topic":  {administrator, ops{set(topic, "dlq.ann")}, ""},
		"administrator enables copies":  {administrator, ops{set(copies, "true")}, ann},
		"administrator names somebody":  {administrator, ops{set(topic, "dlq.eve"), set(principal, eve)}, eve},
		"a principal without any topic": {administrator, ops{unset(topic), set(principal, eve)}, rejected},
	} {
		a := &msg.AlteredResource{Type: msg.GroupResource, Name: "g", Ops: c.ops}
		after, err := overridesAfter(a, map[string]string{topic: "dlq.ann", principal: ann})
		if err != nil {
			t.Fatal(err)
		}
		got := rejected
		if setDeadLetterPrincipal(a, c.by, after) == nil {
			got = after[principal]
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
