package session

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"

	"github.com/troupe/troupe/gateway/auth"
)

// validScope is from RFC 6749, section 3.3.
var validScope = regexp.MustCompile(`^[\x21\x23-\x5B\x5D-\x7E]+$`)

const scopesRemedy = "set --openid-scopes to the scopes that the provider has assigned to this client"

// scopes returns those that an attempt requests. The provider must have been discovered.
func (s *Sessions) scopes(a attempt) []string {
	wanted := s.provider.Scopes
	if len(wanted) == 0 {
		wanted = s.guessScopes()
	}
	scopes := []string{oidc.ScopeOpenID}
	for _, scope := range wanted {
		if scope != a.Without && !slices.Contains(scopes, scope) {
			scopes = append(scopes, scope)
		}
	}
	return scopes
}

// guessScopes returns the provider's scopes that may have the configured claims.
func (s *Sessions) guessScopes() (scopes []string) {
	if s.o.Authority.NameClaim() != "sub" {
		scopes = append(scopes, "profile", "email")
	}
	if s.o.Authority.NameClaim() == "phone_number" {
		scopes = append(scopes, "phone")
	}
	if claim := s.o.Authority.GroupsClaim(); claim != "" { // providers send groups for one of these scopes, or for any
		scopes = append(scopes, "profile", "groups", claim)
	}
	return slices.DeleteFunc(scopes, func(scope string) bool { return !slices.Contains(s.provider.about.Scopes, scope) })
}

func (s *Sessions) namesGroups(scope string) bool {
	return scope == "groups" || scope == s.o.Authority.GroupsClaim()
}

// scopesOfGroups returns the requested scopes on which the claim for groups may depend.
func (s *Sessions) scopesOfGroups(a attempt) []string {
	requested := s.scopes(a)[1:] // without openid
	switch {
	case s.o.Authority.GroupsClaim() == "":
		return nil
	case len(s.provider.Scopes) > 0:
		return requested
	case slices.ContainsFunc(requested, s.namesGroups):
		return slices.DeleteFunc(requested, func(scope string) bool { return !s.namesGroups(scope) })
	}
	return slices.DeleteFunc(requested, func(scope string) bool { return scope != "profile" })
}

// retryWithFewerScopes handles the error invalid_scope, with the results of returned. Keycloak lists all scopes of a realm as
// supported, and rejects those that are not assigned to the client. A user can forge that error, so the node remembers nothing of it.
func (s *Sessions) retryWithFewerScopes(w http.ResponseWriter, a attempt) (to string, err error) {
	if _, err := s.provider.discover(s.o.Clock.Now); err != nil { // the attempt may have begun on another node
		return a.To, &problem{problemProvider, err}
	}
	requested := s.scopes(a)
	guess := slices.IndexFunc(requested, s.namesGroups)
	if guess < 0 || a.Without != "" || len(s.provider.Scopes) > 0 {
		return a.To, &problem{problemScopes, fmt.Errorf("the provider rejects the scopes %q: %s", requested, scopesRemedy)}
	}
	a.Without = requested[guess]
	to, err = s.beginAttempt(w, a.isSecure(), a)
	if err != nil {
		return a.To, &problem{problemProvider, err}
	}
	return to, nil
}

// checkGroupsKnown decides what a missing claim for groups means. Providers omit it for users without groups, so it is only logged,
// unless a scope is missing too: the user may have dropped that to escape a group's DENY.
func (s *Sessions) checkGroupsKnown(a attempt, who *identity, user auth.Principal) error {
	if len(who.granted) == 0 && len(s.scopesOfGroups(a)) > 0 {
		s.o.Authority.RecordUnstatedScopes()
	}
	if !s.o.Authority.LacksGroups(who.claims, who.access) {
		return nil
	}
	claim := s.o.Authority.GroupsClaim()
	if scope := s.droppedScope(a, who.granted); scope != "" {
		return fmt.Errorf("without the scope %s, the provider sends no claim %s, so the groups of %s are unknown: %s",
			scope, claim, user, scopesRemedy)
	}
	s.refused.Warn("the ID token, UserInfo and the access token lack the claim for groups, so no group's ACLs apply: "+
		"if the user has groups, check "+auth.GroupsClaimConfig+" and --openid-scopes", user.String(), "").
		Stringer("principal", user).Str("claim", claim).AnErr("access_token_error", who.accessErr).Send()
	return nil
}

// droppedScope returns a scope that a retried sign-in has omitted or the provider has not granted, or "". Many providers silently drop
// scopes, so without --openid-scopes, the default scopes are required only if some group has a DENY that a user could escape.
func (s *Sessions) droppedScope(a attempt, granted []string) string {
	if len(granted) == 0 || len(s.provider.Scopes) == 0 && !s.o.Authority.DeniesGroups() {
		return a.Without
	}
	for _, scope := range s.scopesOfGroups(a) {
		if !slices.Contains(granted, scope) && (len(s.provider.Scopes) > 0 || !mayHaveGranted(granted, scope)) {
			return scope
		}
	}
	return a.Without
}

// mayHaveGranted allows for the ways in which providers state a guessed scope: between commas, at the end of a URL, or, for the profile,
// not at all, since they list none of OpenID's own scopes.
func mayHaveGranted(granted []string, scope string) bool {
	words := strings.FieldsFunc(strings.Join(granted, " "), func(r rune) bool { return strings.ContainsRune(" ,./", r) })
	return slices.Contains(words, scope) || scope == "profile" && !slices.Contains(words, oidc.ScopeOpenID)
}
