package auth

import (
	"net/netip"

	"github.com/troupe/troupe/actors/msg"
)

// Preview says what clients could do if rules were enforced, and the cluster had others.
type Preview struct {
	authority *Authority
	rules     *Rules
}

// Preview evaluates the given ACLs instead of the cluster's. The result never changes.
func (a *Authority) Preview(acls []msg.ACL) *Preview {
	return &Preview{a, NewRules(acls, a.o.Static["allow.everyone.if.no.acl.found"] == "true")}
}

// NewPreview is Authority.Preview for programs other than a node, given its broker configs. It has no clock, so it
// must not be used for groups that expire.
func NewPreview(acls []msg.ACL, configs map[string]string) *Preview {
	super, _ := parseSuperUsers(configs["super.users"]) // the node has started with it
	return (&Authority{o: Options{Static: configs}, super: super}).Preview(acls)
}

// PreviewEnforced evaluates the cluster's ACLs, whether or not they are enforced now.
func (a *Authority) PreviewEnforced() *Preview { return &Preview{a, a.policy.Load().rules} }

// Operations returns what a client could do to a resource.
func (p *Preview) Operations(c *Client, t msg.ACLResource, name string) []msg.ACLOperation {
	c = p.authority.current(c)
	allowed := p.rules.operations(c, t, name) &^ p.rules.reservedForLinks(c, t, name)
	if p.authority.isSuper(c) {
		allowed = everyOperation
	}
	var all []msg.ACLOperation
	for op := msg.ReadOperation; op <= msg.TwoPhaseCommitOperation; op++ {
		if (allowed & operationsOf[t]).has(op) {
			all = append(all, op)
		}
	}
	return all
}

// Stages reports whether a client could write to the staging topic of a target.
func (p *Preview) Stages(c *Client, staging, target string) bool {
	c = p.authority.current(c)
	allowed := p.rules.operations(c, msg.TopicACLResource, staging)
	allowed &^= p.rules.withheld(c, staging, Originals{topics: []string{target}, staged: true}, allowed)
	return p.authority.isSuper(c) || allowed.has(msg.WriteOperation)
}

// Administers reports whether a client could change users and ACLs.
func (p *Preview) Administers(c *Client) bool {
	return p.authority.isSuper(c) ||
		p.rules.operations(p.authority.current(c), msg.ClusterACLResource, msg.ClusterACLName).has(msg.AlterOperation)
}

// HostAddress returns an address that the host of an ACL covers. It is not valid if the host covers all.
func HostAddress(host string) netip.Addr {
	within, _ := parseHost(host)
	return within.Addr()
}
