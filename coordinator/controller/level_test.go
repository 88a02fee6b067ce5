package controller

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/wal/record"
)

func TestFollowerIsFencedWhileItWaitsForTheServingLevel(t *testing.T) {
	const level = metadata.ServingLevel - 1
	cluster := newSimulatedCluster(t, 1, 2)
	older := msg.Registration{ID: 3, Incarnation: "older", Directory: "dir3", MinLevel: 1, MaxLevel: level}
	var stored []record.Record
	for _, r := range metadatatest.AtLevel(t, level).Apply(metadata.NodeRegistered{Registration: older}).Image().Snapshot() {
		stored = append(stored, metadata.Encode(r))
	}
	cluster.commitBatch(&msg.Append{Batches: []record.Batch{record.Build(stored, cluster.clock.Now())}})
	cluster.startNode(1)
	cluster.elect(1)
	cluster.runFor(time.Second)
	cluster.join(2)
	for range 15 {
		q := &msg.Heartbeat{Node: older.ID, Incarnation: older.Incarnation}
		cluster.send(1, q, &q.Completion)
		cluster.runFor(time.Second)
	}
	if got, want := cluster.describeNodes(2), "1f 2f 3 "; got != want {
		t.Errorf("while the older node runs: got the nodes %q, want %q", got, want)
	}
	cluster.runFor(15 * time.Second)
	if got, want := cluster.describeNodes(2), "1 2 3f "; got != want {
		t.Errorf("after the older node has died: got the nodes %q, want %q", got, want)
	}
}
