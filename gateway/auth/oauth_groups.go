package auth

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/coordinator/metadata"
)

// GroupsClaimConfig is the broker config that names the claim with a user's groups.
const GroupsClaimConfig = "sasl.oauthbearer.groups.claim.name"

// The limits of a token's groups. maxGroupBytes applies to Groups.List, which is stored and sent with the client's principal.
const (
	maxGroups     = 1000
	maxGroupBytes = 16 << 10
)

// ReadsGroups reports whether broker configs give clients groups, on any listener.
func ReadsGroups(configs map[string]string) bool {
	for key, value := range configs {
		if strings.HasSuffix(key, GroupsClaimConfig) && strings.TrimSpace(value) != "" {
			return true
		}
	}
	return false
}

// GroupsClaim is the claim that has a user's groups, "" if groups are not used.
func (a *Authority) GroupsClaim() string { return a.logins.tokens.groupsClaim }

// LacksGroups reports whether groups are used, and these claims don't have them.
func (a *Authority) LacksGroups(claims map[string]any) bool {
	return a.logins.tokens.lacksGroups(claims)
}

func (t *tokens) lacksGroups(sets ...map[string]any) bool {
	return t.groupsClaim != "" && !slices.ContainsFunc(sets, func(c map[string]any) bool { return findClaim(c, t.groupsClaim) != nil })
}

// CopyGroups completes claims that lack the groups from other claims about the same user, also with the signs of truncation.
func (a *Authority) CopyGroups(to, from map[string]any) {
	name := a.GroupsClaim()
	if !a.LacksGroups(to) || isTruncated(to, name) {
		return
	}
	to[name], to[claimNames], to[hasGroups] = findClaim(from, name), from[claimNames], from[hasGroups]
}

// findClaim returns the claim with a name, or else the one that the name's dots lead to, as in realm_access.roles. Where they lead
// through something else than an object, the result is false, which is no valid list of groups. The names of the objects may have dots
// themselves, as URLs and client ids do.
func findClaim(claims map[string]any, name string) any {
	if value := claims[name]; value != nil {
		return value
	}
	for i, r := range name {
		if r != '.' || claims[name[:i]] == nil {
			continue
		}
		inner, isObject := claims[name[:i]].(map[string]any)
		if !isObject {
			return false
		}
		if value := findClaim(inner, name[i+1:]); value != nil {
			return value
		}
	}
	return nil
}

// A provider that leaves out the groups for their number says so with a distributed claim (OpenID Connect Core, section 5.6.2), or in the
// case of Microsoft Entra ID also with hasgroups.
const claimNames, hasGroups = "_claim_names", "hasgroups"

func isTruncated(claims map[string]any, name string) bool {
	elsewhere, _ := claims[claimNames].(map[string]any)
	for outer, source := range elsewhere {
		if source != nil && strings.HasPrefix(name+".", outer+".") {
			return true
		}
	}
	return name == "groups" && claims[hasGroups] != nil && trueOrAbsent(claims[hasGroups])
}

// groupNames returns the groups in one set of claims. It never returns only a part, as a DENY may be for any of them.
func (t *tokens) groupNames(claims map[string]any) ([]string, error) {
	if isTruncated(claims, t.groupsClaim) {
		return nil, &LoginError{fmt.Sprintf("the provider has truncated the claim %s (groups overage), so DENYs can't be applied: "+
			"have it send only the groups that are assigned to this application", t.groupsClaim)}
	}
	names, valid := stringsOf(findClaim(claims, t.groupsClaim))
	if !valid {
		return nil, &LoginError{fmt.Sprintf("invalid claim %s: want a string or an array of strings", t.groupsClaim)}
	}
	if len(names) > maxGroups {
		return nil, t.tooManyGroups(len(names), maxGroups, "groups")
	}
	return names, nil
}

// groups returns the groups that any of the sets of claims names, with ALLOWs until expires. If none has the claim, they are unknown.
func (t *tokens) groups(expires time.Time, sets ...map[string]any) (Groups, error) {
	if t.groupsClaim == "" {
		return Groups{}, nil
	}
	var names []string
	for _, claims := range sets {
		more, err := t.groupNames(claims)
		if err != nil {
			return Groups{}, err
		}
		names = append(names, more...)
	}
	if t.lacksGroups(sets...) && t.hasLevel(metadata.UnknownGroupsLevel) {
		return unknownGroups(t.groupsClaim), nil
	}
	g := NewGroups(names...)
	if len(g.list) > maxGroupBytes {
		return Groups{}, t.tooManyGroups(len(g.list), maxGroupBytes, "bytes")
	}
	return g.endingAt(max(expires.UnixMilli(), 1)), nil
}

// hasLevel reports whether the cluster has a feature level, or may have it, since its metadata is not known yet.
func (t *tokens) hasLevel(level int) bool {
	image := t.image()
	return !isKnown(image) || image.Level() >= level
}

func (t *tokens) tooManyGroups(got, limit int, unit string) error {
	return &LoginError{fmt.Sprintf("the claim %s has %d %s, want at most %d: have the provider send only the groups that ACLs name",
		t.groupsClaim, got, unit, limit)}
}

// stringsOf reads a claim that is absent, a string, or an array of strings.
func stringsOf(claim any) (all []string, valid bool) {
	items, isArray := claim.([]any)
	if !isArray && claim != nil {
		items = []any{claim}
	}
	all = make([]string, len(items))
	for i, item := range items {
		if all[i], valid = item.(string); !valid {
			return nil, false
		}
	}
	return all, true
}
