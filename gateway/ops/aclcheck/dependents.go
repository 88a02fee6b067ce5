package aclcheck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/ops/shellword"
)

const (
	// maxWarnings is how many ACLs, how many queues, and how many delays the warnings of one change name.
	maxWarnings = 20
	// maxClients is for how many principals and hosts of one change each delay is checked.
	maxClients = 100
)

// policy decides as the nodes do while ACLs are enforced.
type policy struct{ *auth.Preview }

func (c *Cluster) policyOf(acls []msg.ACL) policy { return policy{auth.NewPreview(acls, c.Configs)} }

func (p policy) allows(who *auth.Client, op msg.ACLOperation, topic string) bool {
	return slices.Contains(p.Operations(who, msg.TopicACLResource, topic), op)
}

// lacked returns the permissions for which a queue's dead letters wait.
func (p policy) lacked(q Queue) (all []string) {
	need := func(op msg.ACLOperation, topic string) {
		if !p.allows(q.Principal, op, topic) {
			all = append(all, auth.PermissionName(op, msg.TopicACLResource, topic))
		}
	}
	for _, topic := range q.Topics {
		need(msg.ReadOperation, topic)
	}
	need(msg.WriteOperation, q.DeadLetterTopic)
	return all
}

// HandOver returns the command that gives a queue's dead letters to another user.
func (q Queue) HandOver() string {
	return shellword.Command("troupe group alter", q.Name, "--set", configs.DeadLetterPrincipal+"=User:NAME")
}

// Stalled is a queue whose dead letters can't be written, so that its failed jobs stay unfinished.
type Stalled struct {
	Queue
	// Lacked names the missing permissions.
	Lacked []string
}

func (s Stalled) String() string {
	return fmt.Sprintf("the dead letters of queue %.255q wait, since %.255q lacks %s", s.Name, s.Principal.Principal,
		strings.Join(s.Lacked, " and "))
}

// StalledQueues returns the queues whose principals lack a permission.
func (c *Cluster) StalledQueues() (all []Stalled) {
	p := c.policyOf(c.ACLs)
	for _, q := range c.Queues {
		if lacked := p.lacked(q); lacked != nil {
			all = append(all, Stalled{q, lacked})
		}
	}
	return all
}

// Changing returns the warnings for a change of ACLs: of added ones without effect, and of queues and delays that lose a permission.
func (c *Cluster) Changing(added, removed []msg.ACL) []string {
	warnings, total := c.Unmatchable(added)
	if more := total - len(warnings); more > 0 {
		warnings = append(warnings, fmt.Sprintf("%d more ACLs have no effect", more))
	}
	if len(c.Queues)+len(c.Delays) > 0 {
		warnings = append(warnings, c.losses(added, removed)...)
	}
	if len(removed) > 0 {
		warnings = append(warnings, c.gaps()...)
	}
	return warnings
}

func (c *Cluster) losses(added, removed []msg.ACL) []string {
	gone := map[msg.ACL]bool{}
	for _, acl := range removed {
		gone[acl] = true
	}
	kept := slices.DeleteFunc(slices.Clone(c.ACLs), func(acl msg.ACL) bool { return gone[acl] })
	before, after := c.policyOf(c.ACLs), c.policyOf(append(kept, added...))
	var queues, delays []string
	for _, q := range c.Queues {
		had, lacked := before.lacked(q), after.lacked(q)
		if slices.ContainsFunc(lacked, func(one string) bool { return !slices.Contains(had, one) }) {
			queues = append(queues, fmt.Sprintf("with this change, %s; grant that, or hand the queue over with %s", Stalled{q, lacked},
				q.HandOver()))
		}
	}
	clients := clientsOf(slices.Concat(removed, added))
	for _, who := range clients[:min(len(clients), maxClients)] {
		for _, d := range c.Delays {
			if warning := d.change(who, before, after); warning != "" {
				delays = append(delays, warning)
			}
		}
	}
	slices.Sort(delays)
	warnings := append(bounded(queues, "queues"), bounded(slices.Compact(delays), "delays")...)
	if len(clients) > maxClients && len(c.Delays) > 0 {
		warnings = append(warnings, fmt.Sprintf("delays were checked only for the first %d principals of this change", maxClients))
	}
	return warnings
}

// clientsOf returns a client for each principal and host of the ACLs for topics.
func clientsOf(acls []msg.ACL) (all []*auth.Client) {
	seen := map[auth.Client]bool{}
	for _, acl := range acls {
		principal, err := auth.ParsePrincipal(acl.Principal)
		who := auth.Client{Principal: principal, Address: auth.HostAddress(acl.Host)}
		if err == nil && acl.Resource == msg.TopicACLResource && !seen[who] {
			seen[who], all = true, append(all, &who)
		}
	}
	return all
}

// change returns a warning if a client loses Write on one of a delay's topics. Records are authorized only when they are staged.
func (d Delay) change(who *auth.Client, before, after policy) string {
	writes := func(p policy, topic string) bool { return p.allows(who, msg.WriteOperation, topic) }
	switch {
	case !before.Stages(who, d.Staging, d.Target):
	case !after.Stages(who, d.Staging, d.Target):
		return fmt.Sprintf("with this change, %.255q can't send delayed records to %s any more; %s", who.Principal, d.Target, d.pending())
	case writes(before, d.Target) && !writes(after, d.Target):
		return fmt.Sprintf("%.255q can still write to %s through its staging topic %s: withdraw Write on that, too", who.Principal,
			d.Target, d.Staging)
	}
	return ""
}

func (d Delay) pending() string {
	return fmt.Sprintf("the records that it has staged in %s are still delivered when they are due", d.Staging)
}

// RemovingUser returns the warnings for the queues and delays of a user whose credentials are about to be removed.
func (c *Cluster) RemovingUser(name string) []string {
	user, p := auth.User(name), c.policyOf(c.ACLs)
	var queues, delays []string
	for _, q := range c.Queues {
		if q.Principal.Principal == user {
			queues = append(queues, fmt.Sprintf("queue %.255q writes its dead letters with the permissions of %.255q, and stalls once "+
				"these are removed; hand it over with %s", q.Name, user, q.HandOver()))
		}
	}
	// Only the user's own ACLs count: what everybody or a super user may do says nothing about who uses a delay.
	own := clientsOf(slices.DeleteFunc(slices.Clone(c.ACLs), func(acl msg.ACL) bool { return acl.Principal != user.String() }))
	for _, d := range c.Delays {
		if slices.ContainsFunc(own, func(who *auth.Client) bool { return p.Stages(who, d.Staging, d.Target) }) {
			delays = append(delays, fmt.Sprintf("%.255q may have sent delayed records to %s; %s", user, d.Target, d.pending()))
		}
	}
	return slices.Concat(bounded(queues, "queues"), bounded(delays, "delays"), c.gaps())
}

func (c *Cluster) gaps() []string {
	if c.Incomplete == nil {
		return nil
	}
	return []string{fmt.Sprintf("not all queues and delays that may depend on this were checked, which needs Describe and "+
		"DescribeConfigs on the cluster, topics and groups: %v", c.Incomplete)}
}

func bounded(warnings []string, what string) []string {
	if len(warnings) <= maxWarnings {
		return warnings
	}
	return append(warnings[:maxWarnings], fmt.Sprintf("%d more %s are affected", len(warnings)-maxWarnings, what))
}
