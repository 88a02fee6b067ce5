package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/anygroup"
)

func (s shell) group() *cobra.Command {
	c := &cobra.Command{
		Use:   "group",
		Short: "List, describe, explain, configure, reset and delete consumer groups and share groups",
		Args:  holdsCommands,
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(s.groupList(), s.groupDescribe(), s.groupReset(), s.groupDelete(), s.groupWhy(), s.groupDeleteOffsets(), s.groupAlter(),
		s.groupConfigs(), s.groupRedrive())
	return c
}

// completeGroups provides the shell's completion with the cluster's groups.
func completeGroups(r *remote) cobra.CompletionFunc {
	return func(c *cobra.Command, _ []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		admin, err := r.admin(c.Context())
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		defer admin.Close()
		groups, err := admin.ListGroups(c.Context())
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return groups.Groups(), cobra.ShellCompDirectiveNoFileComp
	}
}

func (s shell) groupDelete() *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:   "delete GROUP…",
		Short: "Delete groups without members, and their committed offsets",
		Args:  arguments(cobra.MinimumNArgs(1)),
	}
	c.ValidArgsFunction = completeGroups(&r)
	c.RunE = func(c *cobra.Command, names []string) error {
		admin, err := r.admin(c.Context())
		if err != nil {
			return err
		}
		defer admin.Close()
		answers, err := admin.DeleteGroups(c.Context(), names...)
		if err != nil {
			return fmt.Errorf("deleting groups: %w", err)
		}
		gone := []string{}
		failed := map[string]error{}
		for _, a := range answers.Sorted() {
			switch {
			case a.Err == nil:
				gone = append(gone, a.Group)
			case errors.Is(a.Err, kerr.NonEmptyGroup) && strings.HasPrefix(a.Group, msg.DelayGroupPrefix):
				failed[a.Group] = belongsToScheduler(a.Group)
			case errors.Is(a.Err, kerr.NonEmptyGroup):
				failed[a.Group] = fmt.Errorf("group %s has members; stop them first: `troupe group describe %s` shows them", a.Group,
					shellWord(a.Group))
			case errors.Is(a.Err, kerr.GroupIDNotFound):
				failed[a.Group] = noGroup(a.Group)
			default:
				failed[a.Group] = fmt.Errorf("group %s: %w", a.Group, a.Err)
			}
		}
		if r.asJSON {
			err = printJSON(c.OutOrStdout(), gone)
		} else {
			for _, g := range gone {
				fmt.Fprintf(c.OutOrStdout(), "deleted %s\n", printable(g, ""))
			}
		}
		return errors.Join(err, eachOf(failed))
	}
	s.remoteFlags(c, &r)
	return c
}

func noGroup(name string) error {
	return fmt.Errorf("group %s does not exist; `troupe group list` shows the existing groups", name)
}

// groupMember is a member in the output of group describe.
type groupMember struct {
	ID       string   `json:"id"`
	Instance string   `json:"instance,omitempty"`
	Client   string   `json:"client"`
	Host     string   `json:"host"`
	Topics   []string `json:"topics,omitempty"`
	// Thread is set in a streams group.
	Thread *anygroup.Thread `json:"thread,omitempty"`
	// owned holds the assigned partitions by topic.
	owned map[string][]int32
}

// membership describes a group of any type.
func membership(ctx context.Context, cl *kgo.Client, name string) (*groupView, error) {
	g := anygroup.Find(ctx, cl, name)
	if errors.Is(g.Err, kerr.GroupIDNotFound) {
		return nil, noGroup(name)
	} else if g.Err != nil {
		return nil, fmt.Errorf("describing group %s: %w", name, g.Err)
	}
	return newGroupView(g), nil
}

func newGroupView(g *anygroup.Group) *groupView {
	v := &groupView{Group: g.Name, Type: g.Type, State: g.State, Protocol: g.Assignor, Coordinator: g.Coordinator.NodeID,
		MissingTopics: g.Missing, Members: []groupMember{}, Partitions: []groupPartition{}}
	for _, m := range g.Members {
		member := groupMember{ID: m.ID, Instance: m.Instance, Client: m.Client, Host: m.Host, Topics: m.Topics, Thread: m.Thread}
		if g.Type != anygroup.Share { // whose partitions have no owner
			member.owned = m.Partitions()
		}
		v.Members = append(v.Members, member)
	}
	return v
}

func belongsToScheduler(group string) error {
	return fmt.Errorf("group %s says which delayed records were delivered; delete its staging topic first", group)
}
