package acl

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// verdict is the answer of acl test.
type verdict struct {
	Allowed bool      `json:"allowed"`
	Reason  string    `json:"reason"`
	Rule    *shownACL `json:"rule,omitempty"`
	Mode    string    `json:"mode"`
	Note    string    `json:"note,omitempty"`
}

func testCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	var about resources
	var host string
	var groups []string
	c := &cobra.Command{
		Use:   "test PRINCIPAL OPERATION",
		Short: "Show whether a principal has a permission, and which ACL decides",
		Long: "Shows whether the ACLs allow an operation, and which of them decides, even if they are not enforced. The exit code is 1\n" +
			"if it is denied.",
		Example: "  troupe acl test ann read --topic orders --host 10.1.2.3\n  troupe acl test ann read --topic orders --member-of shop",
		Args:    cli.Arguments(cobra.ExactArgs(2)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		asked, err := newACLs(args, &about, false, "*")
		if err != nil {
			return err
		}
		if len(asked) != 1 || about.prefix {
			return cli.Misusef("give one operation on one resource by its whole name")
		}
		who := &auth.Client{Groups: auth.NewGroups(groups...)}
		if who.Principal, err = auth.ParsePrincipal(asked[0].Principal); err != nil {
			return cli.Misuse(err)
		}
		if who.Address, err = netip.ParseAddr(host); err != nil {
			return cli.Misusef("--host: %w", err)
		}
		who.Address = auth.Address(who.Address)
		cl, err := r.Connect(c.Context())
		if err != nil {
			return err
		}
		defer cl.Close()
		v, err := judge(c.Context(), cl, who, asked[0])
		if err != nil {
			return err
		}
		if r.AsJSON {
			err = cli.PrintJSON(c.OutOrStdout(), v)
		} else {
			v.print(c)
		}
		if err == nil && !v.Allowed {
			return &cli.ExitError{Code: cli.ExitFailed}
		}
		return err
	}
	s.RemoteFlags(c, &r)
	about.flags(c)
	c.Flags().StringVar(&host, "host", "127.0.0.1", "the client's `ADDRESS`")
	c.Flags().StringArrayVar(&groups, "member-of", nil, "a `GROUP` that the user's token from the identity provider names; repeat for more")
	return c
}

func (v *verdict) print(c *cobra.Command) {
	answer := "refused"
	if v.Allowed {
		answer = "allowed"
	}
	fmt.Fprintf(c.OutOrStdout(), "%s: %s\n", answer, cli.Printable(v.Reason, ""))
	if v.Note != "" {
		fmt.Fprintln(c.ErrOrStderr(), v.Note)
	}
	if v.Mode != string(auth.On) {
		fmt.Fprintf(c.OutOrStdout(), "the rules are not enforced now: the mode is %s\n", v.Mode)
	}
}

// explainOperations returns the decision about an ACL's operation. All operations are allowed only if none of them is denied.
func explainOperations(asked msg.ACL, explain func(msg.ACLOperation) auth.Decision) auth.Decision {
	whole := explain(asked.Operation)
	if asked.Operation != msg.AllOperations || !whole.Allowed {
		return whole
	}
	for op := msg.ReadOperation; op <= msg.TwoPhaseCommitOperation; op++ {
		if d := explain(op); !d.Allowed && auth.HasOperation(asked.Resource, op) {
			return d
		}
	}
	return whole
}

// judge evaluates the cluster's rules as its nodes do.
func judge(ctx context.Context, cl *kgo.Client, who *auth.Client, asked msg.ACL) (*verdict, error) {
	configs, err := brokerConfigs(ctx, cl)
	if err != nil {
		return nil, err
	}
	acls, err := fetchACLs(ctx, cl)
	if err != nil {
		return nil, err
	}
	v := &verdict{Mode: string(auth.ModeIn(configs))}
	superOn, nodes, unknown := findSuperUser(ctx, cl, who.Principal)
	if len(superOn) > 0 || isSuperUser(configs["super.users"], who.Principal) {
		v.Allowed, v.Reason = true, fmt.Sprintf("%s is one of super.users", who.Principal)
		if unknown == nil && len(superOn) < nodes {
			v.Reason += fmt.Sprintf(", but only on the nodes %v", superOn)
		}
		return v, nil
	}
	everyone := configs["allow.everyone.if.no.acl.found"] == "true"
	rules := auth.NewRules(acls, everyone)
	originals, unknownOriginals := findOriginals(ctx, cl, asked, acls)
	explain := func(op msg.ACLOperation) auth.Decision {
		return rules.ExplainWith(originals, who, op, asked.Resource, asked.Name)
	}
	if asked.Resource == msg.TopicACLResource && strings.HasSuffix(asked.Name, auth.RestoringSuffix) {
		configs, err := kafkaclient.ConfigsOfTopic(ctx, kadm.NewClient(cl), asked.Name)
		exists := auth.TakesBackup(func(name string) string { return new(configs[name]).MaybeValue() })
		if exists || errors.Is(err, kerr.UnknownTopicOrPartition) {
			explain = func(op msg.ACLOperation) auth.Decision { return rules.ExplainStaging(who, op, asked.Name, exists) }
		}
	}
	d := explainOperations(asked, explain)
	v.Allowed = d.Allowed
	switch {
	case d.ACL != nil:
		rule := showACL(*d.ACL)
		v.Rule, v.Reason = &rule, "the rule `"+rule.String()+"` decides"
	case d.Allowed:
		v.Reason = "there is no rule about this resource, and allow.everyone.if.no.acl.found is true"
	default:
		v.Reason = "no rule allows it"
	}
	if d.AsCopy {
		v.Reason += " on the original, whose records this topic holds"
	}
	if d.Allowed && who.Principal == auth.Anonymous && (d.ACL == nil || d.ACL.Principal != auth.Anonymous.String()) {
		v.Note = "where HTTP clients must authenticate, only ACLs that name User:ANONYMOUS allow them anything without credentials"
	} else if hasGroups := who.Groups != (auth.Groups{}); hasGroups && !auth.ReadsGroups(configs) {
		v.Note = "no client has groups, since " + auth.GroupsClaimConfig + " is not set"
	} else if !hasGroups && who.Principal.Type != auth.GroupType && rules.CoversGroups(asked.Resource, asked.Name) {
		v.Note = "there are ACLs for groups on this resource: name the user's groups with --member-of"
	}
	if unknownOriginals != nil && v.Allowed {
		v.Note = strings.TrimSpace(v.Note + "\nif this is a staging topic or a dead-letter topic, a DENY on its original may apply: " +
			unknownOriginals.Error())
	}
	if unknown != nil && !v.Allowed {
		v.Note = strings.TrimSpace(v.Note + "\nthe super.users of some nodes are unknown: " + unknown.Error())
	}
	return v, nil
}

// findSuperUser returns the nodes on which a principal is a super user, and the number of running nodes. It waits only briefly for a
// dead node. After an error, some nodes are missing.
func findSuperUser(ctx context.Context, cl *kgo.Client, p auth.Principal) (on []int32, nodes int, err error) {
	cluster := kafkaclient.Cluster{Client: cl, Timeout: 5 * time.Second}
	members, err := cluster.Members(ctx)
	if err != nil {
		return nil, 0, err
	}
	running := slices.DeleteFunc(slices.Clone(members.All), func(node int32) bool { return slices.Contains(members.Fenced, node) })
	described := cluster.NodeConfigs(ctx, members, running, "", "super.users")
	names := func(c kafkaclient.Config) bool { return c.Value != nil && isSuperUser(*c.Value, p) }
	for _, node := range running {
		err = errors.Join(err, described[node].Err)
		if slices.ContainsFunc(described[node].List, names) {
			on = append(on, node)
		}
	}
	return on, len(running), err
}

func isSuperUser(list string, p auth.Principal) bool {
	return slices.Contains(input.Split(list, ";"), p.String())
}
