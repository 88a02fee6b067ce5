package cli

import "github.com/troupe/troupe/gateway/ops/shellword"

// ShellWord returns text as one word of a command that is suggested to the user.
func ShellWord(text string) string { return shellword.Quote(text) }
