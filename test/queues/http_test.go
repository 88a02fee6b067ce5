//go:build e2e

package queues

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/ops/explain"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/poll"
)

func request(n *cluster.Node, method, path string) ([]byte, error) {
	q, err := http.NewRequest(method, "http://"+n.HTTP+path, nil)
	if err != nil {
		return nil, err
	}
	q.Close = true // nodes are restarted
	resp, err := http.DefaultClient.Do(q)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s: got %s, %s", path, resp.Status, body)
	}
	return body, err
}

func describeQueue(c *cluster.Cluster, group string) (q explain.Queue, _ error) {
	body, err := request(c.Node(1), "GET", "/admin/groups/"+group+"/queue")
	if err == nil {
		err = json.Unmarshal(body, &q)
	}
	return q, err
}

func awaitExplanation(t *testing.T, c *cluster.Cluster, group, want string) {
	t.Helper()
	poll.NoError(t, func() error {
		got, err := request(c.Node(1), "GET", "/admin/groups/"+group+"/queue")
		if quoted := strconv.Quote(want); err == nil && !strings.Contains(string(got), quoted[1:len(quoted)-1]) {
			err = fmt.Errorf("got %s, want %q in it", got, want)
		}
		return err
	})
}

// metric returns the sum over all nodes.
func metric(t *testing.T, c *cluster.Cluster, name string) (sum float64) {
	for _, n := range c.All() {
		body, err := request(n, "GET", "/metrics")
		must(t, err)
		var value float64
		_, rest, _ := strings.Cut(string(body), "\n"+name+" ")
		_, err = fmt.Sscan(rest, &value)
		must(t, err)
		sum += value
	}
	return sum
}
