package importer

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

func TestPatternMustMatchATopicThatCanBeCopied(t *testing.T) {
	listed := kadm.TopicDetails{
		"orders-test": {Topic: "orders-test"}, "offers": {Topic: "offers"}, "internal": {Topic: "internal", IsInternal: true},
	}
	for pattern, want := range map[string]bool{"o*": true, "offers": true, "orders*": true, "int*": false, "x*": false} {
		if got := matchesAny(pattern, listed); got != want {
			t.Errorf("%s: got %v, want %v", pattern, got, want)
		}
	}
}
