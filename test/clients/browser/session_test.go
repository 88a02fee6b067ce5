//go:build e2e

package browser

import (
	"net/http"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/test/cluster"
)

func TestSessionHoldsOnAllNodesUntilItsLogout(t *testing.T) {
	c, _ := start(t, cluster.Nodes(3))
	ann := visit(t, c)
	if s := ann.session(c.Node(1)); !s.LoginNeeded || s.AnonymousAllowed || len(s.Methods) != 1 || s.Methods[0] != "password" {
		t.Errorf("before the login: got %+v, want one that is needed, with a password", s)
	}
	ann.login(c.Node(1), "ann", "first")
	for _, n := range c.All() {
		if s := ann.freshSession(n); s.Principal != "User:ann" || s.LoginNeeded || s.Expires == nil {
			t.Errorf("node %d after the login: got %+v, want User:ann", n.ID, s)
		}
		if status, body := ann.send(n, "GET", "/topics", ""); status != http.StatusOK || body != "[\"orders\"]\n" {
			t.Errorf("node %d lists topics: got %d %s, want the one that ann may read", n.ID, status, body)
		}
		if status, body := ann.send(n, "POST", "/events/orders", "1"); status != http.StatusForbidden {
			t.Errorf("node %d publishes what ann may not: got %d %s, want 403", n.ID, status, body)
		}
	}
	c.Node(1).Kill()
	if s := ann.session(c.Node(2)); s.Principal != "User:ann" {
		t.Errorf("after the death of the node that began the session: got %+v, want User:ann", s)
	}
	c.Node(1).Start()

	thief := ann.copy(c.Node(1))
	stream := thief.follow(c.Node(3), "/events/orders")
	began := time.Now()
	if status, body := ann.send(c.Node(2), "POST", "/console/api/logout", ""); status != http.StatusOK {
		t.Fatalf("logging out: got %d %s", status, body)
	}
	for _, n := range c.All() {
		t.Logf("the session was over on node %d after %v", n.ID, thief.awaitAnonymous(n, began))
	}
	stream()
	t.Logf("the stream was over after %v", time.Since(began))
}

func TestSessionsEndWithThePasswordAndWithTheUser(t *testing.T) {
	c, admin := start(t, cluster.Nodes(1))
	ann := visit(t, c)
	ann.login(c.Node(1), "ann", "first")
	setPassword(t, admin, "ann", "second")
	ann.awaitAnonymous(c.Node(1), time.Now())
	if status, body := ann.send(c.Node(1), "POST", "/console/api/login", `{"user":"ann","password":"first"}`); status != 401 {
		t.Errorf("the former password: got %d %s, want 401", status, body)
	}
	ann.login(c.Node(1), "ann", "second")
	gone, err := admin.AlterUserSCRAMs(t.Context(), []kadm.DeleteSCRAM{{User: "ann", Mechanism: kadm.ScramSha512}}, nil)
	if err != nil || gone["ann"].Err != nil {
		t.Fatalf("deleting ann: %+v, %v", gone, err)
	}
	ann.awaitAnonymous(c.Node(1), time.Now())
}

// The cluster stores a delegation token for each session. It must be of no use to anybody else.
func TestSessionsAreNoDelegationTokens(t *testing.T) {
	c, admin := start(t, cluster.Nodes(1))
	visitor := visit(t, c)
	visitor.login(c.Node(1), "admin", "admin")
	tokens, err := admin.DescribeDelegationTokens(t.Context())
	if err != nil || len(tokens) != 0 {
		t.Errorf("delegation tokens: got %+v, %v, want none", tokens, err)
	}
}

func TestNobodyLogsInWhereNobodyHasTo(t *testing.T) {
	c := cluster.Start(t, cluster.Nodes(1), cluster.TLS())
	s := visit(t, c).session(c.Node(1))
	if s.LoginNeeded || !s.AnonymousAllowed || len(s.Methods) != 0 || s.Principal != "User:ANONYMOUS" {
		t.Errorf("got %+v, want no need and no way to log in", s)
	}
	if status, body := visit(t, c).send(c.Node(1), "POST", "/console/api/login", `{"user":"ann","password":"x"}`); status != 409 {
		t.Errorf("logging in: got %d %s, want 409", status, body)
	}
}
