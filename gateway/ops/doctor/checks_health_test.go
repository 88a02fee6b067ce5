package doctor

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/ops/clusterhealth"
)

func TestHangingTransactionIsOneFinding(t *testing.T) {
	var judged clusterhealth.Judgement
	judged.AddNode(clusterhealth.HangingTransaction, 2)
	faults := judged.Faults(nil)
	for name, c := range map[string]struct {
		faults []clusterhealth.Fault
		late   []string
		want   string
	}{
		"the topic is visible": {faults, []string{"orders:3"}, "consumers in orders:3"},
		"the topic is hidden":  {faults, nil, "node 2 leads partitions with a hanging transaction"},
	} {
		e := soundCluster()
		e.nodes[0].report.Faults, e.nodes[2].report.LateTransactions = c.faults, c.late
		got := e.Findings()
		if len(got) != 1 || got[0].Cause != clusterhealth.HangingTransaction || got[0].Severity != Problem ||
			got[0].Check != "transactions" || !strings.Contains(got[0].Text, c.want) {
			t.Errorf("%s: got %+v, want one problem of the check transactions, with its cause and %q", name, got, c.want)
		}
	}
}
