package main

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/ops/overview"
)

func TestStatusNamesWhatDependsOnARack(t *testing.T) {
	v := clusterView{overview.Cluster{RackRisks: []overview.RackRisk{
		{Rack: "a", Metadata: true, Topics: strings.Fields("t1 t2 t3 t4 t5 t6")},
		{Rack: "b\n", Topics: []string{"orders"}},
	}}}
	const want = `without rack "a", no majority of replicas would be left for the metadata log and 6 topics (t1, t2, t3, t4, t5, …)
without rack "b\n", no majority of replicas would be left for 1 topic (orders)
`
	var got strings.Builder
	if err := v.print(&got); err != nil || !strings.HasSuffix(got.String(), want) {
		t.Errorf("got %v and\n%s\nwant at its end\n%s", err, &got, want)
	}
}
