//go:build e2e

package stored

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/test/process"
)

const bounded = "shop." // the prefix

// writeBounds leaves room for two more partitions.
func writeBounds(t *testing.T, n *process.Node) {
	run(t, *writer, n, "bounds", "set", bounded, "partitions=3", "segment.ms=1h..", "cleanup.policy=delete")
	createTopic(t, n, bounded+"orders")
	checkBounds(t, n)
}

func checkBounds(t *testing.T, n *process.Node) {
	t.Helper()
	adm := kadm.NewClient(client(t, n))
	for _, c := range []struct {
		partitions int32
		key, value string
		want       error
	}{
		{2, "segment.ms", "3600000", nil},
		{3, "segment.ms", "3600000", kerr.PolicyViolation},
		{2, "segment.ms", "3599999", kerr.PolicyViolation},
		{2, "cleanup.policy", "compact", kerr.PolicyViolation},
	} {
		responses, err := adm.ValidateCreateTopics(patience(t), c.partitions, 1, map[string]*string{c.key: &c.value}, bounded+"new")
		must(t, err)
		if got := responses.Error(); !errors.Is(got, c.want) {
			t.Errorf("a topic with %d partitions and %s=%s: got %v, want %v", c.partitions, c.key, c.value, got, c.want)
		}
	}
}
