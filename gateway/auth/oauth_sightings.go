package auth

import (
	"slices"
	"sync/atomic"
)

// claimSightings records whether authentications have had the claim for groups. Providers omit it for users without groups, so a
// missing claim suggests a wrong setting only while nobody has had it.
type claimSightings struct{ found, missed atomic.Bool }

// record reports whether this is the first authentication without the claim.
func (s *claimSightings) record(missing bool) (first bool) {
	if missing {
		return !s.missed.Swap(true)
	}
	s.found.Store(true)
	return false
}

func (s *claimSightings) alwaysMissed() bool { return s.missed.Load() && !s.found.Load() }

// recordToken logs a missing claim only once, since HTTP clients send their token with each request.
func (t *tokens) recordToken(claims map[string]any, user Principal) {
	if t.inTokens.record(t.lacksGroups(claims)) {
		t.log.Warn().Stringer("principal", user).Str("claim", t.groupsClaim).
			Msg("a token lacks the claim for groups, so no group's ACLs apply: if the user has groups, check " + GroupsClaimConfig)
	}
}

// UnseenGroupsClaims names the claims for groups that all tokens of a listener, or all sign-ins, have lacked since the node started.
func (a *Authority) UnseenGroupsClaims() (unseen []string) {
	for _, t := range a.logins.allTokens() {
		if t.inTokens.alwaysMissed() {
			unseen = append(unseen, t.groupsClaim+" in OAuth tokens")
		}
		if t.inSignIns.alwaysMissed() {
			unseen = append(unseen, t.groupsClaim+" in single sign-on")
		}
	}
	slices.Sort(unseen)
	return slices.Compact(unseen)
}

// RecordUnstatedScopes notes a sign-in whose groups may depend on a scope, and whose provider has not stated the granted scopes.
func (a *Authority) RecordUnstatedScopes() { a.logins.tokens.unstatedScopes.Store(true) }

// MissesDroppedScopes reports whether a user could escape a group's DENY by dropping a scope, as the provider does not state them.
func (a *Authority) MissesDroppedScopes() bool {
	return a.logins.tokens.unstatedScopes.Load() && a.DeniesGroups()
}
