package main

import (
	"fmt"
	"io"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/configcheck"
	"github.com/troupe/troupe/gateway/ops/units"
)

// unitsHelp completes the help of a flag whose values go through convertUnits.
const unitsHelp = "; durations and sizes can have units, as in retention.ms=7d or retention.bytes=1GiB; repeat for more"

// prepareConfigs converts the units in the configs of a topic or a group, and warns of the configs that have no effect.
func prepareConfigs(w io.Writer, t msg.ResourceType, configs map[string]string) error {
	printWarnings(w, configcheck.Dynamic(t, sortedKeys(configs)))
	return convertUnits(w, configs)
}

// convertUnits replaces durations and sizes in topic configs by the plain numbers that brokers take, and reports each to w.
func convertUnits(w io.Writer, configs map[string]string) error {
	for _, key := range sortedKeys(configs) {
		text := configs[key]
		plain, err := units.ConfigValue(key, text)
		if err != nil {
			return misusef("%w", err)
		}
		if plain != text {
			configs[key] = plain
			fmt.Fprintf(w, "%s=%s is sent as %s\n", printable(key, ""), text, plain)
		}
	}
	return nil
}
