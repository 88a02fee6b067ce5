package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

func TestChangedCredentialsOutliveTheirRequest(t *testing.T) {
	salt := []byte("salt")
	changes := credentialChanges(&kmsg.AlterUserSCRAMCredentialsRequest{
		Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{{Name: "ann", Mechanism: 1, Iterations: 4096, Salt: salt}},
	})
	clear(salt) // another request gets the memory
	if got := string(changes[0].Credential.Salt); got != "salt" {
		t.Errorf("got salt %q, want %q", got, "salt")
	}
}

// withEarlierController returns a connection of a user to a cluster whose controller ignores EndTokens, and the ids of
// the tokens that it is told to remove. It deletes ann just before it issues a token.
func withEarlierController(t *testing.T, user string) (*testEnv, *client, <-chan string) {
	env, removed := newTestEnv(t), make(chan string, 10)
	env.decide = func(request msg.Request) {
		switch q := request.(type) {
		case *msg.AlterUsers:
			q.Answer(nil)
		case *msg.AlterTokens:
			if q.Issue != nil {
				env.apply(metadata.UserCredentialRemoved{User: "ann", Mechanism: msg.ScramSHA256})
				q.Token = msg.DelegationToken{ID: "late", Owner: q.Issue.Owner}
			} else {
				removed <- q.Change.ID
			}
			q.Answer(nil)
		}
	}
	_, _, addr := env.startSecure(clock.System(), nil)
	c := dial(t, addr)
	roundTrip[*kmsg.SASLHandshakeResponse](c, newHandshake(1, "PLAIN"))
	roundTrip[*kmsg.SASLAuthenticateResponse](c, newToken("\x00"+user+"\x00secret"))
	return env, c, removed
}

func expectRemoved(t *testing.T, removed <-chan string, want string) {
	t.Helper()
	select {
	case got := <-removed:
		if got != want {
			t.Errorf("got token %s removed, want %s", got, want)
		}
	case <-time.After(testTimeout):
		t.Errorf("got no token removed, want %s", want)
	}
}

func TestTokenThatIsIssuedAfterItsUserWasDeletedIsRemoved(t *testing.T) {
	_, c, removed := withEarlierController(t, "ann")
	resp := roundTrip[*kmsg.CreateDelegationTokenResponse](c, &kmsg.CreateDelegationTokenRequest{Version: 3})
	if want := kerr.DelegationTokenRequestNotAllowed.Code; resp.ErrorCode != want || resp.TokenID != "" {
		t.Errorf("got error %d and token %q, want error %d", resp.ErrorCode, resp.TokenID, want)
	}
	expectRemoved(t, removed, "late")
}

func TestEmptySaltedPasswordIsRejected(t *testing.T) {
	_, c, _ := withEarlierController(t, "admin")
	resp := roundTrip[*kmsg.AlterUserSCRAMCredentialsResponse](c, &kmsg.AlterUserSCRAMCredentialsRequest{
		Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{{Name: "eve", Mechanism: 1, Iterations: 4096, Salt: []byte("salt")}}})
	if want := kerr.UnacceptableCredential.Code; len(resp.Results) != 1 || resp.Results[0].ErrorCode != want {
		t.Errorf("got %+v, want error %d", resp.Results, want)
	}
}

func TestTokensEndWithANewPasswordUnderAnEarlierController(t *testing.T) {
	env, c, removed := withEarlierController(t, "admin")
	env.apply(metadata.TokenIssued{DelegationToken: msg.DelegationToken{ID: "ann", Owner: "User:ann", Requester: "User:ann"}})
	q := &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: "ann", Mechanism: 1, Iterations: 4096, Salt: []byte("salt"), SaltedPassword: []byte("salted")}}}
	q.UnknownTags.Set(msg.EndTokensTag, nil)
	roundTrip[*kmsg.AlterUserSCRAMCredentialsResponse](c, q)
	expectRemoved(t, removed, "ann")
}
