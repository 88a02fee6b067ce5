package kafkascripts

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/ops/aclcheck"
	"github.com/troupe/troupe/gateway/ops/propagation"
)

// aclResource is the resource of an ACL, or a filter for resources.
type aclResource struct {
	kind    kmsg.ACLResourceType
	name    string
	pattern kmsg.ACLResourcePatternType
}

var anyResource = aclResource{kind: kmsg.ACLResourceTypeAny, pattern: kmsg.ACLResourcePatternTypeAny}

func (r aclResource) String() string {
	return fmt.Sprintf("ResourcePattern(resourceType=%s, name=%s, patternType=%s)", r.kind, r.name, r.pattern)
}

type aclEntry struct {
	principal, host string
	operation       kmsg.ACLOperation
	permission      kmsg.ACLPermissionType
}

func (e aclEntry) String() string {
	return fmt.Sprintf("(principal=%s, host=%s, operation=%s, permissionType=%s)", e.principal, e.host, e.operation, e.permission)
}

// aclSet has the entries of each resource. Its methods sort them and drop duplicates. Kafka's order is that of a hash table.
type aclSet map[aclResource][]aclEntry

func compareTexts[T fmt.Stringer](a, b T) int { return strings.Compare(a.String(), b.String()) }

func (s aclSet) resources() []aclResource { return slices.SortedFunc(maps.Keys(s), compareTexts) }

func (s aclSet) entries(r aclResource) []aclEntry {
	return slices.Compact(slices.SortedFunc(slices.Values(s[r]), compareTexts))
}

func formatEntries(entries []aclEntry) string {
	var text strings.Builder
	for _, e := range entries {
		fmt.Fprintf(&text, "\t%s\n", e)
	}
	return text.String()
}

func (c *call) acls(ctx context.Context) error {
	action, err := c.oneOf("list", "add", "remove")
	if err := cmp.Or(err, c.checkACLFlags()); err != nil {
		return err
	}
	given, err := c.readACLs()
	if err != nil {
		return err
	}
	principals := c.principals("principal")
	err = c.connect(ctx)
	switch {
	case err != nil:
	case action == "list":
		err = c.listACLs(ctx, given.resources(), principals)
	case action == "add":
		err = c.addACLs(ctx, given)
	default:
		err = c.removeACLs(ctx, given)
	}
	if err != nil {
		c.printf("Error while executing ACL command: %s\n", asException(err))
	}
	return err
}

func (c *call) findACLs(ctx context.Context, filters []aclResource) (aclSet, error) {
	found := aclSet{}
	for _, filter := range filters {
		request := kmsg.DescribeACLsRequest{ResourceType: filter.kind, ResourcePatternType: filter.pattern,
			Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny}
		if filter != anyResource {
			request.ResourceName = &filter.name
		}
		response, err := request.RequestWith(ctx, c.client)
		if err == nil {
			err = responseError(response.ErrorCode, response.ErrorMessage)
		}
		if err != nil {
			return nil, err
		}
		for _, r := range response.Resources {
			resource := aclResource{r.ResourceType, r.ResourceName, r.ResourcePatternType}
			for _, a := range r.ACLs {
				found[resource] = append(found[resource], aclEntry{a.Principal, a.Host, a.Operation, a.PermissionType})
			}
		}
	}
	return found, nil
}

func (c *call) listACLs(ctx context.Context, filters []aclResource, principals []string) error {
	if len(filters) == 0 {
		filters = []aclResource{anyResource}
	}
	found, err := c.findACLs(ctx, filters)
	if err != nil {
		return err
	}
	if len(principals) == 0 {
		c.printACLs(found, "")
	}
	for _, principal := range principals {
		c.printf("ACLs for principal `%s`\n", principal)
		c.printACLs(found, principal)
	}
	return nil
}

// printACLs prints those of a principal, or all for "".
func (c *call) printACLs(all aclSet, principal string) {
	for _, r := range all.resources() {
		entries := slices.DeleteFunc(all.entries(r), func(e aclEntry) bool { return principal != "" && e.principal != principal })
		if len(entries) > 0 {
			c.printf("Current ACLs for resource `%s`:\n%s\n", r, formatEntries(entries))
		}
	}
}

func (c *call) addACLs(ctx context.Context, given aclSet) error {
	existing, err := c.findACLs(ctx, given.resources())
	if err != nil {
		return err
	}
	var request kmsg.CreateACLsRequest
	var added []msg.ACL
	for _, r := range given.resources() {
		var missing []aclEntry
		for _, e := range given.entries(r) {
			if slices.Contains(existing[r], e) {
				c.printf("Acl (pattern=%s, entry=%s) already exists.\n", r, e)
				continue
			}
			missing, added = append(missing, e), append(added, aclOf(r, e))
			request.Creations = append(request.Creations, kmsg.CreateACLsRequestCreation{ResourceType: r.kind, ResourceName: r.name,
				ResourcePatternType: r.pattern, Principal: e.principal, Host: e.host, Operation: e.operation, PermissionType: e.permission})
		}
		if len(missing) > 0 {
			c.printf("Adding ACLs for resource `%s`: \n %s\n", r, formatEntries(missing))
		}
	}
	if len(request.Creations) == 0 {
		return nil
	}
	c.warn(aclcheck.Adding(ctx, c.client, added))
	response, err := request.RequestWith(ctx, c.client)
	if err != nil {
		return err
	}
	for _, result := range response.Results {
		err = cmp.Or(err, responseError(result.ErrorCode, result.ErrorMessage))
	}
	if err == nil {
		propagation.AwaitACLs(ctx, c.client)
	}
	return err
}

// removeACLs removes the given entries of each resource, or all of them if none is given.
func (c *call) removeACLs(ctx context.Context, given aclSet) error {
	answers, before := bufio.NewReader(c.In), aclcheck.Load(ctx, c.client)
	var removed []msg.ACL
	defer func() { c.warn(before.Changing(nil, removed)) }()
	for _, r := range given.resources() {
		if !c.has("force") {
			what := "delete all ACLs for"
			if len(given[r]) > 0 {
				what = "remove ACLs: \n " + formatEntries(given.entries(r)) + " from"
			}
			c.printf("Are you sure you want to %s resource filter `%s`? (y/n)\n", what, r)
			if _, err := answers.Peek(1); err != nil {
				return errors.New("standard input has no answer: give --force")
			}
			if !strings.EqualFold(input.ReadAnswer(answers), "y") {
				continue
			}
		}
		deleted, err := c.deleteEntries(ctx, r, given.entries(r))
		if err != nil {
			return err
		}
		removed = append(removed, deleted...)
	}
	return nil
}

func (c *call) deleteEntries(ctx context.Context, r aclResource, entries []aclEntry) (removed []msg.ACL, _ error) {
	var request kmsg.DeleteACLsRequest
	filter := kmsg.DeleteACLsRequestFilter{ResourceType: r.kind, ResourceName: &r.name, ResourcePatternType: r.pattern,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny}
	if len(entries) == 0 {
		request.Filters = append(request.Filters, filter)
	}
	for _, e := range entries {
		filter.Principal, filter.Host, filter.Operation, filter.PermissionType = &e.principal, &e.host, e.operation, e.permission
		request.Filters = append(request.Filters, filter)
	}
	response, err := request.RequestWith(ctx, c.client)
	if err != nil {
		return nil, err
	}
	for _, result := range response.Results {
		err = cmp.Or(err, responseError(result.ErrorCode, result.ErrorMessage))
		for _, match := range result.MatchingACLs {
			err = cmp.Or(err, responseError(match.ErrorCode, match.ErrorMessage))
			removed = append(removed, aclOf(aclResource{match.ResourceType, match.ResourceName, match.ResourcePatternType},
				aclEntry{match.Principal, match.Host, match.Operation, match.PermissionType}))
		}
	}
	return removed, err
}

func aclOf(r aclResource, e aclEntry) msg.ACL {
	return msg.ACL{Resource: msg.ACLResource(r.kind), Pattern: msg.ACLPattern(r.pattern), Name: r.name, Principal: e.principal,
		Host: e.host, Operation: msg.ACLOperation(e.operation), Permission: msg.ACLPermission(e.permission)}
}

// warn writes what Kafka's script does not tell to standard error.
func (c *call) warn(warnings []string) {
	for _, warning := range warnings {
		fmt.Fprintln(c.Err, "WARN", warning)
	}
}
