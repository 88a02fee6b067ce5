package acl

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/configflag"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// shownACL is a rule as it is printed.
type shownACL struct {
	Permission string `json:"permission"`
	Principal  string `json:"principal"`
	Operation  string `json:"operation"`
	Resource   string `json:"resource"`
	// Name is the name of the resource, or the beginning of names if Pattern is prefixed.
	Name    string `json:"name"`
	Pattern string `json:"pattern"`
	Host    string `json:"host"`
}

func showACL(a msg.ACL) shownACL {
	word := func(s fmt.Stringer) string { return lowerName(s.String()) }
	return shownACL{word(kmsg.ACLPermissionType(a.Permission)), a.Principal, word(kmsg.ACLOperation(a.Operation)),
		word(kmsg.ACLResourceType(a.Resource)), a.Name, word(kmsg.ACLResourcePatternType(a.Pattern)), a.Host}
}

// lowerName formats a name of Kafka's protocol as it is typed: DESCRIBE_CONFIGS becomes describe-configs.
func lowerName(name string) string { return strings.ReplaceAll(strings.ToLower(name), "_", "-") }

// String formats the rule as a sentence.
func (a shownACL) String() string {
	return fmt.Sprintf("%s %s %s on %s from host %s", a.Permission, a.Principal, a.Operation, a.target(), a.Host)
}

func (a shownACL) target() string {
	if a.Pattern == "prefixed" {
		return a.Resource + " " + a.Name + "…"
	}
	return a.Resource + " " + a.Name
}

func printACLs(c *cobra.Command, asJSON bool, acls []msg.ACL) error {
	all, rows := []shownACL{}, [][]string{strings.Fields("PERMISSION PRINCIPAL OPERATION RESOURCE NAME PATTERN HOST")}
	for _, acl := range acls {
		a := showACL(acl)
		all, rows = append(all, a), append(rows, []string{a.Permission, a.Principal, a.Operation, a.Resource, a.Name, a.Pattern, a.Host})
	}
	if asJSON {
		return cli.PrintJSON(c.OutOrStdout(), all)
	}
	return cli.Table(c.OutOrStdout(), rows)
}

// resources are the flags that name what a rule is about.
type resources struct {
	topics, groups, transactions, tokens, owners []string
	cluster, prefix                              bool
}

func (r *resources) flags(c *cobra.Command) {
	f := c.Flags()
	f.StringSliceVar(&r.topics, "topic", nil, "a topic; * stands for all")
	f.StringSliceVar(&r.groups, "group", nil, "a consumer group")
	f.StringSliceVar(&r.transactions, "transactional-id", nil, "a transactional `ID`")
	f.StringSliceVar(&r.tokens, "delegation-token", nil, "a delegation token, by its `ID`")
	f.StringSliceVar(&r.owners, "token-owner", nil, "a user for whom delegation tokens can be created, TYPE:NAME")
	f.BoolVar(&r.cluster, "cluster", false, "the cluster itself")
	f.BoolVar(&r.prefix, "prefix", false, "the given names are prefixes (Kafka's pattern type PREFIXED)")
}

// checkPrefix rejects --prefix without a name that could be one.
func (r *resources) checkPrefix() error {
	if r.prefix && !slices.ContainsFunc(r.list(), func(one resource) bool { return one.pattern == msg.PrefixedACLPattern }) {
		return cli.Misusef("--prefix needs a resource with a name, such as --topic: name one, or omit the flag")
	}
	return nil
}

// resource is what a rule is about.
type resource struct {
	kind    msg.ACLResource
	name    string
	pattern msg.ACLPattern
}

// list returns all resources that the flags name.
func (r *resources) list() []resource {
	pattern := msg.LiteralACLPattern
	if r.prefix {
		pattern = msg.PrefixedACLPattern
	}
	var all []resource
	for _, named := range []struct {
		kind  msg.ACLResource
		names []string
	}{
		{msg.TopicACLResource, r.topics}, {msg.GroupACLResource, r.groups}, {msg.TransactionalIDACLResource, r.transactions},
		{msg.DelegationTokenACLResource, r.tokens}, {msg.UserACLResource, cli.RejoinNames(r.owners)},
	} {
		for _, name := range named.names {
			all = append(all, resource{named.kind, name, pattern})
		}
	}
	if r.cluster {
		all = append(all, resource{msg.ClusterACLResource, msg.ClusterACLName, msg.LiteralACLPattern})
	}
	return all
}

// operationsOf parses operations that are separated by commas.
func operationsOf(text string) ([]msg.ACLOperation, error) {
	var all []msg.ACLOperation
	for _, name := range input.Split(text, ",") {
		op, err := kmsg.ParseACLOperation(name)
		if err != nil || msg.ACLOperation(op) < msg.AllOperations {
			return nil,
				cli.Misusef("invalid operation: got %q, want read, write, create, delete, alter, describe, cluster-action, "+
					"describe-configs, alter-configs, idempotent-write, create-tokens, describe-tokens or all", name)
		}
		all = append(all, msg.ACLOperation(op))
	}
	if all == nil {
		return nil, cli.Misusef("the list of operations is empty: name one, or omit the argument where it is optional")
	}
	return all, nil
}

// checkHost accepts an address, a range of them, and * for all.
func checkHost(host string) error {
	if host == "*" {
		return nil
	}
	if _, err := netip.ParseAddr(host); err == nil {
		return nil
	}
	if _, err := netip.ParsePrefix(host); err == nil {
		return nil
	}
	return cli.Misusef("--host %s: want an IP address, a range such as 10.1.0.0/16, or *", host)
}

// errNoRules is the error while the mode is off. As in Kafka, there are no rules then.
var errNoRules = errors.New("ACLs are disabled while their mode is off; `troupe acl mode record` enables them without " +
	"enforcing them")

// fetchACLs returns all rules of the cluster, sorted as they are shown.
func fetchACLs(ctx context.Context, cl *kgo.Client) ([]msg.ACL, error) {
	all, err := kafkaclient.ACLs(ctx, cl)
	if errors.Is(err, kerr.SecurityDisabled) {
		return nil, errNoRules
	}
	if err != nil {
		return nil, fmt.Errorf("requesting the ACLs: %w", err)
	}
	slices.SortFunc(all, func(a, b msg.ACL) int { return strings.Compare(aclOrder(a), aclOrder(b)) })
	return all, nil
}

func aclOrder(a msg.ACL) string {
	return fmt.Sprintf("%s\x00%d\x00%s\x00%d\x00%02d\x00%d\x00%s", a.Principal, a.Resource, a.Name, a.Pattern, a.Operation, a.Permission,
		a.Host)
}

// brokerConfigs returns the configs of a node, which are the same on all nodes unless somebody made a mistake.
func brokerConfigs(ctx context.Context, cl *kgo.Client) (map[string]string, error) {
	admin := kadm.NewClient(cl)
	nodes, err := admin.ListBrokers(ctx)
	if err == nil && len(nodes) == 0 {
		err = errors.New("the response names none")
	}
	if err != nil {
		return nil, fmt.Errorf("requesting the nodes: %w", err)
	}
	described, err := admin.DescribeBrokerConfigs(ctx, nodes[0].NodeID)
	if err == nil {
		err = described[0].Err
	}
	if err != nil {
		return nil, fmt.Errorf("requesting the configs of node %d: %w", nodes[0].NodeID, err)
	}
	return configflag.Values(described[0]), nil
}
