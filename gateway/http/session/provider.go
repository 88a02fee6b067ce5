package session

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"

	"github.com/troupe/troupe/actors/redact"
	"github.com/troupe/troupe/gateway/auth"
)

// OpenID is a provider of identities at which people log in (OpenID Connect, with an authorization code and PKCE).
type OpenID struct {
	// Issuer is the provider's URL, ClientID what it calls this cluster.
	Issuer, ClientID string
	// Secret returns the client's secret, "" if it has none. It is called for each login, so that the secret can be replaced.
	Secret func() (string, error)
	// Scopes are requested beside openid. If there are none, they are chosen from those that the provider supports.
	Scopes []string
}

// Check reports what is wrong with the settings.
func (o *OpenID) Check() error {
	u, err := url.Parse(o.Issuer)
	switch {
	case err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "":
		return fmt.Errorf("provider of identities %q: want its issuer URL, such as https://accounts.example.com", redact.URLs(o.Issuer))
	case o.ClientID == "":
		return errors.New("the provider of identities needs a client id, which it gives to each application")
	}
	for _, scope := range o.Scopes {
		if !validScope.MatchString(scope) {
			return fmt.Errorf("invalid --openid-scopes: got %q, want names separated by commas, such as profile,groups", scope)
		}
	}
	if o.Secret != nil {
		_, err = o.Secret()
	}
	return err
}

// Probe fetches the provider's endpoints and keys, as a login would. It keeps nothing, so that its failure can't fail a later login.
func (o *OpenID) Probe(ctx context.Context) error {
	var about struct {
		Keys string `json:"jwks_uri"`
	}
	found, err := oidc.NewProvider(oidc.ClientContext(ctx, auth.NewProviderClient()), o.Issuer)
	if err == nil {
		err = found.Claims(&about)
	}
	if err != nil {
		return fmt.Errorf("OIDC discovery at %s fails: %w", o.Issuer, err)
	}
	if _, err := auth.DownloadKeys(ctx, about.Keys); err != nil {
		return fmt.Errorf("the JWKS at %s is unusable: %w", about.Keys, err)
	}
	return nil
}

// discoveryInterval is the minimum time between two attempts to reach the provider. Visitors can't cause more.
const discoveryInterval = 2 * time.Second

// provider is what a provider says about itself. It is asked when somebody logs in, until it has answered once.
type provider struct {
	OpenID
	client *http.Client

	mu      sync.Mutex
	found   *oidc.Provider
	failure error // of the last attempt, at failed
	failed  time.Time
	about   struct {
		Scopes []string `json:"scopes_supported"`
		Claims []string `json:"claims_supported"`
		Logout string   `json:"end_session_endpoint"`
	}
}

func newProvider(o *OpenID) *provider {
	if o == nil {
		return nil
	}
	return &provider{OpenID: *o, client: auth.NewProviderClient()}
}

// discover returns the provider's endpoints and keys.
func (p *provider) discover(now func() time.Time) (*oidc.Provider, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.found != nil || p.failure != nil && now().Sub(p.failed) < discoveryInterval {
		return p.found, p.failure
	}
	// The client's timeout limits it. It goes on when the visitor who caused it has gone, as others may wait for it.
	found, err := oidc.NewProvider(oidc.ClientContext(context.Background(), p.client), p.Issuer)
	if err == nil {
		err = found.Claims(&p.about)
	}
	if p.failure, p.failed = err, now(); err == nil {
		p.found = found
	}
	return p.found, err
}
