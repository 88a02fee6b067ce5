//go:build e2e

package stored

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
)

const (
	billing  = "billing"  // the application, and its group, which reads the linked topic
	invoices = "invoices" // the topic that it writes
)

func writeApplication(t *testing.T, source *process.Node) {
	createTopic(t, source, invoices)
	bill(t, source, "before the move", 0)
}

// writeMove leaves the application with a record and an offset that the source lacks.
func writeMove(t *testing.T, n, source *process.Node) {
	checkUpTo(t, n, invoices, "0 k=before the move")
	run(t, *writer, n, "migrate", "move", billing, "--from", source.Bootstrap, "--topic", invoices, "--group", billing, "--watch", "1s")
	bill(t, n, "after the move", 1)
}

// continueMove has the application work on beside the running link, and moves it back. Only the stored move names its topic and its
// group, and the offset from which the source lacks records.
func continueMove(t *testing.T, n, source *process.Node) {
	checkBilled(t, n, 1)
	bill(t, n, "after the upgrade", 2)
	run(t, program.Troupe(t), n, "migrate", "back", billing, "--from", source.Bootstrap, "--watch", "1s", "--yes")
	checkBilled(t, source, 2)
	end := put(t, client(t, source), invoices, endKey, "")
	want := []string{"0 k=before the move", "1 k=after the move", "2 k=after the upgrade"}
	for name, node := range map[string]*process.Node{"source": source, "copy": n} {
		if got := readUpTo(t, node, invoices, end, kgo.ReadCommitted()); !slices.Equal(got, want) {
			t.Errorf("%s in the %s:\n got %q\nwant %q", invoices, name, got, want)
		}
	}
}

// bill writes an invoice, and commits the application's offset.
func bill(t *testing.T, n *process.Node, invoice string, offset int64) {
	t.Helper()
	cl := client(t, n)
	put(t, cl, invoices, "k", invoice)
	offsets := kadm.Offsets{linked: {0: {Topic: linked, At: offset, LeaderEpoch: -1}}}
	must(t, kadm.NewClient(cl).CommitAllOffsets(patience(t), billing, offsets))
}

func checkBilled(t *testing.T, n *process.Node, want int64) {
	t.Helper()
	offsets, err := kadm.NewClient(client(t, n)).FetchOffsets(patience(t), billing)
	if got, _ := offsets.Lookup(linked, 0); err != nil || got.At != want {
		t.Errorf("offset of %s: got %+v, %v, want %d", billing, got, err, want)
	}
}
