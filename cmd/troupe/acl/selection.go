package acl

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
)

// aclSelection selects the rules with a principal, one of some operations, and one of some resources. An empty part selects all.
type aclSelection struct {
	principal  string
	operations []msg.ACLOperation
	resources  []resource
	// covering adds the rules that apply to a named resource through a prefix or a wildcard.
	covering bool
}

// selectACLs parses the arguments [PRINCIPAL [OPERATION,…]] and the flags.
func selectACLs(args []string, about *resources) (s aclSelection, err error) {
	s.resources = about.list()
	if err := about.checkPrefix(); err != nil {
		return s, err
	}
	if len(args) > 0 {
		if s.principal, err = cli.PrincipalOf(args[0]); err != nil {
			return s, err
		}
	}
	if len(args) > 1 {
		s.operations, err = operationsOf(args[1])
	}
	return s, err
}

func (s aclSelection) selects(a msg.ACL) bool {
	isAbout := func(r resource) bool {
		f := msg.ACLFilter{Resource: r.kind, Pattern: r.pattern, Name: &r.name, Operation: msg.AnyOperation, Permission: msg.AnyPermission}
		if s.covering && r.pattern == msg.LiteralACLPattern {
			f.Pattern = msg.MatchACLPattern
		}
		return f.Matches(a)
	}
	return (s.principal == "" || a.Principal == s.principal) && (s.operations == nil || slices.Contains(s.operations, a.Operation)) &&
		(s.resources == nil || slices.ContainsFunc(s.resources, isAbout))
}

// split returns a selection for each pair of an operation and a resource.
func (s aclSelection) split() (all []aclSelection) {
	for i := range max(1, len(s.resources)) {
		for j := range max(1, len(s.operations)) {
			one := s
			if s.resources != nil {
				one.resources = s.resources[i : i+1]
			}
			if s.operations != nil {
				one.operations = s.operations[j : j+1]
			}
			all = append(all, one)
		}
	}
	return all
}

// String describes a result of split.
func (s aclSelection) String() string {
	text := s.principal
	for _, op := range s.operations {
		text += " for " + showACL(msg.ACL{Operation: op}).Operation
	}
	for _, r := range s.resources {
		text += " on " + showACL(msg.ACL{Resource: r.kind, Name: r.name, Pattern: r.pattern}).target()
	}
	return text
}

// findACLs connects to the cluster, and returns the selected rules.
func findACLs(ctx context.Context, r *cli.Remote, s aclSelection) (*kgo.Client, []msg.ACL, error) {
	cl, err := r.Connect(ctx)
	if err != nil {
		return nil, nil, err
	}
	all, err := fetchACLs(ctx, cl)
	if err != nil {
		cl.Close()
		return nil, nil, err
	}
	return cl, slices.DeleteFunc(all, func(a msg.ACL) bool { return !s.selects(a) }), nil
}
