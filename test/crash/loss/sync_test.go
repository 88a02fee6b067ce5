//go:build e2e

package loss

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/internal/traffic"
)

func TestFailedSyncEndsTheNode(t *testing.T) { endsTheNode(t, failingDisk, false) }

func TestFailedDirectWriteEndsTheNode(t *testing.T) { endsTheNode(t, failingDirectWrites, true) }

// endsTheNode gives the disk a fault: the record that waited for it is not acknowledged, the process ends with its own exit code, and
// what was acknowledged before is there when the disk is well again. That record goes through the commit log if it is small.
func endsTheNode(t *testing.T, fault string, small bool) {
	n := startOnLedger(t)
	work := traffic.New(n.Bootstrap)
	if err := work.Create(t.Context(), 4, 1); err != nil {
		t.Fatal(err)
	}
	cl, err := franz.NewClient(kgo.SeedBrokers(n.Bootstrap), kgo.DefaultProduceTopic(traffic.Topic),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	// The first records sync their file, until the commit log has grown. Three cycles leave room for more.
	for i := 0; i < 2 || n.metric("commit_log_writes_total") < 3; i++ {
		if i == 1000 {
			t.Fatalf("%d records were acknowledged without the commit log", i)
		}
		r := kgo.StringRecord(fmt.Sprintf("r000-p0 before %06d", i))
		if err := cl.ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
		work.Acknowledged(r)
	}
	n.setFault(fault)
	last := "r000-p0 never synced"
	if !small {
		last += strings.Repeat(".", 200<<10)
	}
	ctx, cancel := context.WithCancel(t.Context())
	acked := make(chan error, 1)
	go func() { acked <- cl.ProduceSync(ctx, kgo.StringRecord(last)).FirstErr() }()
	select {
	case <-n.Exited():
	case err := <-acked:
		t.Fatalf("the record was answered (%v) while the disk refuses to sync", err)
	case <-time.After(2 * time.Minute):
		t.Fatal("the node goes on after a failed sync")
	}
	cancel()
	if code := n.ExitCode(); code != node.ExitStorage {
		t.Errorf("the node ended with exit code %d, want %d", code, node.ExitStorage)
	}
	n.setFault("")
	n.Restart()
	verifying, stop := context.WithTimeout(t.Context(), 2*time.Minute)
	defer stop()
	missing, err := work.Verify(verifying)
	if err != nil {
		t.Fatal(err)
	}
	report(t, missing)
}
