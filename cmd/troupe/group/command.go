package group

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/anygroup"
)

func Command(s cli.Shell) *cobra.Command {
	c := &cobra.Command{
		Use:   "group",
		Short: "List, describe, explain, configure, reset and delete consumer groups and share groups",
		Args:  cli.HoldsCommands,
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(listCommand(s), describeCommand(s), resetCommand(s), deleteCommand(s), whyCommand(s), deleteOffsetsCommand(s),
		alterCommand(s), configsCommand(s), RedriveCommand(s))
	return c
}

// Missing is the error for the name of a group that does not exist.
type Missing string

func (name Missing) Error() string {
	return fmt.Sprintf("group %s does not exist; `troupe group list` shows the existing groups", string(name))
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
func membership(ctx context.Context, cl *kgo.Client, name string) (*View, error) {
	return viewMembers(anygroup.Find(ctx, cl, name))
}

// viewMembers returns the view of a described group, or its error.
func viewMembers(g *anygroup.Group) (*View, error) {
	if errors.Is(g.Err, kerr.GroupIDNotFound) {
		return nil, Missing(g.Name)
	} else if g.Err != nil {
		return nil, fmt.Errorf("describing group %s: %w", g.Name, g.Err)
	}
	return newGroupView(g), nil
}

func newGroupView(g *anygroup.Group) *View {
	v := &View{Group: g.Name, Type: g.Type, State: g.State, Protocol: g.Assignor, Coordinator: g.Coordinator.NodeID,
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
