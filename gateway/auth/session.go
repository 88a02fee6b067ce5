package auth

import (
	"crypto/sha256"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/network/certificates"
)

// Session is what a login gives. It is comparable.
type Session struct {
	Principal Principal
	// Mechanism is how the client logged in: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, or SSL for a certificate.
	Mechanism string
	// Expires is when the client has to log in again; zero means never.
	Expires time.Time
	// TokenID is the id of the delegation token with which the client logged in, or of the one that stands for the session of a
	// browser, or "".
	TokenID string
	// Groups are those of the identity provider's token that the login rests on.
	Groups Groups
	// credential is the fingerprint of the credential that the client proved to know, or zero.
	credential [sha256.Size]byte
	// chains are those of the client's certificate, of which store must keep trusting one. Both are nil for other credentials.
	chains *certificates.Chains
	store  *certificates.Store
}

// LoginError is why a login was refused. Its text may be sent to the client: it doesn't say whether the user exists.
type LoginError struct{ reason string }

func (e *LoginError) Error() string { return e.reason }

// Refuse returns an error for a login that is refused for a reason that the client may know.
func Refuse(reason string) error { return &LoginError{reason} }

// Valid reports whether a session may continue. It is false once the user was deleted, the password changed, the token
// expired, or the certificate's last CA was removed.
func (a *Authority) Valid(s Session) bool {
	if s.chains != nil {
		return s.store.Trusts(*s.chains)
	}
	if !s.Expires.IsZero() && !a.o.Clock.Now().Before(s.Expires) {
		return false
	}
	if s.TokenID != "" {
		token, exists := a.o.Image().Security().Token(s.TokenID) // it may expire sooner than at the login
		if !exists || !a.o.Clock.Now().Before(token.Expires) {
			return false
		}
	}
	return s.credential == ([sha256.Size]byte{}) || slices.Contains(a.credentials(s.Principal.Name), s.credential)
}

// WatchCAs has each reload of a store reported as a change (OnChange), since it can end sessions.
func (a *Authority) WatchCAs(store *certificates.Store) { store.OnReload(a.reportChange) }

// Removed reports whether a client has authenticated with the password of a user that no longer exists. Its connection is about to be
// closed.
func (a *Authority) Removed(c *Client) bool {
	byPassword := c.Mechanism == Plain || strings.HasPrefix(c.Mechanism, "SCRAM-")
	return a != nil && byPassword && c.TokenID == "" && len(a.credentials(c.Principal.Name)) == 0
}

// credentials returns the fingerprints of all credentials with which a user can log in with a password.
func (a *Authority) credentials(user string) [][sha256.Size]byte {
	all := a.logins.static.fingerprints(user)
	for m := range scramNames {
		if c, ok := a.o.Image().Security().Credential(user, m); ok {
			all = append(all, fingerprint(c))
		}
	}
	return all
}
