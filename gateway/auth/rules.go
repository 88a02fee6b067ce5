package auth

import (
	"github.com/troupe/troupe/actors/msg"
)

// Rules are the cluster's ACLs, evaluated as Kafka's StandardAuthorizer does. They never change.
//
// They are indexed by principal and type of resource, then by name (patterns). So an evaluation looks at a handful of
// entries, however many rules there are, and allocates nothing.
type Rules struct {
	acls []msg.ACL
	// everyone allows everything to a resource that no ACL covers.
	everyone bool
	subjects map[subject]*patterns
	// covered has the patterns of all principals, by type of resource. It is nil unless everyone is set.
	covered map[msg.ACLResource]*patterns
	// anonymous has all ACLs that name Anonymous, whatever their resource.
	anonymous grants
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
	r := &Rules{acls: acls, everyone: everyone, subjects: map[subject]*patterns{}}
	if everyone {
		r.covered = map[msg.ACLResource]*patterns{}
	}
	for i := range acls {
		acl := &acls[i]
		if everyone {
			patternsOf(r.covered, acl.Resource).at(acl.Pattern, acl.Name)
		}
		if p, err := ParsePrincipal(acl.Principal); err == nil {
			patternsOf(r.subjects, subject{p, acl.Resource}).at(acl.Pattern, acl.Name).add(acl)
			if p == Anonymous {
				r.anonymous.add(acl)
			}
		}
	}
	for _, p := range r.subjects {
		p.link()
	}
	for _, p := range r.covered {
		p.link()
	}
	return r
}

func patternsOf[K comparable](index map[K]*patterns, key K) *patterns {
	p := index[key]
	if p == nil {
		p = &patterns{literal: map[string]*grants{}}
		index[key] = p
	}
	return p
}

// operations returns what a client may do to a resource.
func (r *Rules) operations(c *Client, t msg.ACLResource, name string) operations {
	allowed := r.decide(c, t, name, r.subjects[subject{c.Principal, t}], r.subjects[subject{everybody, t}])
	if original, isFork := originalOfFork(t, name); isFork {
		allowed &= r.limitOfCopy(c, name, original)
	}
	return allowed
}

func (r *Rules) decide(c *Client, t msg.ACLResource, name string, own, all *patterns) operations {
	g := grantOf(c, name, own, all)
	if r.everyone && !c.isGuest() && g == (grant{}) && !r.covered[t].cover(name) {
		return everyOperation
	}
	return g.allowed &^ g.denied
}

// grantOf returns what the rules for a client's principal and those for everybody say about a name.
func grantOf(c *Client, name string, own, all *patterns) grant {
	return own.named(c, name).with(own.shared(c, name)).with(asEverybody(c, all.named(c, name).with(all.shared(c, name))))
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
	own, all := r.subjects[subject{c.Principal, t}], r.subjects[subject{everybody, t}]
	if r.decide(c, t, "", own, all).has(op) { // by rules for all names, or without any
		return true
	}
	for _, p := range []*patterns{own, all} {
		if p == nil || p == all && c.isGuest() {
			continue
		}
		for name, g := range p.literal {
			if g.of(c).allowed.has(op) && r.decide(c, t, name, own, all).has(op) {
				return true
			}
		}
		for i := range p.prefixes {
			// A rule for the name itself leaves the longer ones.
			at := &p.prefixes[i]
			if at.of(c).allowed.has(op) && !own.shared(c, at.name).with(all.shared(c, at.name)).denied.has(op) {
				return true
			}
		}
	}
	return false
}
