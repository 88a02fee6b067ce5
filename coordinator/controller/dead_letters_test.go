package controller

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
)

func TestGroupRemembersWhoDirectsItsDeadLetters(t *testing.T) {
	const topic, copies, principal = configs.DeadLetterTopic, configs.DeadLetterCopies, configs.DeadLetterPrincipal
	const ann, eve, administrator, rejected = "User:ann", "User:eve from ::1", "", "an error"
	set := func(name, value string) msg.ConfigOp { return msg.ConfigOp{Name: name, Value: &value} }
	unset := func(name string) msg.ConfigOp { return msg.ConfigOp{Kind: msg.ConfigDelete, Name: name} }
	type ops = []msg.ConfigOp
	for name, c := range map[string]struct {
		by   string
		ops  ops
		want string
	}{
		"another topic":                 {eve, ops{set(topic, "dlq.eve")}, eve},
		"the same topic":                {eve, ops{set(topic, "dlq.ann")}, ann},
		"replaced by the same":          {eve, ops{set(topic, "dlq.ann")}, ann},
		"replaced by another":           {eve, ops{set(topic, "dlq.eve")}, eve},
		"takes over":                    {eve, ops{set(principal, "User:eve")}, eve},
		"names somebody":                {eve, ops{set(principal, "User:root")}, rejected},
		"the topic without a principal": {eve, ops{set(topic, "dlq.ann"), unset(principal)}, eve},
		"copies":                        {eve, ops{set(copies, " TRUE")}, eve},
		"no copies":                     {eve, ops{set(copies, "false")}, ann},
		"another config":                {eve, ops{set("share.ordering", "key")}, ann},
		"in another's name":             {eve, ops{set(topic, "dlq.eve"), set(principal, ann)}, eve},
		"without a principal":           {eve, ops{unset(principal)}, rejected},
		"with an empty principal":       {eve, ops{set(principal, "")}, rejected},
		"no topic":                      {eve, ops{unset(topic)}, ""},
		"administrator sets the topic":  {administrator, ops{set(topic, "dlq.ann")}, ""},
		"administrator enables copies":  {administrator, ops{set(copies, "true")}, ann},
		"administrator names somebody":  {administrator, ops{set(topic, "dlq.eve"), set(principal, eve)}, eve},
		"replaced by only a principal":  {administrator, ops{set(principal, eve)}, rejected},
	} {
		a := &msg.AlteredResource{Type: msg.GroupResource, Name: "g", Ops: c.ops, Replace: strings.HasPrefix(name, "replaced")}
		before := map[string]string{topic: "dlq.ann", principal: ann}
		after, err := overridesAfter(a, before)
		if err != nil {
			t.Fatal(err)
		}
		got := rejected
		if setDeadLetterPrincipal(a, c.by, before, after) == nil {
			got = after[principal]
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
