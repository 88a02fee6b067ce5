package main

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/ops/configcheck"
)

// unitsHelp completes the help of a flag whose values go through convertUnits.
const unitsHelp = "; durations and sizes can have units, as in retention.ms=7d or retention.bytes=1GiB; repeat for more"

var numberWithUnit = regexp.MustCompile(`^[0-9.]+ ?[a-zA-Z]`)

// prepareConfigs converts the units in the configs of a topic or a group, and warns of the configs that have no effect.
func prepareConfigs(w io.Writer, t msg.ResourceType, configs map[string]string) error {
	printWarnings(w, configcheck.Dynamic(t, sortedKeys(configs)))
	return convertUnits(w, configs)
}

// convertUnits replaces durations and sizes in topic configs by the plain numbers that brokers take, and reports each to w.
func convertUnits(w io.Writer, configs map[string]string) error {
	for _, key := range sortedKeys(configs) {
		text := configs[key]
		parse := parseSize
		if strings.HasSuffix(key, ".ms") {
			parse = parseMillis
		} else if !strings.HasSuffix(key, ".bytes") && !isRateWithUnit(key, text) {
			continue
		}
		if !numberWithUnit.MatchString(text) {
			continue
		}
		n, err := parse(text)
		if err != nil {
			return misusef("invalid %s: got %q, %w", key, text, err)
		}
		configs[key] = strconv.FormatInt(n, 10)
		fmt.Fprintf(w, "%s=%s is sent as %d\n", printable(key, ""), text, n)
	}
	return nil
}

// isRateWithUnit reports whether a config is in bytes per second and has a unit. Other letters may belong to a double, as in 1e7.
func isRateWithUnit(key, text string) bool {
	isRate := strings.HasSuffix(key, ".throttled.rate") || strings.HasSuffix(key, ".bytes.per.second")
	return isRate && strings.HasSuffix(text, "B")
}

func parseMillis(text string) (int64, error) {
	d, err := input.ParseDuration(text)
	if err != nil || d%time.Millisecond != 0 {
		return 0, errors.New("want milliseconds, or a duration with ms, s, m, h, d or w, such as 7d")
	}
	return d.Milliseconds(), nil
}

// parseSize rejects KB, MB and GB, which are powers of 1000 in some tools and of 1024 in others.
func parseSize(text string) (int64, error) {
	n, err := input.ParseBytes(text)
	if err != nil {
		return 0, errors.New("want bytes, or a whole number with KiB, MiB, GiB or TiB, such as 512MiB")
	}
	return n, nil
}
