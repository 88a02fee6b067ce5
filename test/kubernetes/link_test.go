//go:build e2e

package kubernetes

import (
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
)

// linkFromAnotherCluster starts a node with a topic, and links a secured release from it. Nodes without a link lack its metrics.
func linkFromAnotherCluster(t *testing.T, p *pods) {
	t.Helper()
	source := process.Start(t, process.Binary(p.binary))
	if out, err := exec.Command(p.binary, "topic", "create", "orders", "--bootstrap", source.Bootstrap).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	n, body := p.nodes[0], fmt.Sprintf(`{"settings":{"bootstrap":%q}}`, source.Bootstrap)
	poll.NoError(t, func() error {
		q, err := http.NewRequest(http.MethodPost, "https://"+n.at["http"]+"/admin/links/dr/create", strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		q.SetBasicAuth("admin", password)
		status, text := n.ask(q, clientTLS(t, p))
		return poll.Want(status == http.StatusOK, "creating a link: got %d %s, want 200", status, text)
	})
}
