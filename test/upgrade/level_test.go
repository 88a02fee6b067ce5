//go:build e2e

package upgrade

import (
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
	"github.com/troupe/troupe/test/scratch"
)

// copyLowerLevelDir returns the data directory of a single node at metadata.ServingLevel, with its ACLs turned off.
func copyLowerLevelDir(t *testing.T) string {
	dir := scratch.Dir(t)
	report(t, os.CopyFS(dir, os.DirFS("../stored/testdata/5b429363/link/source")))
	n := process.Start(t, process.Dir(dir), process.Env(held), process.Args("--super-users", "User:ANONYMOUS"))
	cmd := exec.Command(program.Troupe(t), "acl", "mode", "off", "--bootstrap", n.Bootstrap)
	cmd.Env = []string{"TROUPE_OPERATOR=" + n.HTTP}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("turning ACLs off: %v\n%s", err, out)
	}
	report(t, n.Stop())
	return dir
}

// Nodes of 0.9.0 reject a position that names its cluster and topic, and a reader may take its position to any node.
func TestPositionsOfEventsStayBareUntilTheLevelRises(t *testing.T) {
	t.Parallel()
	long.Test(t)
	n := process.Start(t, process.Dir(copyLowerLevelDir(t)), process.Env(held))
	cl, err := franz.NewClient(kgo.SeedBrokers(n.Bootstrap))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if _, err := franz.CreateTopic(t.Context(), cl, 2, 1, nil, "positions"); err != nil {
		t.Fatal(err)
	}
	read := func(query string) string {
		var page struct{ After string }
		poll.NoError(t, func() error {
			return call(t.Context(), http.MethodGet, "http://"+n.HTTP+"/events/positions"+query, "", &page)
		})
		return page.After
	}
	if got := read(""); got != "0,0" {
		t.Errorf("at level %d: got the position %q, want 0,0", metadata.ServingLevel, got)
	}
	report(t, n.Stop())
	process.OnlyEnv()(n)
	n.Restart()
	poll.NoError(t, func() error {
		got := read("?after=0,0")
		return poll.Want(strings.HasSuffix(got, ":0,0"), "without the hold: got the position %q, want CLUSTER:TOPIC-ID:0,0", got)
	})
}
