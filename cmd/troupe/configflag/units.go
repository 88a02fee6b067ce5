package configflag

import (
	"fmt"
	"io"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/configcheck"
	"github.com/troupe/troupe/gateway/ops/units"
)

// UnitsHelp completes the help of a flag whose values go through ConvertUnits.
const UnitsHelp = "; durations and sizes can have units, as in retention.ms=7d or retention.bytes=1GiB; repeat for more"

// Prepare converts the units in the configs of a topic or a group, and warns of the configs that have no effect.
func Prepare(w io.Writer, t msg.ResourceType, configs map[string]string) error {
	cli.PrintWarnings(w, configcheck.Dynamic(t, cli.SortedKeys(configs)))
	return ConvertUnits(w, configs)
}

// ConvertUnits replaces durations and sizes in topic configs by the plain numbers that brokers take, and reports each to w.
func ConvertUnits(w io.Writer, configs map[string]string) error {
	for _, key := range cli.SortedKeys(configs) {
		text := configs[key]
		plain, err := units.ConfigValue(key, text)
		if err != nil {
			return cli.Misusef("%w", err)
		}
		if plain != text {
			configs[key] = plain
			fmt.Fprintf(w, "%s=%s is sent as %s\n", cli.Printable(key, ""), text, plain)
		}
	}
	return nil
}
