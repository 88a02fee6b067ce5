package doctor

import (
	"strings"
	"testing"
)

//troupe:norace
func TestExpensiveConfigsAreNamedWithTheirCostAndCure(t *testing.T) {
	const tiered = "remote.storage.enable=true "
	for overrides, want := range map[string]string{
		tiered + "segment.ms=100":                              "segment.ms in orders causes uploads for up to $311 a month",
		tiered + "segment.ms=60000":                            "",
		tiered + "segment.bytes=1048576":                       "segment.bytes in orders causes uploads for $13",
		tiered + "segment.ms=100 remote.log.copy.disable=true": "segment.ms in orders causes up to 864000 new segments",
		"segment.ms=1000":                                      "segment.ms in orders causes up to 86400 new segments",
		"segment.ms=600000 segment.bytes=1048576":              "",
		"cleanup.policy=compact max.compaction.lag.ms=1000":    "max.compaction.lag.ms in orders causes up to 86400",
		"max.compaction.lag.ms=1000":                           "",
	} {
		e := soundCluster()
		for pair := range strings.FieldsSeq(overrides) {
			key, value, _ := strings.Cut(pair, "=")
			e.topics["orders"][key] = value
		}
		got := e.Findings()
		config, _, _ := strings.Cut(want, " ")
		if want == "" && len(got) > 0 || want != "" && (len(got) != 1 || !strings.Contains(got[0].Text, want) ||
			!strings.Contains(got[0].Remedy, "troupe topic alter orders --set "+config+"=")) {
			t.Errorf("%s: got %+v, want only %q, with a remedy", overrides, got, want)
		}
	}
}
