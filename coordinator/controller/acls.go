package controller

import (
	"net/netip"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// alterACLs decides AlterACLs. Each filter succeeds or fails on its own, and an invalid rule does not keep others from being created.
func (r *round) alterACLs(q *msg.AlterACLs) {
	for _, d := range q.Delete {
		d.Err = r.deleteACLs(d)
	}
	if err := r.createACLs(q.Create); err != nil {
		r.refuse(q, err)
	}
}

// createACLs creates the valid rules, or none if they exceed a limit of the request: a part of them could have an ALLOW without its DENY.
func (r *round) createACLs(all []*msg.CreatedACL) error {
	if err := tooMany(len(all) - 1); err != nil {
		return err
	}
	var changes []metadata.Record
	added := map[msg.ACL]bool{}
	for _, c := range all {
		c.Err = checkACL(c.ACL)
		if c.Err == nil && !added[c.ACL] && !r.image().Security().HasACL(c.ACL) {
			changes, added[c.ACL] = append(changes, metadata.ACLCreated{ACL: c.ACL}), true
		}
	}
	return r.write(changes, false)
}

func (r *round) deleteACLs(d *msg.DeletedACLs) error {
	if err := d.Filter.Check(); err != nil {
		return err
	}
	matching := r.image().Security().MatchingACLs(&d.Filter)
	changes := make([]metadata.Record, len(matching))
	for i, a := range matching {
		changes[i] = metadata.ACLDeleted{ACL: a}
	}
	if err := r.write(changes, false); err != nil {
		return err
	}
	d.Deleted = matching
	return nil
}

// checkACL checks a new rule, as Kafka does. Ranges of addresses don't exist in Kafka.
func checkACL(a msg.ACL) error {
	kind, name, ok := strings.Cut(a.Principal, ":")
	_, rangeErr := netip.ParsePrefix(a.Host)
	switch {
	case a.Resource < msg.TopicACLResource || a.Resource > msg.UserACLResource:
		return msg.Errorf(kerr.InvalidRequest, "Invalid resourceType %d", a.Resource)
	case a.Pattern != msg.LiteralACLPattern && a.Pattern != msg.PrefixedACLPattern:
		return msg.Errorf(kerr.InvalidRequest, "Invalid patternType %d", a.Pattern)
	case a.Operation < msg.AllOperations || a.Operation > msg.TwoPhaseCommitOperation:
		return msg.Errorf(kerr.InvalidRequest, "Invalid operation %d", a.Operation)
	case a.Permission != msg.DenyPermission && a.Permission != msg.AllowPermission:
		return msg.Errorf(kerr.InvalidRequest, "Invalid permissionType %d", a.Permission)
	case a.Resource == msg.ClusterACLResource && a.Name != msg.ClusterACLName:
		return msg.Errorf(kerr.InvalidRequest, "The only valid name for the CLUSTER resource is %s", msg.ClusterACLName)
	case a.Name == "":
		return msg.Errorf(kerr.InvalidRequest, "Resource name should not be empty")
	case !ok || kind == "" || name == "":
		return msg.Errorf(kerr.InvalidRequest, "Could not parse principal from `%s`: want TYPE:NAME, such as User:ann", a.Principal)
	case a.Host == "" || strings.Contains(a.Host, "/") && rangeErr != nil:
		return msg.Errorf(kerr.InvalidRequest, "Invalid host `%s`: want an IP address, a range such as 10.1.0.0/16, or *", a.Host)
	case !utf8.ValidString(a.Name + a.Principal + a.Host):
		return msg.Errorf(kerr.InvalidRequest, "The names of an ACL must be UTF-8.")
	}
	return nil
}
