package auth

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata/immutable"
)

// Rules are the cluster's ACLs, evaluated as Kafka's StandardAuthorizer does. They never change.
//
// They are indexed by principal and type of resource, then by name (patterns). So an evaluation looks at a handful of
// entries, however many rules there are, and allocates nothing.
type Rules struct {
	// acls lists them for explanations, and count is their number.
	acls  func() []msg.ACL
	count int
	// denials is how many of them are DENYs.
	denials int
	// everyone allows everything to a resource that no ACL covers.
	everyone bool
	subjects immutable.Map[subject, *patterns]
	// covered has the patterns of all principals, by type of resource. It is empty unless everyone is set.
	covered immutable.Map[msg.ACLResource, *patterns]
	// anonymous has all ACLs that name Anonymous, whatever their resource.
	anonymous *grants
}

// subject is whom rules are about, and the type of resource.
type subject struct {
	principal Principal
	resource  msg.ACLResource
}

// everybody is the principal in rules for all principals.
var everybody = User("*")

// NewRules prepares ACLs for evaluation. everyone allows everything to resources that no ACL covers
// (allow.everyone.if.no.acl.found).
func NewRules(acls []msg.ACL, everyone bool) *Rules {
	return (&Rules{everyone: everyone}).changed(acls, nil, func() []msg.ACL { return acls })
}

// changed returns the rules after a change, and shares the patterns that it doesn't touch. list returns all ACLs after the change.
func (r *Rules) changed(added, removed []msg.ACL, list func() []msg.ACL) *Rules {
	type place struct {
		principal string
		resource  msg.ACLResource
		pattern   pattern
	}
	places, ofGroups, anonymous := map[place]aclChanges{}, map[place]aclChanges{}, aclChanges{}
	denials := r.denials
	for i, acl := range slices.Concat(added, removed) {
		at := place{acl.Principal, acl.Resource, pattern{acl.Name, acl.Pattern == msg.PrefixedACLPattern}}
		note := func(in map[place]aclChanges) {
			if in[at] == nil {
				in[at] = aclChanges{}
			}
			in[at][acl] = i < len(added)
		}
		note(places)
		if acl.Permission == msg.DenyPermission && i < len(added) {
			denials++
		} else if acl.Permission == msg.DenyPermission {
			denials--
		}
		if strings.HasPrefix(acl.Principal, GroupType+":") {
			at.principal = ""
			note(ofGroups)
		}
	}
	next := *r
	next.acls, next.count, next.denials = sync.OnceValue(list), r.count+len(added)-len(removed), denials
	for at, changes := range places {
		if r.everyone {
			change := func(g *grants) *grants { return g.changed(changes) }
			setOrDelete(&next.covered, at.resource, next.covered.At(at.resource).changed(at.pattern, change))
		}
		if p, err := ParsePrincipal(at.principal); err == nil {
			of, change := subject{p, at.resource}, func(g *grants) *grants { return g.changed(changes).compile() }
			setOrDelete(&next.subjects, of, next.subjects.At(of).changed(at.pattern, change))
			if p == Anonymous {
				maps.Copy(anonymous, changes)
			}
		}
	}
	for at, changes := range ofGroups {
		of, change := subject{allGroups, at.resource}, func(g *grants) *grants { return g.changed(changes).compileByGroup() }
		setOrDelete(&next.subjects, of, next.subjects.At(of).changed(at.pattern, change))
	}
	if len(anonymous) > 0 {
		next.anonymous = r.anonymous.changed(anonymous).compile()
	}
	return &next
}

// applicable has the rules that may apply to a client, for one type of resource: those for its principal, for everybody, and for groups.
type applicable struct{ own, all, groups *patterns }

func (r *Rules) applicableTo(c *Client, t msg.ACLResource) applicable {
	found := applicable{own: r.subjects.At(subject{c.Principal, t}), all: r.subjects.At(subject{everybody, t})}
	if c.Groups.list != "" {
		found.groups = r.subjects.At(subject{allGroups, t})
	}
	return found
}

// operations returns what a client may do to a resource.
func (r *Rules) operations(c *Client, t msg.ACLResource, name string) operations {
	allowed := r.decide(c, t, name, r.applicableTo(c, t))
	if original, isFork := originalOfFork(t, name); isFork {
		allowed &= r.limitOfCopy(c, name, original)
	}
	return allowed
}

func (r *Rules) decide(c *Client, t msg.ACLResource, name string, rules applicable) operations {
	g := rules.grant(c, name)
	if r.everyone && !c.isGuest() && g == (grant{}) && !r.covered.At(t).cover(name) {
		return everyOperation
	}
	return g.allowed &^ g.denied
}

// grant returns what the rules say about a name.
func (a applicable) grant(c *Client, name string) grant {
	g := a.own.named(c, name).with(a.own.shared(c, name)).with(asEverybody(c, a.all.named(c, name).with(a.all.shared(c, name))))
	if a.groups != nil {
		g = g.with(a.groups.named(c, name)).with(a.groups.shared(c, name))
	}
	return g
}

// allowedByName returns what the rules with a whole name allow, without wildcards and prefixes.
func (a applicable) allowedByName(c *Client, name string) operations {
	return a.own.named(c, name).with(asEverybody(c, a.all.named(c, name))).with(a.groups.named(c, name)).allowed
}

// asEverybody returns what applies to a client of a grant to everybody.
func asEverybody(c *Client, g grant) grant {
	if c.isGuest() {
		g.allowed = 0
	}
	return g
}

// allowsAny reports whether a client may do op to at least one resource of a type, existing or not.
func (r *Rules) allowsAny(c *Client, op msg.ACLOperation, t msg.ACLResource) bool {
	rules := r.applicableTo(c, t)
	own, all, groups := rules.own, rules.all, rules.groups
	if r.decide(c, t, "", rules).has(op) { // by rules for all names, or without any
		return true
	}
	for _, p := range []*patterns{own, all, groups} {
		if p == nil || p == all && c.isGuest() {
			continue
		}
		for name := range p.literal.Keys() {
			if p.named(c, name).allowed.has(op) && r.decide(c, t, name, rules).has(op) {
				return true
			}
		}
		for name := range p.prefixes.Keys() {
			// A rule for the name itself leaves the longer ones.
			if p.prefixes.At(name).of(c).allowed.has(op) &&
				!own.shared(c, name).with(all.shared(c, name)).with(groups.shared(c, name)).denied.has(op) {
				return true
			}
		}
	}
	return false
}
