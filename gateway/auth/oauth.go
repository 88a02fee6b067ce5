package auth

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/coordinator/metadata"
)

// OAuthBearer is the mechanism in which a client sends a JSON Web Token (RFC 7628).
const OAuthBearer = "OAUTHBEARER"

// unsecuredTokens is the config that accepts tokens without a signature.
const unsecuredTokens = "sasl.oauthbearer.unsecured.tokens"

// maxTokenHeaderBytes limits the header of a JWT, in base64, which is parsed before its signature is verified. It has room for a chain
// of certificates.
const maxTokenHeaderBytes = 32 << 10

// lateSession is how long the session of an expired token lasts that is accepted thanks to the clock skew. Others end with their token.
const lateSession = time.Second

// algorithms are the accepted signatures. None of them uses a shared secret.
var algorithms = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512,
}

// tokens verifies JSON Web Tokens as the configs sasl.oauthbearer.* say.
type tokens struct {
	// keys are those of the token provider, nil if there is none. unsecured is set if tokens need no signature.
	keys      *keySource
	unsecured bool
	// parsing limits the tokens that are parsed and verified at a time.
	parsing slots

	expected   jwt.Expected
	scope      []string // all must be in a token
	skew       time.Duration
	nameClaim  string
	scopeClaim string
	// groupsClaim is "" if groups are not used.
	groupsClaim string
	image       func() *metadata.Image
	// anyAudience is set if tokens may have an audience although none is expected.
	anyAudience bool
}

// newTokens returns the verifier for a Kafka listener, or with "" the one for all others and for the other protocols.
func newTokens(o Options, listener string, parsing slots) (*tokens, error) {
	config := func(key string) string {
		return ListenerConfig(o.Static, listener, OAuthBearer, "sasl.oauthbearer."+key)
	}
	seconds, err := strconv.Atoi(config("clock.skew.seconds"))
	if err != nil {
		return nil, fmt.Errorf("config sasl.oauthbearer.clock.skew.seconds: %w", err)
	}
	t := &tokens{
		unsecured: strings.EqualFold(config("unsecured.tokens"), "true"),
		expected:  jwt.Expected{Issuer: config("expected.issuer")},
		scope:     strings.Fields(strings.ReplaceAll(config("expected.scope"), ",", " ")),
		parsing:   parsing,
		skew:      time.Duration(seconds) * time.Second,
		nameClaim: config("sub.claim.name"), scopeClaim: config("scope.claim.name"),
		groupsClaim: config("groups.claim.name"), image: o.Image,
		anyAudience: strings.EqualFold(config("allow.unverified.audience"), "true"),
	}
	for audience := range strings.SplitSeq(config("expected.audience"), ",") {
		if audience = strings.TrimSpace(audience); audience != "" {
			t.expected.AnyAudience = append(t.expected.AnyAudience, audience)
		}
	}
	if url := config("jwks.endpoint.url"); url != "" {
		t.keys, err = newKeySource(url, listener, o)
	}
	if t.unsecured {
		o.Log.Warn().Msg("anybody can authenticate as any user: unsigned tokens are accepted (" + unsecuredTokens +
			"), which is for tests only")
	}
	return t, err
}

// enabled reports whether clients can log in with tokens.
func (t *tokens) enabled() bool { return t.keys != nil || t.unsecured }

// UnsecuredTokens reports whether tokens are accepted without a signature, which is for tests only.
func (a *Authority) UnsecuredTokens() bool {
	return a.logins.anyTokens(func(t *tokens) bool { return t.unsecured })
}

// LoginWithToken logs in the principal of a JSON Web Token. Errors are as for LoginWithPassword.
func (a *Authority) LoginWithToken(ctx context.Context, token string) (Session, error) {
	return a.loginWithToken(ctx, a.logins.tokens, token)
}

func (a *Authority) loginWithToken(ctx context.Context, t *tokens, token string) (Session, error) {
	if !t.enabled() {
		return Session{}, &LoginError{"tokens are not accepted here"}
	}
	if len(token) > maxCredentialBytes {
		return Session{}, errTooLarge(len(token))
	}
	session, err := a.checkToken(ctx, t, token)
	if errors.Is(err, errWrongSignature) && t.keys.fetchAgain(ctx) { // a new key may have the id of the old one, or none
		return a.checkToken(ctx, t, token)
	}
	return session, err
}

func (a *Authority) checkToken(ctx context.Context, t *tokens, token string) (Session, error) {
	keys, err := t.findKeys(ctx, token)
	if err != nil {
		return Session{}, err
	}
	if err := t.parsing.acquire(ctx); err != nil {
		return Session{}, fmt.Errorf("waiting to verify a token: %w", err)
	}
	defer t.parsing.release()
	payload, err := t.verify(token, keys)
	if err != nil {
		return Session{}, err
	}
	return t.session(payload, a.o.Clock.Now())
}

var (
	errMalformedToken = &LoginError{"the token is not a JSON Web Token with a signature of RSA or ECDSA"}
	errWrongSignature = &LoginError{"the token's signature is not one of the token provider"}
)

// findKeys returns the keys that may have signed a token, none if it has no signature. It may wait for the provider, so it keeps
// nothing of the token but the id of its key.
func (t *tokens) findKeys(ctx context.Context, token string) ([]jose.JSONWebKey, error) {
	if t.keys == nil || strings.HasSuffix(token, ".") {
		return nil, nil
	}
	encoded, _, _ := strings.Cut(token, ".")
	if len(encoded) > maxTokenHeaderBytes {
		return nil, &LoginError{fmt.Sprintf("the token's header has %d bytes: want at most %d", len(encoded), maxTokenHeaderBytes)}
	}
	var header struct{ Kid string }
	text, err := base64.RawURLEncoding.DecodeString(encoded)
	if err != nil || json.Unmarshal(text, &header) != nil {
		return nil, errMalformedToken
	}
	return t.keys.find(ctx, header.Kid)
}

// verify returns the claims of a token whose signature is right.
func (t *tokens) verify(token string, keys []jose.JSONWebKey) (payload []byte, err error) {
	if claims, ok := unsecuredClaims(token); ok {
		if !t.unsecured {
			return nil, &LoginError{"the token has no signature"}
		}
		return claims, nil
	}
	if t.keys == nil {
		return nil, &LoginError{"signed tokens are not accepted here"}
	}
	if len(keys) == 0 {
		return nil, errMalformedToken
	}
	signed, err := jose.ParseSignedCompact(token, algorithms)
	if err != nil {
		return nil, errMalformedToken
	}
	for _, key := range keys {
		if payload, err = signed.Verify(key); err == nil {
			return payload, nil
		}
	}
	return nil, errWrongSignature
}

// unsecuredClaims returns the claims of a token that says itself that it has no signature.
func unsecuredClaims(token string) (claims []byte, ok bool) {
	parts := strings.SplitN(token, ".", 4)
	if len(parts) != 3 || parts[2] != "" {
		return nil, false
	}
	claims, err := base64.RawURLEncoding.DecodeString(parts[1])
	return claims, err == nil
}

// session returns the login that a token's claims allow.
func (t *tokens) session(payload []byte, now time.Time) (Session, error) {
	var claims jwt.Claims
	all := map[string]any{}
	if json.Unmarshal(payload, &claims) != nil || json.Unmarshal(payload, &all) != nil {
		return Session{}, &LoginError{"the token's claims can't be read"}
	}
	if claims.Expiry == nil {
		return Session{}, &LoginError{"the token has no claim exp, so it would never expire"}
	}
	if err := claims.ValidateWithLeeway(t.expected.WithTime(now), t.skew); err != nil {
		return Session{}, &LoginError{explainClaims(err)}
	}
	if len(claims.Audience) > 0 && len(t.expected.AnyAudience) == 0 && !t.unsecured && !t.anyAudience { // RFC 7519, section 4.1.3
		return Session{}, &LoginError{"the token has an audience, and the node expects none: set sasl.oauthbearer.expected.audience"}
	}
	granted := scopes(all[t.scopeClaim])
	for _, scope := range t.scope {
		if !slices.Contains(granted, scope) {
			return Session{}, &LoginError{"the token lacks the scope " + scope}
		}
	}
	expires := claims.Expiry.Time()
	if !expires.After(now) {
		expires = now.Add(lateSession)
	}
	s, err := t.identify(all, nil, expires)
	s.Expires = expires
	return s, err
}

// explainClaims says why claims are refused.
func explainClaims(err error) string {
	for cause, text := range map[error]string{
		jwt.ErrExpired: "the token has expired", jwt.ErrNotValidYet: "the token is not valid yet",
		jwt.ErrIssuedInTheFuture: "the token was issued in the future", jwt.ErrInvalidIssuer: "the token is from another issuer",
		jwt.ErrInvalidAudience: "the token is for another audience",
	} {
		if errors.Is(err, cause) {
			return text
		}
	}
	return "the token is not valid"
}

// scopes returns the scopes of a claim, which is a list or a text with spaces.
func scopes(claim any) []string {
	if text, ok := claim.(string); ok {
		return strings.Fields(text)
	}
	var all []string
	list, _ := claim.([]any)
	for _, item := range list {
		if text, ok := item.(string); ok {
			all = append(all, text)
		}
	}
	return all
}

// oauth is a login with a token. As in Kafka, an invalid token gets an error challenge, and the login fails when the client has
// acknowledged that (RFC 7628, section 3.2.2).
type oauth struct {
	authority *Authority
	tokens    *tokens
	session   Session
	rejected  *LoginError // why the challenge was sent, or nil
}

const errorChallenge = `{"status":"invalid_token"}`

// The client's first message is n,[a=USER],^Aauth=Bearer TOKEN^A, with more extensions, each KEY=VALUE^A, and ^A at the end.
var (
	oauthMessage   = lazyregexp.New(`^n,(?:a=([^,\x01]*))?,\x01((?:[^\x01]+\x01)+)\x01$`)
	oauthExtension = lazyregexp.New(`^([A-Za-z]+)=([\x21-\x7E \t\r\n]+)$`)
)

func (o *oauth) step(ctx context.Context, message []byte) (answer []byte, done bool, err error) {
	if o.rejected != nil {
		return nil, true, &LoginError{o.rejected.reason + " " + errorChallenge}
	}
	form := oauthMessage.FindSubmatch(message)
	if form == nil {
		return nil, true, &LoginError{"the message is not one of SASL/OAUTHBEARER"}
	}
	token := ""
	for extension := range strings.SplitSeq(strings.TrimSuffix(string(form[2]), "\x01"), "\x01") {
		pair := oauthExtension.FindStringSubmatch(extension)
		if pair == nil {
			return nil, true, &LoginError{"an extension in the message is not KEY=VALUE"}
		}
		if scheme, credentials, _ := strings.Cut(pair[2], " "); pair[1] == "auth" && strings.EqualFold(scheme, "bearer") {
			token = strings.TrimSpace(credentials)
		}
	}
	if token == "" {
		return nil, true, &LoginError{"the message has no bearer token"}
	}
	o.session, err = o.authority.loginWithToken(ctx, o.tokens, token)
	if errors.As(err, &o.rejected) {
		return []byte(errorChallenge), false, nil
	}
	if err != nil {
		return nil, true, err
	}
	if other := string(form[1]); other != "" && scramName(other) != o.session.Principal.Name {
		return nil, true, &LoginError{"a client can't authenticate on behalf of another user"}
	}
	return nil, true, nil
}

func (o *oauth) result() Session { return o.session }
