//go:build e2e

package kubernetes

import (
	"bufio"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
)

// linkFromAnotherCluster starts a node with a topic, and links a secured release from it. Nodes without a link lack its metrics.
func linkFromAnotherCluster(t *testing.T, p *pods) {
	t.Helper()
	at := ports.Free(t, 2)
	source := exec.CommandContext(t.Context(), p.binary, "serve", "--data", t.TempDir(), "--kafka", at[0], "--http", at[1],
		"--peer", "off", "--nats", "off", "--nats-routes", "off")
	out, err := source.StdoutPipe()
	if err == nil {
		err = source.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { source.Wait() })
	if !bufio.NewScanner(out).Scan() {
		t.Fatal("got no output of the link's source, want its ready line")
	}
	if out, err := exec.Command(p.binary, "topic", "create", "orders", "--bootstrap", at[0]).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	n, body := p.nodes[0], fmt.Sprintf(`{"settings":{"bootstrap":%q}}`, at[0])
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
