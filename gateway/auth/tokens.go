package auth

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"encoding/base64"

	"github.com/troupe/troupe/actors/msg"
)

// minIterations is how often a delegation token is hashed. That is the minimum for passwords, but a token is random.
const minIterations = 4096

// findToken prepares the login with a delegation token: the user name is its id, and the password its secret in base64.
// Ids are random, so that it is no harm to say that one does not exist.
func (s *scram) findToken(id string) error {
	token, known := s.authority.delegationToken(id)
	if !known || s.authority.o.Image().TokenHMAC(id) == nil {
		return errCredentials
	}
	owner, err := ParsePrincipal(token.Owner)
	if err != nil {
		return errCredentials
	}
	s.known = true
	s.credential = msg.ScramCredential{User: id, Mechanism: s.mechanism, Iterations: minIterations, Salt: []byte(rand.Text())}
	s.session = Session{Principal: owner, Mechanism: scramNames[s.mechanism], Expires: token.Expires, TokenID: id,
		Groups: DecodeGroups(token.Groups)}
	return nil
}

// hashToken completes the credential of a delegation token. That is left to the last step, where the throttle applies: the id of a token
// is no secret.
func (s *scram) hashToken(ctx context.Context) error {
	id, salt := s.credential.User, s.credential.Salt
	secret := base64.StdEncoding.EncodeToString(s.authority.o.Image().TokenHMAC(id))
	salted, err := s.authority.logins.hashing.salted(ctx, s.mechanism, secret, salt, minIterations)
	if err == nil {
		s.credential = StoredCredential(id, s.mechanism, minIterations, salt, salted)
	}
	return err
}

// delegationToken finds a delegation token that has not expired and that clients can log in with.
func (a *Authority) delegationToken(id string) (msg.DelegationToken, bool) {
	token, known := a.o.Image().Security().Token(id)
	return token, known && a.o.Clock.Now().Before(token.Expires) && !token.OfBrowser()
}

// loginWithDelegationToken logs in the owner of a delegation token, if there is one with this id and secret. NATS connections and
// HTTP streams can't re-authenticate, so the session lasts as long as the token is renewed, which Valid checks.
func (a *Authority) loginWithDelegationToken(id, secret string) (Session, bool) {
	token, known := a.delegationToken(id)
	if !known {
		return Session{}, false
	}
	want := a.o.Image().TokenHMAC(id)
	given, err := base64.StdEncoding.DecodeString(secret)
	if err != nil || want == nil || !hmac.Equal(given, want) {
		return Session{}, false
	}
	owner, err := ParsePrincipal(token.Owner)
	return Session{Principal: owner, Mechanism: Plain, Expires: token.MaxExpires, TokenID: id,
		Groups: DecodeGroups(token.Groups)}, err == nil
}
