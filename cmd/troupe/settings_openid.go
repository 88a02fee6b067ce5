package main

import (
	"strings"

	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/http/session"
)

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
		return strings.TrimSpace(text), err
	}}
}
