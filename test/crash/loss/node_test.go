//go:build e2e

package loss

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
	"github.com/troupe/troupe/wal"
)

// ledgerNode is a broker that runs on a Ledger.
type ledgerNode struct {
	*process.Node
	t      *testing.T
	ledger string
}

func startOnLedger(t *testing.T) *ledgerNode {
	ledger := t.TempDir()
	binary := program.Build(t, "github.com/troupe/troupe/test/crash/loss/broker")
	return &ledgerNode{process.Start(t, process.Env("LOSS_LEDGER="+ledger), process.Binary(binary)), t, ledger}
}

func (n *ledgerNode) setFault(fault string) {
	n.t.Helper()
	if err := os.WriteFile(filepath.Join(n.ledger, faultFile), []byte(fault), 0o600); err != nil {
		n.t.Fatal(err)
	}
}

func (n *ledgerNode) losePower(choose func(n int) int) {
	n.t.Helper()
	if err := losePower(n.Dir, n.ledger, choose); err != nil {
		n.t.Fatal(err)
	}
}

func (n *ledgerNode) replayHasRestored() bool {
	_, err := os.Stat(filepath.Join(n.ledger, restoredFile))
	return err == nil
}

// awaitWrap waits until the commit log was written once around, and a whole checkpoint has run.
func (n *ledgerNode) awaitWrap() {
	n.t.Helper()
	written, checkpoints := n.metric("commit_log_written_bytes_total"), n.metric("checkpoints_total")
	poll.Until(n.t, "the commit log has wrapped", func() bool {
		return n.metric("commit_log_written_bytes_total") > written+wal.MinCommitLogBytes && n.metric("checkpoints_total") >= checkpoints+2
	})
}

// metric returns a metric of the store.
func (n *ledgerNode) metric(name string) float64 {
	n.t.Helper()
	response, err := http.Get("http://" + n.HTTP + "/metrics")
	if err != nil {
		n.t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		n.t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(text), "\ntroupe_wal_"+name+" ")
	line, _, _ := strings.Cut(rest, "\n")
	value, err := strconv.ParseFloat(line, 64)
	if err != nil {
		n.t.Fatalf("reading the metric %s: %v", name, err)
	}
	return value
}
