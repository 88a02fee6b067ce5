package importer

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

func TestPatternMustMatchATopicThatIsCopied(t *testing.T) {
	i := &Importer{Options: Options{Selected: func(topic string) bool { return topic != "orders-test" }}}
	listed := kadm.TopicDetails{
		"orders-test": {Topic: "orders-test"}, "offers": {Topic: "offers"}, "internal": {Topic: "internal", IsInternal: true},
	}
	for pattern, want := range map[string]bool{"o*": true, "offers": true, "orders*": false, "int*": false, "x*": false} {
		if got := i.matchesAny(pattern, listed); got != want {
			t.Errorf("%s: got %v, want %v", pattern, got, want)
		}
	}
}
