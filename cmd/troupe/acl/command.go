package acl

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/aclcheck"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/propagation"
)

func Command(s cli.Shell) *cobra.Command {
	c := &cobra.Command{
		Use:   "acl",
		Short: "Manage authorization: list, add, remove and test ACLs",
		Args:  cli.HoldsCommands,
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(listCommand(s), addCommand(s), removeCommand(s), testCommand(s), modeCommand(s), refusedCommand(s))
	return c
}

func addCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	var about resources
	var deny, force bool
	var host string
	c := &cobra.Command{
		Use:   "add PRINCIPAL OPERATION,…",
		Short: "Add ACLs that allow or deny operations",
		Long: "Adds ACLs: one for each operation and each resource. PRINCIPAL is the name of a user, Group:NAME for a group\n" +
			"of the identity provider, or * for everybody. To consume, a user needs read on the topic and on the group; to produce,\n" +
			"write on the topic. A DENY that can never match is rejected, and such an ALLOW is added with a warning.",
		Example: "  troupe acl add ann read --topic orders --group billing\n" +
			"  troupe acl add ann write --topic orders- --prefix\n" +
			"  troupe acl add ann all --topic payroll --deny --host 10.1.0.0/16",
		Args: cli.Arguments(cobra.ExactArgs(2)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		acls, err := newACLs(args, &about, deny, host)
		if err != nil {
			return err
		}
		cl, err := r.Connect(c.Context())
		if err != nil {
			return err
		}
		defer cl.Close()
		if !force {
			if err := aclcheck.CheckDenials(c.Context(), cl, acls); err != nil {
				return err
			}
		}
		warnings := aclcheck.Adding(c.Context(), cl, acls)
		resp, err := createACLsRequest(acls).RequestWith(c.Context(), cl)
		if err != nil {
			return fmt.Errorf("adding ACLs: %w", err)
		}
		var added []msg.ACL
		var failed error
		for i, result := range resp.Results {
			err := kerr.ErrorForCode(result.ErrorCode)
			if err == nil {
				added = append(added, acls[i])
				continue
			}
			if errors.Is(err, kerr.SecurityDisabled) {
				return errNoRules
			}
			if result.ErrorMessage != nil {
				err = kafkaclient.SayWhy(err, *result.ErrorMessage)
			}
			failed = errors.Join(failed, fmt.Errorf("adding `%s`: %w", showACL(acls[i]), err))
		}
		if len(added) > 0 {
			propagation.AwaitACLs(c.Context(), cl)
			failed = errors.Join(printACLs(c, r.AsJSON, added), failed)
			cli.PrintWarnings(c.ErrOrStderr(), warnings)
		}
		return failed
	}
	s.RemoteFlags(c, &r)
	about.flags(c)
	c.Flags().BoolVar(&deny, "deny", false, "deny instead of allow; a deny ACL takes precedence over all allow ACLs")
	c.Flags().BoolVar(&force, "force", false, "add a DENY even if it can never match")
	c.Flags().StringVar(&host, "host", "*", "only from this `ADDRESS`, or from a range such as 10.1.0.0/16")
	return c
}

func createACLsRequest(acls []msg.ACL) *kmsg.CreateACLsRequest {
	req := kmsg.NewPtrCreateACLsRequest()
	for _, a := range acls {
		one := kmsg.NewCreateACLsRequestCreation()
		one.ResourceType, one.ResourceName = kmsg.ACLResourceType(a.Resource), a.Name
		one.ResourcePatternType, one.Principal, one.Host = kmsg.ACLResourcePatternType(a.Pattern), a.Principal, a.Host
		one.Operation, one.PermissionType = kmsg.ACLOperation(a.Operation), kmsg.ACLPermissionType(a.Permission)
		req.Creations = append(req.Creations, one)
	}
	return req
}

// newACLs returns the rules for the arguments and flags of a command.
func newACLs(args []string, about *resources, deny bool, host string) ([]msg.ACL, error) {
	principal, err := cli.PrincipalOf(args[0])
	if err != nil {
		return nil, err
	}
	operations, err := operationsOf(args[1])
	if err != nil {
		return nil, err
	}
	if err := checkHost(host); err != nil {
		return nil, err
	}
	permission := msg.AllowPermission
	if deny {
		permission = msg.DenyPermission
	}
	var all []msg.ACL
	for _, r := range about.list() {
		for _, op := range operations {
			all = append(all, msg.ACL{Resource: r.kind, Pattern: r.pattern, Name: r.name, Principal: principal, Host: host, Operation: op,
				Permission: permission})
		}
	}
	if len(all) == 0 {
		return nil, cli.Misusef("name a resource: --topic, --group, --transactional-id or --cluster")
	}
	return all, about.checkPrefix()
}

func listCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	var about resources
	c := &cobra.Command{
		Use:   "list [PRINCIPAL]",
		Short: "List ACLs: all, those of a principal, or those that apply to a resource",
		Long: "Lists ACLs. Those of a resource include the ACLs that match it by a prefix or by *. With --prefix, only the ACLs for\n" +
			"exactly these prefixes are listed.",
		Args: cli.Arguments(cobra.MaximumNArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		selection, err := selectACLs(args, &about)
		if err != nil {
			return err
		}
		selection.covering = true
		cl, found, err := findACLs(c.Context(), &r, selection)
		if err != nil {
			return err
		}
		defer cl.Close()
		return printACLs(c, r.AsJSON, found)
	}
	s.RemoteFlags(c, &r)
	about.flags(c)
	return c
}

func refusedCommand(s cli.Shell) *cobra.Command {
	var o cli.Operator
	c := &cobra.Command{
		Use:   "refused",
		Short: "List the requests that a node has denied, or would deny if ACLs were enforced",
		Long: "Lists the requests to a node that the ACLs deny, since the mode was last changed. In mode record they were allowed\n" +
			"nevertheless. Each node has a list of its own: choose the node with --operator.",
		Args: cli.Arguments(cobra.NoArgs),
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		all, err := o.API().Refusals(c.Context())
		if err != nil {
			return err
		}
		dropped := int64(0)
		for _, r := range all {
			dropped += r.Dropped
		}
		if dropped > 0 {
			fmt.Fprintf(c.ErrOrStderr(), "warning: the node's list is full, and has lost %s of the principals with the most\n",
				wording.Counted(dropped, "older denial"))
		}
		if o.AsJSON {
			return cli.PrintJSON(c.OutOrStdout(), all)
		}
		rows := [][]string{strings.Fields("PRINCIPAL OPERATION RESOURCE NAME HOST COUNT LAST")}
		withGroups := slices.ContainsFunc(all, func(r msg.Refusal) bool { return r.Groups != nil })
		if withGroups {
			rows[0] = append(rows[0], "GROUPS")
		}
		for _, r := range all {
			row := []string{r.Principal, lowerName(r.Operation), lowerName(r.Resource), r.Name, r.Host,
				fmt.Sprint(r.Count), cli.LocalTime(r.Last)}
			if withGroups {
				row = append(row, groupsOf(r))
			}
			rows = append(rows, row)
		}
		return cli.Table(c.OutOrStdout(), rows)
	}
	s.OperatorFlags(c, &o)
	return c
}

// groupsOf names the first few groups of a refused client.
func groupsOf(r msg.Refusal) string {
	const few = 3
	shown := r.Groups[:min(len(r.Groups), few)]
	if more := len(r.Groups) - len(shown) + r.MoreGroups; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(shown, ", "), more)
	}
	return strings.Join(shown, ", ")
}
