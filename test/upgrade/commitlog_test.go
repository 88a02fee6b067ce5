//go:build e2e

package upgrade

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
)

// TestSingleNodeGoesBackAfterACleanStop takes one data directory back and forth between this release and the earlier one. That one
// opens it after a clean stop and, if it has no commit log, rejects it after a crash. Every start finds all acknowledged records, and no
// others.
func TestSingleNodeGoesBackAfterACleanStop(t *testing.T) {
	earlier := earlierRelease(t)
	current := program.Troupe(t)
	n := &singleNode{T: t, earlier: earlier, Node: process.Start(t, process.Binary(earlier), process.Env(held))}
	_, err := os.Stat(filepath.Join(n.Dir, "commitlog"))
	hasCommitLog := err == nil
	cl := n.client()
	if _, err := kadm.NewClient(cl).CreateTopic(t.Context(), singlePartitions, 1, nil, orders); err != nil {
		t.Fatal(err)
	}
	cl.Close()
	n.write("the earlier release")
	n.stop()

	n.run(current, "upgraded")
	n.stop()
	n.run(earlier, "back after a clean stop")
	n.Kill()
	n.run(current, "upgraded after a crash, with old cycles in the commit log")
	n.Kill()
	if !hasCommitLog {
		n.checkRejected()
	}
	n.run(current, "restarted after a crash")
	n.stop()
	n.run(earlier, "back again")
	n.Kill()
	n.run(current, "upgraded again")
	if hasCommitLog {
		n.Kill()
		n.run(earlier, "back after a crash")
	}
}

const singlePartitions = 3

// singleNode is a cluster of one node, and the values that it has acknowledged.
type singleNode struct {
	*testing.T
	*process.Node
	earlier string // the binary
	acked   [singlePartitions][]string
}

func (n *singleNode) client(options ...kgo.Opt) *kgo.Client {
	cl, err := franz.NewClient(append(options, kgo.SeedBrokers(n.Bootstrap))...)
	if err != nil {
		n.Fatal(err)
	}
	return cl
}

func (n *singleNode) stop() {
	if err := n.Stop(); err != nil {
		n.Fatal(err)
	}
}

// run starts a binary, adds records, and compares all that it has.
func (n *singleNode) run(binary, step string) {
	process.Binary(binary)(n.Node)
	if err := n.TryRestart(); err != nil {
		n.Fatalf("%s: %v", step, err)
	}
	n.write(step)
	n.compare(step)
	if binary != n.earlier && countMetric(n.Node, "troupe_wal_commit_log_writes_total", 0) != 0 {
		n.Errorf("%s: got no write of the commit log, want some", step)
	}
}

func (n *singleNode) write(step string) {
	cl := n.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	defer cl.Close()
	for i := range 20 * singlePartitions {
		r := &kgo.Record{Topic: orders, Partition: int32(i % singlePartitions), Value: fmt.Appendf(nil, "%s %d", step, i)}
		if err := cl.ProduceSync(n.Context(), r).FirstErr(); err != nil {
			n.Fatalf("%s: %v", step, err)
		}
		n.acked[r.Partition] = append(n.acked[r.Partition], string(r.Value))
	}
}

// compare reads each partition up to its last acknowledged record.
func (n *singleNode) compare(step string) {
	cl := n.client(kgo.ConsumeTopics(orders), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	defer cl.Close()
	ctx, cancel := context.WithTimeout(n.Context(), maxWait)
	defer cancel()
	var got [singlePartitions][]string
	for p, want := range n.acked {
		for !slices.Contains(got[p], want[len(want)-1]) && ctx.Err() == nil {
			cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got[r.Partition] = append(got[r.Partition], string(r.Value)) })
		}
		if !slices.Equal(got[p], want) {
			n.Fatalf("%s, partition %d: got %q, want %q", step, p, got[p], want)
		}
	}
}

// checkRejected checks that the earlier release does not start, says what to do, and changes no file.
func (n *singleNode) checkRejected() {
	before := n.checksums()
	ctx, cancel := context.WithTimeout(n.Context(), maxWait)
	defer cancel()
	cmd := exec.CommandContext(ctx, n.earlier, "serve", "--data", n.Dir, "--kafka", n.Bootstrap, "--http", "off", "--peer", "off",
		"--nats-routes", "off", "--nats", "off")
	out, err := cmd.CombinedOutput()
	const want = "start and stop the node with the release that ran last"
	if cmd.ProcessState.ExitCode() != 1 || !strings.Contains(string(out), want) {
		n.Errorf("the earlier release after a crash: got %v and %s, want exit code 1 and %q", err, out, want)
	}
	n.Logf("the earlier release says: %s", out)
	if after := n.checksums(); !maps.Equal(after, before) {
		n.Errorf("the earlier release has changed the directory: got %v, want %v", after, before)
	}
}

// checksums returns the checksum of each file in the data directory.
func (n *singleNode) checksums() map[string]string {
	sums := map[string]string{}
	err := filepath.WalkDir(n.Dir, func(path string, e fs.DirEntry, err error) error {
		var content []byte
		if err == nil && !e.IsDir() {
			content, err = os.ReadFile(path)
		}
		sums[path] = fmt.Sprintf("%.8x", sha256.Sum256(content))
		return err
	})
	if err != nil {
		n.Fatal(err)
	}
	return sums
}
