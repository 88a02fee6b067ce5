package secured

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"os"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// Issuer stands for an identity provider whose keys are in a file.
type Issuer struct {
	t      testing.TB
	keys   string
	signer jose.Signer
}

// NewIssuer makes a key, and writes its public part to the file keys.
func NewIssuer(t testing.TB, keys string) *Issuer {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	set, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: key.Public(), KeyID: "1", Algorithm: "ES256"}}})
	if err == nil {
		err = os.WriteFile(keys, set, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: jose.JSONWebKey{Key: key, KeyID: "1"}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return &Issuer{t, keys, signer}
}

// Args returns the arguments with which a node accepts the issuer's tokens.
func (i *Issuer) Args() []string {
	return []string{"--set", "sasl.oauthbearer.jwks.endpoint.url=file://" + i.keys,
		"--set", "sasl.oauthbearer.expected.issuer=idp", "--set", "sasl.oauthbearer.expected.audience=troupe"}
}

// Token returns a JSON Web Token of a user, which expires after a time. It may be called from any goroutine.
func (i *Issuer) Token(user string, life time.Duration) string {
	now := time.Now()
	token, err := jwt.Signed(i.signer).Claims(map[string]any{
		"sub": user, "iss": "idp", "aud": "troupe", "iat": now.Unix(), "exp": now.Add(life).Unix(),
	}).Serialize()
	if err != nil {
		i.t.Errorf("signing a token of %s: %v", user, err)
	}
	return token
}
