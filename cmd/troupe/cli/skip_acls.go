package cli

import (
	"errors"

	"github.com/spf13/cobra"
)

// SkipACLsFlag adds --skip acls, which is spelled as for links and imports, to a command that can leave out nothing else.
func SkipACLsFlag(c *cobra.Command, skips *bool, usage string) {
	c.Flags().Func("skip", usage, func(part string) error {
		if part != "acls" {
			return errors.New("want acls")
		}
		*skips = true
		return nil
	})
}

// EscapeDenialsUsage describes --skip acls for a topic that gets the records of another one.
const EscapeDenialsUsage = "create the topic although `acls` that deny reading the original don't apply to its name"
