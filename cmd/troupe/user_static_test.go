package main

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/node"
)

func TestUserCommandsWarnOfAPasswordThatANodeStillAccepts(t *testing.T) {
	t.Parallel()
	kafka, _, _ := serveNodeWith(t, func(o *node.Options) {
		o.Static["sasl.jaas.config"] = `org.apache.kafka.common.security.plain.PlainLoginModule required user_bob="old";`
	})
	env := map[string]string{"TROUPE_BOOTSTRAP": kafka, newPasswordVariable: "a new password"}
	for user, want := range map[string]bool{"ann": false, "bob": true} {
		for _, verb := range []string{"add", "password", "remove"} {
			got := runShell(t, env, "", "user", verb, user)
			if !strings.Contains(got, "user "+user+"\n") || strings.Contains(got, "node 1 still accepts") != want {
				t.Errorf("user %s %s: got %q, want success, and a warning: %v", verb, user, got, want)
			}
		}
	}
}
