package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/test/poll"
)

func TestACLTestFindsTheSuperUsersOfEachNode(t *testing.T) {
	t.Parallel()
	seed := fmt.Sprint("127.0.0.1:", freePort(t))
	kafka, _, _ := nodetest.Serve(t, func(o *node.Options) {
		o.Peer = seed
		o.Static["authorizer.mode"], o.Static["super.users"] = "record", "User:admin;User:ann"
	})
	nodetest.Serve(t, func(o *node.Options) {
		o.ID, o.Peer, o.Seeds = 2, "127.0.0.1:0", []string{seed}
		o.Static["authorizer.mode"], o.Static["super.users"] = "record", "User:admin;User:bob"
	})
	env := map[string]string{"TROUPE_BOOTSTRAP": kafka}
	poll.Until(t, "node 2 is listed", func() bool { return strings.Contains(runShell(t, env, "", "cluster", "config"), "User:bob") })
	for user, want := range map[string]string{
		"admin": "allowed: User:admin is one of super.users\n",
		"ann":   "allowed: User:ann is one of super.users, but only on the nodes [1]\n",
		"bob":   "allowed: User:bob is one of super.users, but only on the nodes [2]\n",
		"cid":   "refused: no rule allows it\n",
	} {
		got := runShell(t, env, "", "acl", "test", user, "read", "--topic", "payroll")
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", user, got, want)
		}
	}
}
