//go:build e2e

package files

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
	"github.com/troupe/troupe/test/scratch"
)

const hangAfter = time.Minute

// cluster runs the binary, since the test reads its advice and runs its commands. The files of the first node are spoiled.
type cluster struct {
	binary, root string
	nodes        []*node
}

type node struct {
	args, dirs     []string
	kafka, http    string
	*process.Child // of the last start
}

func newCluster(t *testing.T, size int) *cluster {
	c := &cluster{binary: program.Troupe(t), root: filepath.Join(scratch.Dir(t), "data")}
	peers := ports.Free(t, size)
	for i, peer := range peers {
		id, at := strconv.Itoa(i+1), ports.Free(t, 3)
		n := &node{kafka: at[0], http: at[1], Child: &process.Child{},
			dirs: []string{filepath.Join(c.root, id, "a"), filepath.Join(c.root, id, "b")}}
		n.args = []string{"serve", "--node-id", id, "--data", strings.Join(n.dirs, ","), "--kafka", n.kafka, "--http", n.http,
			"--peer", peer, "--nats", "off", "--nats-routes", at[2], "--set", "log.cleaner.backoff.ms=50",
			"--set", "log.retention.check.interval.ms=50", "--set", "transaction.state.log.num.partitions=1"}
		if size > 1 {
			n.args = append(n.args, "--seeds", strings.Join(peers, ","))
		}
		c.nodes = append(c.nodes, n)
	}
	return c
}

// start starts the nodes that don't run.
func (c *cluster) start(t *testing.T) {
	for _, n := range c.nodes {
		if !n.Runs() {
			n.Child = process.Launch(t, exec.Command(c.binary, n.args...))
		}
	}
}

func (c *cluster) stop(signal syscall.Signal) {
	for _, n := range c.nodes {
		n.stop(signal)
	}
}

func (n *node) stop(signal syscall.Signal) {
	if n.Runs() {
		_ = n.Signal(signal) // it may just have exited
		<-n.Exited()
	}
}

func (n *node) ready(query string) error {
	_, err := n.get("/readyz?" + query)
	return err
}

// repaired returns an error while the node knows of corruption.
func (n *node) repaired() error {
	metrics, err := n.get("/metrics")
	if err == nil && !strings.Contains(metrics, "\ntroupe_partitions_corrupt 0\n") {
		return errors.New("got corrupt partitions, want them repaired")
	}
	return err
}

func (n *node) get(path string) (string, error) {
	response, err := (&http.Client{Timeout: hangAfter}).Get("http://" + n.http + path)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s", path, text)
	}
	return string(text), err
}
