package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
)

func TestUserCommandsWarnOfAPasswordThatANodeStillAccepts(t *testing.T) {
	t.Parallel()
	kafka, _, _ := nodetest.Serve(t, func(o *node.Options) {
		o.Static["sasl.jaas.config"] = `org.apache.kafka.common.security.plain.PlainLoginModule required user_bob="old";`
	})
	env := map[string]string{"TROUPE_BOOTSTRAP": kafka, cli.NewPasswordVariable: "a new password"}
	for user, want := range map[string]bool{"ann": false, "bob": true} {
		for _, verb := range []string{"add", "password --force"} {
			got := runShell(t, env, "", strings.Fields("user "+verb+" "+user)...)
			if !strings.Contains(got, "user "+user+"\n") || strings.Contains(got, "node 1 still accepts") != want {
				t.Errorf("user %s %s: got %q, want success, and a warning: %v", verb, user, got, want)
			}
		}
	}
}

// The operator has only the permission that the manual lists, with which it can see neither tokens nor configs.
func TestNewPasswordEndsTheUsersTokensUnlessTheyAreKept(t *testing.T) {
	t.Parallel()
	s := newACLShell(t)
	s.want("admin", "acl add ops alter --cluster", "-exit")
	for _, user := range []string{"ann", "cem"} {
		s.want(user, "token create --out "+filepath.Join(t.TempDir(), "token.properties"), "-exit")
		s.want("ops", "user add "+user, "-exit")
	}
	s.want("ops", "user password ann --keep-tokens", "-exit")
	s.want("admin", "token list", "User:ann", "User:cem")
	s.want("ops", "user password ann", "-exit")
	s.want("admin", "token list", "-User:ann", "User:cem")
}
