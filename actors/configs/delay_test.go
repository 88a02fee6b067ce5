package configs

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

func TestAStagingTopicKeepsItsRecordsWhateverTheDefaults(t *testing.T) {
	c := Topic(Layers{Own: map[string]string{msg.DelayTargetConfig: " orders"},
		Cluster: map[string]string{"log.cleanup.policy": "compact", "log.retention.bytes": "5"}})
	want := msg.DelayConfig{Target: "orders", Max: 7 * 24 * time.Hour}
	if c.Delay != want || c.Compact || !c.Delete || c.RetentionTime >= 0 || c.RetentionBytes >= 0 || !c.LogAppendTime {
		t.Errorf("got %+v, want %+v, LogAppendTime, and neither retention nor compaction", c, want)
	}
}

func TestContradictingDelayConfigsAreRejected(t *testing.T) {
	const target, source = msg.DelayTargetConfig, msg.DelaySourceConfig
	for want, overrides := range map[string]map[string]string{
		"its own staging topic":  {target: "t"},
		"exclude each other":     {target: "a", source: "b"},
		"needs transactions":     {source: "a", msg.ConditionsConfig: "key"},
		"has no effect":          {source: "a", msg.DelayMaxConfig: "5"},
		"invalid retention.ms":   {target: "a", "retention.ms": "5"},
		"invalid cleanup.policy": {target: "a", "cleanup.policy": "compact"},
	} {
		if err := CheckDelays("t", overrides); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want an error with %q", overrides, err, want)
		}
	}
	if err := CheckDelays("t", map[string]string{target: "a", "retention.ms": "-1"}); err != nil {
		t.Errorf("unlimited retention: got %v, want no error", err)
	}
}
