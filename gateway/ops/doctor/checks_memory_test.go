package doctor

import (
	"fmt"
	"slices"
	"testing"

	"github.com/troupe/troupe/actors/configs"
)

func TestReplicasBeyondMemoryAndAMissingCheckAreFindings(t *testing.T) {
	e := soundCluster()
	for _, n := range e.nodes {
		n.configs = described(map[string]string{configs.MemoryCheck: ""})
	}
	e.cluster.Topics[0].Partitions = slices.Repeat(e.cluster.Topics[0].Partitions, 16_385)
	e.nodes[0].report.Memory *= 2
	var got []string
	for _, f := range e.Findings() {
		got = append(got, fmt.Sprint(f.Nodes, " ", f.Text))
	}
	want := []string{"[0 1 2 3] nothing prevents more partitions than fit into memory",
		"[1 2] the replicas need about 513 MiB, and the node has 512 MiB for them"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestReplicasBeyondTheTestedNumberAreAWarning(t *testing.T) {
	for count, want := range map[int]string{
		20_000: "",
		20_001: "warning [0 1 2] 20001 replicas per node exceed the tested 20000, so failovers may be slow",
	} {
		e := soundCluster()
		for _, n := range e.nodes {
			n.report.Memory *= 2
		}
		e.cluster.Topics[0].Partitions = slices.Repeat(e.cluster.Topics[0].Partitions, count)
		got := ""
		for _, f := range e.Findings() {
			got += fmt.Sprint(f.Severity, " ", f.Nodes, " ", f.Text)
		}
		if got != want {
			t.Errorf("%d replicas: got %q, want %q", count, got, want)
		}
	}
}

func TestReceiveBuffersBeyondAQuarterOfTheMemoryAreAWarning(t *testing.T) {
	e := soundCluster()
	e.nodes[0].report.ReceiveBuffers = ReceiveBuffers{Connections: 128, Bytes: 256 << 20}
	e.nodes[1].report.ReceiveBuffers = ReceiveBuffers{Connections: 129, Bytes: 258 << 20}
	e.nodes[2].report.ReceiveBuffers, e.nodes[2].report.Memory = e.nodes[1].report.ReceiveBuffers, 0
	got := ""
	for _, f := range e.Findings() {
		got += fmt.Sprint(f.Severity, " ", f.Nodes, " ", f.Text)
	}
	want := "warning [1] while producers are held back, the kernel's receive buffers of 129 connections can take 258 MiB of the node's " +
		"1024 MiB"
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
