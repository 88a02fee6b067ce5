package controller

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

func credentialRequest(user string, m msg.ScramMechanism, remove bool) *msg.AlterUsers {
	return &msg.AlterUsers{Credentials: []*msg.AlteredCredential{
		{Delete: remove, Credential: msg.ScramCredential{User: user, Mechanism: m, Iterations: minIterations}}}}
}

func TestTokensEndWithTheLastCredentialOfTheirUser(t *testing.T) {
	s := newLeadingCore("d")
	change := func(m msg.ScramMechanism, remove bool) (left []string) {
		t.Helper()
		q := credentialRequest("ann", m, remove)
		if err := s.decideOne(t, q); err != nil || q.Credentials[0].Err != nil {
			t.Fatal(err, q.Credentials[0].Err)
		}
		for _, token := range s.core.image.Security().Tokens() {
			left = append(left, token.Owner+" by "+token.Requester)
		}
		return left
	}
	change(msg.ScramSHA256, false)
	for _, of := range [][2]string{
		{"User:ann", "User:ann"}, {"User:ann", "User:bob"}, {"User:bob", "User:ann"}, {"User:CN=c", "User:CN=c"},
	} {
		if err := s.decideOne(t, &msg.AlterTokens{Issue: &msg.IssuedToken{Owner: of[0], Requester: of[1]}}); err != nil {
			t.Fatal(err)
		}
	}
	change(msg.ScramSHA512, false)
	if got := change(msg.ScramSHA256, true); len(got) != 4 {
		t.Errorf("while ann has a credential: got the tokens %v, want all 4", got)
	}
	want := []string{"User:CN=c by User:CN=c"}
	if got := change(msg.ScramSHA512, true); !slices.Equal(got, want) {
		t.Errorf("after ann was deleted: got the tokens %v, want %v", got, want)
	}
	if got := change(msg.ScramSHA512, false); !slices.Equal(got, want) {
		t.Errorf("with a new ann: got the tokens %v, want %v", got, want)
	}
}

func TestTokensAreLimitedForEachRequester(t *testing.T) {
	const browser = msg.BrowserSession + ":PLAIN"
	r, renewers := newLeadingCore("d").core.newRound(), []string{strings.Repeat("x", maxTokenBytes-400)}
	for _, requester := range []string{"User:ann", browser} {
		token := msg.DelegationToken{ID: requester, Owner: "User:ann", Requester: requester, Renewers: renewers, Expires: time.Unix(1, 0)}
		if err := r.draft.Apply(metadata.TokenIssued{DelegationToken: token}); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		owner, requester string
		want             int16
	}{
		{"User:bob", "User:ann", kerr.PolicyViolation.Code}, {"User:ann", "User:bob", 0},
		{"User:ann", browser, kerr.PolicyViolation.Code}, {"User:bob", browser, 0},
	} {
		q := &msg.AlterTokens{Issue: &msg.IssuedToken{Owner: c.owner, Requester: c.requester}}
		if r.decide(q); msg.Code(r.refused[q]) != c.want {
			t.Errorf("a token of %s for %s: got %v, want code %d", c.owner, c.requester, r.refused[q], c.want)
		}
	}
}

func TestNoNumberOfTokensKeepsAUserFromBeingDeleted(t *testing.T) {
	r := newLeadingCore("d").core.newRound()
	r.decide(credentialRequest("ann", msg.ScramSHA256, false))
	for i := range maxRequestRecords + 5 {
		token := msg.DelegationToken{ID: fmt.Sprint(i), Owner: "User:ann", Requester: "User:ann", Expires: time.Unix(1, 0)}
		if err := r.draft.Apply(metadata.TokenIssued{DelegationToken: token}); err != nil {
			t.Fatal(err)
		}
	}
	for _, want := range []int16{kerr.PolicyViolation.Code, 0} {
		q := credentialRequest("ann", msg.ScramSHA256, true)
		if r.decide(q); msg.Code(q.Credentials[0].Err) != want {
			t.Fatalf("got %v, want code %d", q.Credentials[0].Err, want)
		}
	}
	if got := r.image().Security().Size(); got != 0 {
		t.Errorf("got %d credentials and tokens, want none", got)
	}
}

func TestDeletionOfTheLastUserIsRemembered(t *testing.T) {
	s := newLeadingCore("d")
	for i, step := range []struct {
		request request
		want    bool
	}{
		{credentialRequest("nobody", msg.ScramSHA256, true), false},
		{credentialRequest("ann", msg.ScramSHA256, false), false},
		{credentialRequest("bob", msg.ScramSHA256, false), false},
		{credentialRequest("ann", msg.ScramSHA256, true), false},
		{credentialRequest("bob", msg.ScramSHA256, true), true},
		{&msg.AlterConfigs{Resources: []*msg.AlteredResource{{Type: msg.BrokerResource, Replace: true}}}, true},
	} {
		if err := s.decideOne(t, step.request); err != nil {
			t.Fatal(err)
		}
		if got := s.core.image.LastUserWasDeleted(); got != step.want {
			t.Errorf("after request %d: got %v, want %v", i, got, step.want)
		}
	}
}
