package auth

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"

	"github.com/troupe/troupe/actors/msg"
)

// logins is what an Authority needs to verify logins.
type logins struct {
	static   staticUsers
	mapping  mappingRules
	tokens   *tokens
	hashing  hasher
	throttle throttle
	// verified has right passwords (passwordDigest). Clients that send theirs with each request, as by HTTP, then cost little.
	verified recent[[sha256.Size]byte]
	// listenerTokens replaces tokens for the Kafka listeners with OAuth configs of their own. Names are in lower case.
	listenerTokens map[string]*tokens
	// secret is a random key of this process.
	secret []byte
}

func newLogins(o Options) (*logins, error) {
	static, err := readStaticUsers(o.Static)
	if err != nil {
		return nil, err
	}
	mapping, err := parseMappingRules(ListenerConfig(o.Static, "", "", "ssl.principal.mapping.rules"))
	if err != nil {
		return nil, fmt.Errorf("config ssl.principal.mapping.rules: %w", err)
	}
	tokens, err := newTokens(o, "", newCPUSlots())
	if err != nil {
		return nil, err
	}
	listenerTokens, err := newListenerTokens(o, tokens.parsing)
	if err != nil {
		return nil, err
	}
	secret := []byte(rand.Text())
	return &logins{
		static: static, mapping: mapping, tokens: tokens, hashing: newHasher(), secret: secret,
		throttle: throttle{clock: o.Clock}, listenerTokens: listenerTokens,
	}, nil
}

// decoy returns a credential for a user that does not exist, so that logins can't tell. For a name, it is the same on all
// nodes, and it looks like those that troupe makes.
func (a *Authority) decoy(user string, m msg.ScramMechanism) msg.ScramCredential {
	secret := a.o.Image().Derive("salt of " + scramNames[m] + " for " + user)
	if secret == nil {
		h := hmac.New(sha512.New, a.logins.secret)
		h.Write([]byte(scramNames[m] + user))
		secret = h.Sum(nil)
	}
	return msg.ScramCredential{User: user, Mechanism: m, Iterations: minIterations, Salt: secret[:saltBytes],
		StoredKey: digest(m, secret[saltBytes:]), ServerKey: digest(m, secret[saltBytes:])}
}
