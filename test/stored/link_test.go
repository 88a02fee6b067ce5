//go:build e2e

package stored

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
)

const (
	link       = "east"
	linked     = "linked"
	linkSource = "link/source" // the source's data directory
)

// writeLink leaves the link paused, so that no node dials the stored address, where anything may listen by then.
func writeLink(t *testing.T, n *process.Node) {
	source, _ := start(t, process.Binary(*writer))
	createTopic(t, source, linked)
	put(t, client(t, source), linked, "k", "copied")
	writeApplication(t, source)
	run(t, *writer, n, linkCommand(source, *target)...)
	checkUpTo(t, n, linked, "0 k=copied")
	writeMove(t, n, source)
	run(t, *writer, n, "link", "pause", link)
	must(t, source.Stop())
	keep(t, source, linkSource)
}

// continueLink starts the stored source at a new address, and has the link copy from there.
func continueLink(t *testing.T, n *process.Node, release string) {
	checkUpTo(t, n, linked, "0 k=copied")
	if err := client(t, n).ProduceSync(patience(t), &kgo.Record{Topic: linked}).FirstErr(); !errors.Is(err, kerr.InvalidRecord) {
		t.Errorf("producing to the copy: got %v, want INVALID_RECORD", err)
	}
	// Unlike create, this fails if the link is lost.
	run(t, program.Troupe(t), n, "link", "pause", link)

	source, _ := startCopy(t, filepath.Join(release, linkSource))
	t.Cleanup(n.Kill) // before the source's address is free for others
	put(t, client(t, source), linked, "k", "new")
	run(t, program.Troupe(t), n, append(linkCommand(source, release), "--replace")...)
	run(t, program.Troupe(t), n, "link", "resume", link)
	checkUpTo(t, n, linked, "0 k=copied", "1 k=new")
	if hasPoints(release) {
		continueMove(t, n, source)
	}
}

// linkCommand returns the arguments that create the link in the directory of a release.
func linkCommand(source *process.Node, release string) []string {
	args := []string{"link", "create", link, "--from", source.Bootstrap, "--topic", linked, "--skip", "users"}
	if hasPoints(release) {
		args = append(args, "--topic", invoices)
	}
	return args
}
