//go:build e2e

package links

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/poll"
)

func (s *site) awaitWarning(link, want string) {
	s.t.Helper()
	poll.NoError(s.t, func() error {
		if got := fmt.Sprint(s.status(link).Warnings); !strings.Contains(got, want) {
			return fmt.Errorf("got the warnings %s, want %q", got, want)
		}
		return nil
	})
}

func (s *site) awaitAnyACLOf(user string, want bool) {
	s.t.Helper()
	poll.NoError(s.t, func() error { return equal("an ACL of "+user+" exists", strings.Contains(s.acl("list"), user), want) })
}

func TestPrefixedACLStaysOursUntilTheWayBack(t *testing.T) {
	p := startPair(t, 1, cluster.Set("authorizer.mode", "record"))
	old, here := visit(t, p.East), visit(t, p.West)
	old.create("pay.events", 1)
	old.acl("add payteam write --topic pay. --prefix")
	m := follow(t, old, here, "pay", "pay.events")
	here.awaitAnyACLOf("payteam", true)
	m.run("move pay --topic pay.events")
	old.create("pay.scratch", 1)
	old.acl("remove payteam")
	here.awaitWarning("pay", "also covers the copy of pay.scratch")
	here.awaitWarning("pay", "STILL APPLIES")
	m.run("back pay --yes", "the source lacks these ACLs")
	here.awaitAnyACLOf("payteam", false)
}

func TestRevocationsArriveAfterAnotherTopicHasFinished(t *testing.T) {
	p := startPair(t, 1, cluster.Set("authorizer.mode", "record"))
	old, here := visit(t, p.East), visit(t, p.West)
	old.create(orders, 1)
	old.create("finished", 1)
	old.acl("add leaver read --topic orders")
	here.keepImporting(old)
	here.awaitACLOf("leaver", true)
	here.succeed("import", "--from", old.kafka, "--topic", "finished", "--finish")
	old.acl("remove leaver")
	here.awaitACLOf("leaver", false)
}
