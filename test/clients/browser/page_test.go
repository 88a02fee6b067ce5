//go:build e2e

package browser

import (
	"os"
	"os/exec"
	"testing"

	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
)

func TestLoginPageInBrowser(t *testing.T) {
	path := long.NeedBrowser(t)
	c, _ := start(t, cluster.Nodes(1))
	run := exec.Command("node", "--test", "--test-concurrency=1", "testdata/login.test.mjs")
	run.Env = append(os.Environ(), "CHROMIUM="+path, "CONSOLE=https://"+c.Node(1).HTTP)
	if out, err := run.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
