package console

import (
	"slices"
	"testing"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
)

func rule(user string, op msg.ACLOperation, t msg.ACLResource, name string) msg.ACL {
	return msg.ACL{Resource: t, Pattern: msg.LiteralACLPattern, Name: name, Principal: "User:" + user, Host: "*", Operation: op,
		Permission: msg.AllowPermission}
}

func TestPreviewSaysWhatAChangeOfRulesTakesAway(t *testing.T) {
	a, err := auth.New(auth.Options{Image: metadatatest.New(t).Image, Clock: clock.System(), Log: zerolog.Nop(),
		Static: map[string]string{"super.users": "User:root"}})
	if err != nil {
		t.Fatal(err)
	}
	orders := rule("ann", msg.ReadOperation, msg.TopicACLResource, "orders")
	begins, deny := orders, orders
	begins.Pattern, begins.Name = msg.PrefixedACLPattern, "ord"
	deny.Permission = msg.DenyPermission
	administers := rule("ann", msg.AlterOperation, msg.ClusterACLResource, msg.ClusterACLName)
	readAndSee := []msg.ACLOperation{msg.ReadOperation, msg.DescribeOperation}
	drop := func(one msg.ACL) RuleChange { return RuleChange{Remove: []msg.ACL{one}} }
	for name, c := range map[string]struct {
		rules        []msg.ACL
		change       RuleChange
		gains, loses []msg.ACLOperation
		locksOut     bool
	}{
		"the only rule":               {rules: []msg.ACL{orders}, change: drop(orders), loses: readAndSee},
		"a rule that another repeats": {rules: []msg.ACL{orders, begins}, change: drop(orders)},
		"a rule for more names":       {rules: []msg.ACL{orders, begins}, change: drop(begins), loses: readAndSee},
		"a denial":                    {rules: []msg.ACL{orders, deny}, change: drop(deny), gains: readAndSee[:1]},
		"a new denial":                {rules: []msg.ACL{orders}, change: RuleChange{Add: []msg.ACL{deny}}, loses: readAndSee[:1]},
		"the right to change the rest": {rules: []msg.ACL{administers}, change: drop(administers), locksOut: true,
			loses: []msg.ACLOperation{msg.AlterOperation, msg.DescribeOperation}},
	} {
		got, err := consequences(a, &auth.Client{Principal: auth.User("ann")}, c.rules, c.change)
		if err != nil || len(got.Effects) != 1 {
			t.Fatalf("%s: got %+v, error %v; want one effect", name, got, err)
		}
		e := got.Effects[0]
		if !slices.Equal(e.Gains, c.gains) || !slices.Equal(e.Loses, c.loses) || got.LocksOut != c.locksOut {
			t.Errorf("%s: got gains %v, loses %v, locks out %v; want %v, %v, %v", name, e.Gains, e.Loses, got.LocksOut, c.gains, c.loses,
				c.locksOut)
		}
	}
	if got, err := consequences(a, &auth.Client{Principal: auth.User("root")}, []msg.ACL{administers},
		drop(administers)); err != nil || got.LocksOut {
		t.Errorf("a super user: got %+v, error %v; want that nobody is locked out", got, err)
	}
}
