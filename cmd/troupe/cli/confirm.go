package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/input"
)

// ConfirmByTyping says what is about to happen, and fails unless the operator types the answer.
func ConfirmByTyping(c *cobra.Command, what, word, answer string) error {
	fmt.Fprintf(c.ErrOrStderr(), "%s. This can't be undone.\nType %s to continue: ", what, word)
	if input.ReadAnswer(c.InOrStdin()) != answer {
		return fmt.Errorf("the confirmation was not %q: nothing was changed", answer)
	}
	return nil
}
