package serve

import (
	"strings"

	"github.com/spf13/pflag"

	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/http/session"
)

func (s *settings) declareOpenID(f *pflag.FlagSet) {
	f.StringVar(&s.openIDIssuer, "openid-issuer", "",
		"`URL` of an OpenID Connect (OIDC) provider, at which people can log in with their browser")
	f.StringVar(&s.openIDClient, "openid-client", "", "client `ID` that this provider has given to the cluster")
	f.StringVar(&s.openIDSecret, "openid-secret", "", "`FILE` with the secret of this client, if it has one")
	f.StringSliceVar(&s.openIDScopes, "openid-scopes", nil,
		"`SCOPES` to request from this provider beside openid, with commas (default: those of its scopes that may have the user's "+
			"name and groups)")
}

// openID returns the provider of identities at which people log in, nil if there is none.
func (s *settings) openID() *session.OpenID {
	if s.openIDIssuer == "" && s.openIDClient == "" && s.openIDSecret == "" && len(s.openIDScopes) == 0 {
		return nil
	}
	return &session.OpenID{Issuer: s.openIDIssuer, ClientID: s.openIDClient, Scopes: s.openIDScopes, Secret: func() (string, error) {
		if s.openIDSecret == "" {
			return "", nil
		}
		text, err := input.ReadTextFile(s.openIDSecret)
		return strings.TrimSpace(text), input.HideSecretName(err, s.openIDSecret, "with the OpenID client's secret")
	}}
}
