package acl

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/aclcheck"
)

func removeCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	var about resources
	var deny bool
	c := &cobra.Command{
		Use:   "remove PRINCIPAL [OPERATION,…]",
		Short: "Remove the ALLOWs or the DENYs of a principal: all, or those for the given operations and resources",
		Args:  cli.Arguments(cobra.RangeArgs(1, 2)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		selection, err := selectACLs(args, &about)
		if err != nil {
			return err
		}
		cl, selected, err := findACLs(c.Context(), &r, selection)
		if err != nil {
			return err
		}
		defer cl.Close()
		chosen, err := chooseRemoved(selected, deny)
		if err != nil {
			return err
		}
		permission := map[bool]string{false: "ALLOW", true: "DENY"}[deny]
		for _, one := range selection.split() {
			if !slices.ContainsFunc(chosen, one.selects) {
				cli.NoteAbsent(c, fmt.Sprintf("there is no %s of %s", permission, one))
			}
		}
		known := aclcheck.Load(c.Context(), cl)
		removed, err := deleteACLs(c.Context(), cl, chosen)
		if len(removed) > 0 || err == nil && r.AsJSON {
			err = errors.Join(printACLs(c, r.AsJSON, removed), err)
			cli.PrintWarnings(c.ErrOrStderr(), known.Changing(nil, removed))
		}
		if !deny {
			cli.PrintWarnings(c.ErrOrStderr(), broaderAllows(selection, known.ACLs))
		}
		return err
	}
	s.RemoteFlags(c, &r)
	about.flags(c)
	c.Flags().BoolVar(&deny, "deny", false, "remove DENYs instead of ALLOWs, which can grant access")
	return c
}

// chooseRemoved returns either the DENYs or the ALLOWs among the selected ACLs. Removing a DENY grants access, so it is never implied.
func chooseRemoved(selected []msg.ACL, deny bool) ([]msg.ACL, error) {
	chosen := slices.DeleteFunc(slices.Clone(selected), func(a msg.ACL) bool { return (a.Permission == msg.DenyPermission) != deny })
	if len(chosen) == 0 && len(selected) > 0 && !deny {
		return nil, fmt.Errorf("only DENYs match, such as `%s`, and removing one can grant access: add --deny", showACL(selected[0]))
	}
	return chosen, nil
}

// broaderAllows returns a warning for each ALLOW of the principal that is not selected, but grants the same by a prefix, a wildcard or the
// operation all.
func broaderAllows(selection aclSelection, all []msg.ACL) (warnings []string) {
	broader := selection
	broader.covering = true
	if selection.operations != nil {
		broader.operations = append(slices.Clone(selection.operations), msg.AllOperations)
	}
	for _, a := range all {
		if a.Permission != msg.DenyPermission && broader.selects(a) && !selection.selects(a) {
			warnings = append(warnings, cli.Printable(fmt.Sprintf("`%s` still applies; remove it, too, or add a DENY", showACL(a)), ""))
		}
	}
	return warnings
}

// deleteACLs returns the rules that it has removed, also with an error.
func deleteACLs(ctx context.Context, cl *kgo.Client, all []msg.ACL) (removed []msg.ACL, failed error) {
	if len(all) == 0 {
		return nil, nil
	}
	req := kmsg.NewPtrDeleteACLsRequest()
	for _, a := range all {
		one := kmsg.NewDeleteACLsRequestFilter()
		one.ResourceType, one.ResourceName = kmsg.ACLResourceType(a.Resource), &a.Name
		one.ResourcePatternType, one.Principal, one.Host = kmsg.ACLResourcePatternType(a.Pattern), &a.Principal, &a.Host
		one.Operation, one.PermissionType = kmsg.ACLOperation(a.Operation), kmsg.ACLPermissionType(a.Permission)
		req.Filters = append(req.Filters, one)
	}
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return nil, fmt.Errorf("removing ACLs: %w", err)
	}
	for i, result := range resp.Results {
		if err := kerr.ErrorForCode(result.ErrorCode); err != nil {
			failed = errors.Join(failed, fmt.Errorf("removing `%s`: %w", showACL(all[i]), err))
		} else {
			removed = append(removed, all[i])
		}
	}
	return removed, failed
}
