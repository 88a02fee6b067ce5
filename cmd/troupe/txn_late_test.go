package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/gateway/ops/clusterhealth"
	"github.com/troupe/troupe/test/poll"
)

func TestHangingTransactionIsAFaultUntilItIsAborted(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	start := func(t *testing.T, maxTimeout string) *txnTest {
		kafka, operator, _ := nodetest.Serve(t, func(o *node.Options) { o.Dir, o.Static["transaction.max.timeout.ms"] = dir, maxTimeout })
		test := &txnTest{T: t, ctx: t.Context(), env: map[string]string{"TROUPE_BOOTSTRAP": kafka, "TROUPE_OPERATOR": operator}}
		test.admin = kadm.NewClient(test.connect())
		return test
	}
	awaitLate := func(test *txnTest, want int) {
		poll.Until(test.T, fmt.Sprintf("the metric counts %d late transactions", want), func() bool {
			return strings.Contains(test.wantHTTP("GET /metrics", ""), fmt.Sprintf("troupe_partitions_late_transactions %d\n", want))
		})
		poll.Until(test.T, fmt.Sprintf("there are %d faults about transactions", want), func() bool {
			return strings.Count(test.wantHTTP("GET /admin/faults", ""), string(clusterhealth.HangingTransaction)) == want
		})
		if got := runShell(test.T, test.env, "", "cluster", "doctor"); strings.Count(got, "consumers in orders:0") != want {
			test.Errorf("the doctor: got\n%s\nwant %d findings about orders:0", got, want)
		}
	}
	var producer int64
	t.Run("within the longest timeout", func(t *testing.T) {
		test := start(t, "900000")
		test.want("", "topic create orders --partitions 1")
		producer = test.begin("mover")
		if _, err := test.admin.DeleteTopics(test.ctx, msg.TransactionsTopic); err != nil {
			t.Fatal(err)
		}
		awaitLate(test, 0)
	})

	test := start(t, "1")
	awaitLate(test, 1)
	test.want("", "cluster doctor", "`troupe partition describe orders:0`")
	test.want("", "cluster check "+test.env["TROUPE_OPERATOR"])
	abort := fmt.Sprint("txn abort --partition orders:0 --producer-id ", producer)
	test.want("", "partition describe orders:0", "`troupe "+abort+"`")
	test.want("", abort+" --yes", "aborted the transaction")
	awaitLate(test, 0)
}
