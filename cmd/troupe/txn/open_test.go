package txn

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// halfDown is a cluster in which one of two coordinators does not respond.
type halfDown struct{}

func (halfDown) ListTransactions(context.Context, []int64, []string) (kadm.ListedTransactions, error) {
	return kadm.ListedTransactions{"mover": {TxnID: "mover"}}, &kadm.ShardErrors{Errs: []kadm.ShardError{{Err: kerr.BrokerNotAvailable}}}
}

func (halfDown) DescribeTransactions(_ context.Context, ids ...string) (kadm.DescribedTransactions, error) {
	return kadm.DescribedTransactions{ids[0]: {TxnID: ids[0], ProducerID: 7}}, nil
}

// While a node is down, the transactions that the others coordinate are still named.
func TestTransactionsAreNamedWhileANodeIsDown(t *testing.T) {
	got, err := coordinated(t.Context(), halfDown{}, []int64{7})
	if len(got) != 1 || got[0].TxnID != "mover" || err == nil {
		t.Errorf("got %+v, %v, want the transaction of mover and an error", got, err)
	}
}
