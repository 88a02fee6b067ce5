package importer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// acl is one ACL.
type acl struct {
	resource        kmsg.ACLResourceType
	pattern         kmsg.ACLResourcePatternType
	name            string
	principal, host string
	operation       kmsg.ACLOperation
	permission      kmsg.ACLPermissionType
}

// String is part of the ACL's key in the ledger, so it must not change.
func (a acl) String() string {
	lower := func(s fmt.Stringer) string { return strings.ToLower(s.String()) }
	return fmt.Sprintf("%s %q from %s to %s %s %s %q", lower(a.permission), a.principal, a.host, lower(a.operation), lower(a.pattern),
		lower(a.resource), a.name)
}

func (a acl) denies() bool { return a.permission == kmsg.ACLPermissionTypeDeny }

func (a acl) matchesTopic(name string) bool {
	return a.resource == kmsg.ACLResourceTypeTopic && a.matches(name)
}

// errACLsOff means that this cluster can't store the ACLs of the source.
var errACLsOff = errors.New("the ACLs are not copied, as this cluster has none while their mode is off; `troupe acl mode record` turns " +
	"them on without enforcing them")

// listACLs returns the ACLs of both clusters. If the source has no authorizer, it has revoked nothing, and there is nothing to compare.
// With errACLsOff, it returns those of the source if it can.
func (i *Importer) listACLs(ctx context.Context) (r rules[acl], err error) {
	var sourceErr error
	r.source, sourceErr = describeACLs(ctx, i.sourceClient)
	if errors.Is(sourceErr, kerr.SecurityDisabled) {
		return r, nil
	}
	r.here, err = describeACLs(ctx, i.Target)
	switch off := errors.Is(err, kerr.SecurityDisabled); {
	case off && sourceErr == nil && len(r.source) == 0:
		return r, nil
	case off:
		return r, errACLsOff
	case sourceErr != nil:
		return rules[acl]{}, fmt.Errorf("requesting the ACLs of the source: %w", i.from.explain(sourceErr, "Describe on the cluster"))
	case err != nil:
		return rules[acl]{}, fmt.Errorf("requesting the ACLs of this cluster: %w", i.to.explain(err, "Describe on the cluster"))
	}
	return r, nil
}

// ErrUnprotected is the error of CheckACLMode for topics that keep their names.
var ErrUnprotected = errors.New("the source has ACLs or does not reveal them, and their mode is off in this cluster, so anybody could " +
	"read the copies: have them copied with `troupe acl mode record`, and enforce them with `troupe acl mode on`; to go without the " +
	"source's ACLs, add --skip acls")

var errRenamed = errors.New("the source has ACLs or does not reveal them, and a link with a prefix copies none, so users who are denied " +
	"there could read the copies: add ACLs for the new names, and confirm that with --skip acls")

// CheckACLMode returns an error if the source's ACLs would stay behind, and this cluster's could admit more. Other errors are left to the
// copying of the ACLs.
func (i *Importer) CheckACLMode(ctx context.Context) error {
	r, err := i.listACLs(ctx)
	isOff := errors.Is(err, errACLsOff)
	switch {
	case i.Link != nil && i.Link.Prefix != "" && (isOff || slices.ContainsFunc(slices.Collect(maps.Values(r.source)), acl.denies)):
		return errRenamed
	case isOff:
		return ErrUnprotected
	}
	return nil
}

func describeACLs(ctx context.Context, cl *kgo.Client) (map[string]acl, error) {
	q := kmsg.NewPtrDescribeACLsRequest()
	q.ResourceType, q.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	q.Operation, q.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	r, err := q.RequestWith(ctx, cl)
	if err == nil {
		err = kerr.ErrorForCode(r.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	all := map[string]acl{}
	for _, of := range r.Resources {
		for _, a := range of.ACLs {
			one := acl{of.ResourceType, of.ResourcePatternType, of.ResourceName, a.Principal, a.Host, a.Operation, a.PermissionType}
			all[one.String()] = one
		}
	}
	return all, nil
}

func (i *Importer) acls() ruleKind[acl] {
	return ruleKind[acl]{name: aclKind, list: i.listFollowedACLs, add: i.addACLs, remove: i.removeACLs, denies: acl.denies}
}

func (i *Importer) copyACLs(ctx context.Context) error { return i.acls().follow(ctx, i) }

// aclsFirst returns a function that copies the ACLs once, before the first topic that can be created. An ACL for a prefix, or for all
// topics, would otherwise open the records until their DENYs arrive. An error is a problem at once, and holds up only the topics
// whose DENY may be missing.
func (i *Importer) aclsFirst() func(context.Context, *plan) error {
	due := i.ACLs
	mayCreate := func(string) error { return nil }
	return func(ctx context.Context, p *plan) error {
		if due {
			if err := i.create(ctx, p, true); err != nil {
				return err
			}
			due = false
			err := i.copyACLs(ctx)
			i.urgentProblem(aclKind, err)
			if err != nil {
				mayCreate = i.guardTopics(ctx)
			}
		}
		return mayCreate(p.name)
	}
}

// guardTopics returns a function that fails for the topics whose DENYs this cluster may lack. A user who may not list the source's ACLs
// would never learn of them, so only the topics that an ALLOW here would open have to wait.
func (i *Importer) guardTopics(ctx context.Context) func(topic string) error {
	const remedy = "repair the copying of ACLs, or add --skip acls"
	r, err := i.listACLs(ctx)
	if isDenial(err) {
		var unlisted error
		r.here, unlisted = describeACLs(ctx, i.Target)
		// An import's user who may list neither has nothing to compare, and without ACLs no ALLOW opens a topic.
		if unlisted != nil && !errors.Is(unlisted, kerr.ClusterAuthorizationFailed) && !errors.Is(unlisted, kerr.SecurityDisabled) {
			err = unlisted
		}
	}
	return func(topic string) error {
		opens := func(a acl) bool { return !a.denies() && a.matchesTopic(topic) }
		isUnknown := err != nil && !errors.Is(err, errACLsOff)
		if isUnknown && (!isDenial(err) || slices.ContainsFunc(slices.Collect(maps.Values(r.here)), opens)) {
			return fmt.Errorf("it is copied once its ACLs are known: %w; %s", err, remedy)
		}
		var missing []string
		for key, a := range r.source {
			if _, here := r.here[key]; !here && a.denies() && a.matchesTopic(topic) {
				missing = append(missing, key)
			}
		}
		if missing != nil {
			return fmt.Errorf("it is copied once this cluster has the ACL %s: %s", slices.Min(missing), remedy)
		}
		return nil
	}
}

// CheckACLsShown returns an error if the source denies the list of its ACLs.
func (i *Importer) CheckACLsShown(ctx context.Context) error {
	_, err := describeACLs(ctx, i.sourceClient)
	err = i.from.explain(err, "Describe on the cluster")
	if isDenial(err) {
		return fmt.Errorf("users who are denied in the source could read the copies, since its ACLs are unknown: %w; grant that, or add "+
			"--skip acls", err)
	}
	return nil
}

func (i *Importer) addACLs(ctx context.Context, acls []acl) (int, error) {
	q := kmsg.NewPtrCreateACLsRequest()
	for _, a := range acls {
		one := kmsg.NewCreateACLsRequestCreation()
		one.ResourceType, one.ResourceName, one.ResourcePatternType = a.resource, a.name, a.pattern
		one.Principal, one.Host, one.Operation, one.PermissionType = a.principal, a.host, a.operation, a.permission
		q.Creations = append(q.Creations, one)
	}
	r, err := q.RequestWith(ctx, i.Target)
	if err != nil {
		return 0, fmt.Errorf("adding ACLs: %w", err)
	}
	var results []error
	for _, one := range r.Results {
		results = append(results, errorOf(one.ErrorCode, one.ErrorMessage))
	}
	return i.countChanged("adding", acls, results)
}

func (i *Importer) removeACLs(ctx context.Context, acls []acl) (int, error) {
	q := kmsg.NewPtrDeleteACLsRequest()
	for _, a := range acls {
		one := kmsg.NewDeleteACLsRequestFilter()
		one.ResourceType, one.ResourceName, one.ResourcePatternType = a.resource, &a.name, a.pattern
		one.Principal, one.Host, one.Operation, one.PermissionType = &a.principal, &a.host, a.operation, a.permission
		q.Filters = append(q.Filters, one)
	}
	r, err := q.RequestWith(ctx, i.Target)
	if err != nil {
		return 0, fmt.Errorf("deleting ACLs: %w", err)
	}
	var results []error
	for _, one := range r.Results {
		err := errorOf(one.ErrorCode, one.ErrorMessage)
		for _, matched := range one.MatchingACLs {
			err = errors.Join(err, errorOf(matched.ErrorCode, matched.ErrorMessage))
		}
		results = append(results, err)
	}
	return i.countChanged("deleting", acls, results)
}

// countChanged returns the number of ACLs whose result is no error, and the first error.
func (i *Importer) countChanged(doing string, acls []acl, results []error) (changed int, failed error) {
	if len(results) != len(acls) {
		return 0, fmt.Errorf("%s ACLs: got %d results, want %d", doing, len(results), len(acls))
	}
	for n, err := range results {
		if err == nil {
			changed++
		} else if failed == nil {
			failed = fmt.Errorf("%s the ACL %s: %w", doing, acls[n], i.to.explain(err, "Alter on the cluster"))
		}
	}
	return changed, failed
}
