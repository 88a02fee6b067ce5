package cluster

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/troupe/clusterview"
	"github.com/troupe/troupe/gateway/ops/overview"
)

func TestStatusNamesSickNodes(t *testing.T) {
	v := clusterview.View{Cluster: overview.Cluster{Nodes: []overview.Node{
		{ID: 1, Sick: []string{"full_disk", "new\n"}}, {ID: 2, ClockUnconfirmed: true}, {ID: 3, Corrupt: true},
	}}}
	v.SetFaults(nil)
	var got strings.Builder
	err := printStatus(&v, &got)
	for _, want := range []string{"node 1 is sick: a disk is full", `node 1 is sick: "new\n"`, "node 2 deletes nothing by age",
		"node 3 has a corrupt log"} {
		if err != nil || !strings.Contains(got.String(), want) {
			t.Errorf("got %v and\n%s\nwant %s", err, &got, want)
		}
	}
}

func TestStatusNamesWhatDependsOnARack(t *testing.T) {
	v := clusterview.View{Cluster: overview.Cluster{RackRisks: []overview.RackRisk{
		{Rack: "a", Metadata: true, Topics: strings.Fields("t1 t2 t3 t4 t5 t6")},
		{Rack: "b\n", Topics: []string{"orders"}},
	}}}
	const want = `without rack "a", no majority of replicas would be left for the metadata log and 6 topics (t1, t2, t3, t4, t5, …)
without rack "b\n", no majority of replicas would be left for 1 topic (orders)
`
	var got strings.Builder
	if err := printStatus(&v, &got); err != nil || !strings.HasSuffix(got.String(), want) {
		t.Errorf("got %v and\n%s\nwant at its end\n%s", err, &got, want)
	}
}
