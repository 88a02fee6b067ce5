//troupe:norace

package configs

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

func TestBoundsAreParsedOrRejectedWithTheCause(t *testing.T) {
	for text, want := range map[string]string{
		" segment.ms = 5.. , partitions=7": "partitions=..7,segment.ms=5..",
		"replication.factor=2..3":          "replication.factor=2..3",
		"write.caching=FALSE":              "write.caching=false",
		"cleanup.policy=delete|compact":    "cleanup.policy=delete|compact",
		"":                                 "",
	} {
		if got, err := ParseBounds(text); err != nil || got.String() != want {
			t.Errorf("%q: got %q, %v, want %q", text, got, err, want)
		}
	}
	for text, want := range map[string]string{
		"partition=1": "a topic config", "partitions": "the maximum", "partitions=1..2": "the maximum", "partitions=-1": "the maximum",
		"segment.ms=2..1": "ascending", "segment.ms=..": "an integer", "segment.ms=1h": "an integer", "segment.ms=1..2..3": "an integer",
		"retention.ms=-1..5": "ascending", "replication.factor=0": "1 or more", "cleanup.policy=": "values of that config",
		"write.caching=no": "values of that config", "partitions=1,partitions=2": "twice", "partitions=1,": "a topic config",
	} {
		key, _ := Lookup(msg.BrokerResource, BoundsPrefix+"shop.")
		if err := key.Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want an error with %q", text, err, want)
		}
	}
	for prefix, valid := range map[string]bool{"*": true, ".": true, "a-b_": true, "": false, "shop.*": false, "a\r": false} {
		key, _ := Lookup(msg.BrokerResource, BoundsPrefix+prefix)
		if err := key.Parse("partitions=1"); (err == nil) != valid {
			t.Errorf("prefix %q: got %v, want it valid: %t", prefix, err, valid)
		}
	}
}

func TestEveryTopicConfigHasAValueToCompare(t *testing.T) {
	for _, key := range Keys(msg.TopicResource) {
		if key.Default == nil || key.Sensitive || key.Type == Short {
			t.Errorf("%s: got a config without a default, a secret or a short, want Range to handle that", key.Name)
		}
	}
}
