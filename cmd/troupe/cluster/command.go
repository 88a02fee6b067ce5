package cluster

import (
	"strconv"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
)

func Command(s cli.Shell) *cobra.Command {
	c := &cobra.Command{
		Use:   "cluster",
		Short: "Show and change the cluster: drain, decommission, move, balance, recover",
		Args:  cli.HoldsCommands,
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(statusCommand(s), checkCommand(s), checkNodeCommand(s), moveCommand(s), balanceCommand(s), recoverCommand(s),
		doctorCommand(s), backupCommand(s), logLevelCommand(s), configCommand(s))
	for _, change := range nodeChanges {
		c.AddCommand(changeCommand(s, change))
	}
	return c
}

// nodeID parses a node id.
func nodeID(text string) (int32, error) {
	id, err := strconv.ParseInt(text, 10, 32)
	if err != nil || id < 0 {
		return 0, cli.Misusef("invalid node id: got %q, want an integer from 0", text)
	}
	return int32(id), nil
}
