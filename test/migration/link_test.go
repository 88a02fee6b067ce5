//go:build e2e

package migration

import (
	"os/exec"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
)

// linked is a node that copies the source with a cluster link, beside an import. test/links has the links between Troupe clusters.
type linked struct {
	*process.Node
	source string
}

func startLink(t *testing.T, source string) linked {
	l := linked{process.Start(t), source}
	l.run(t, "create", "old", "--from", source)
	return l
}

func (l linked) run(t *testing.T, args ...string) {
	t.Helper()
	args = slices.Concat([]string{"link"}, args, []string{"-b", l.Bootstrap, "--operator", l.HTTP, "--timeout", "2m"})
	if out, err := exec.Command(program.Troupe(t), args...).CombinedOutput(); err != nil {
		t.Fatalf("troupe %q: %v\n%s", args, err, out)
	}
}

// failOver waits until the link has caught up with a source that nobody writes to, opens the copies, and compares them.
func (l linked) failOver(t *testing.T) {
	t.Helper()
	want := committed(t, l.source)
	poll.Until(t, "the link has copied the offsets of billing", func() bool { return committed(t, l.Bootstrap) == want })
	for topic := range topics {
		want := ranges(t, l.source, topic)
		poll.Until(t, "the link's copy of "+topic+" has the offsets "+want, func() bool { return ranges(t, l.Bootstrap, topic) == want })
	}
	l.run(t, "failover", "old", "--yes")
	for topic := range topics {
		compare(t, l.source, l.Bootstrap, topic)
	}
	produce(t, client(t, l.Bootstrap), &kgo.Record{Topic: "orders", Value: []byte("the first record after the failover")})
}
