package flagcheck

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe/troupe/actors/lazyregexp"
)

// decimal is an integer flag that reads 010 as ten, as Kafka does. The flag library would read it as octal, which is
// eight.
type decimal struct{ pflag.Value }

var leadingZeros = lazyregexp.New(`(^|,)([+-]?)0+([0-9])`)

// Set implements pflag.Value.
func (d decimal) Set(text string) error {
	return d.Value.Set(leadingZeros.ReplaceAllString(text, "$1$2$3"))
}

// DecimalFlags makes all integer flags of a set decimal.
func DecimalFlags(f *pflag.FlagSet) {
	f.VisitAll(func(flag *pflag.Flag) {
		if _, done := flag.Value.(decimal); !done &&
			(strings.HasPrefix(flag.Value.Type(), "int") || strings.HasPrefix(flag.Value.Type(), "uint")) {
			flag.Value = decimal{flag.Value}
		}
	})
}

// DecimalCommands makes all integer flags of a command and its subcommands decimal.
func DecimalCommands(c *cobra.Command) {
	DecimalFlags(c.Flags())
	DecimalFlags(c.PersistentFlags())
	for _, sub := range c.Commands() {
		DecimalCommands(sub)
	}
}
