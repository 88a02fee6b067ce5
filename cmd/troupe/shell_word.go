package main

import "github.com/troupe/troupe/gateway/ops/shellword"

// shellWord returns text as one word of a command that is suggested to the user.
func shellWord(text string) string { return shellword.Quote(text) }
