package rights

import (
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
)

func TestTokenIsShownToItsOwnerRequesterAndRenewers(t *testing.T) {
	a := newAuthority(t, auth.On)
	token := &msg.DelegationToken{ID: "t", Owner: "User:owner", Requester: "User:requester", Renewers: []string{"User:renewer"}}
	for user, want := range map[string]bool{"owner": true, "requester": true, "renewer": true, "other": false} {
		if got := ShowsToken(a, &auth.Client{Principal: auth.User(user)}, token); got != want {
			t.Errorf("%s: got %v, want %v", user, got, want)
		}
	}
}
