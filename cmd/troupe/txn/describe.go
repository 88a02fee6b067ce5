package txn

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/cmd/troupe/cli"
)

// transactionView is a transactional id in the output of txn describe.
type transactionView struct {
	ID            string `json:"transactional_id"`
	State         string `json:"state"`
	ProducerID    int64  `json:"producer_id"`
	ProducerEpoch int16  `json:"producer_epoch"`
	Coordinator   int32  `json:"coordinator"`
	TimeoutMillis int32  `json:"timeout_ms"`
	// Started is when the current or last transaction began, nil if there was none.
	Started *time.Time         `json:"started"`
	Topics  []transactionTopic `json:"topics"`
}

// transactionTopic has the partitions of a topic that an unfinished transaction has written to.
type transactionTopic struct {
	Topic      string  `json:"topic"`
	Partitions []int32 `json:"partitions"`
}

func describeCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	c := &cobra.Command{
		Use:   "describe ID…",
		Short: "Show the producer of transactional ids, and the partitions of open transactions",
		Args:  cli.Arguments(cobra.MinimumNArgs(1)),
	}
	c.ValidArgsFunction = completeTransactions(&r)
	c.RunE = func(c *cobra.Command, ids []string) error {
		admin, err := r.Admin(c.Context())
		if err != nil {
			return err
		}
		defer admin.Close()
		described, err := cli.Retried(c.Context(), r.Timeout, func() (kadm.DescribedTransactions, error) {
			return admin.DescribeTransactions(c.Context(), ids...)
		})
		if err != nil && !cli.OfParts(err) {
			return fmt.Errorf("describing transactions: %w", err)
		}
		all, failed := []transactionView{}, map[string]error{}
		for _, d := range described.Sorted() {
			switch {
			case errors.Is(d.Err, kerr.TransactionalIDNotFound):
				failed[d.TxnID] = noTransactionalID(d.TxnID)
			case d.Err != nil:
				failed[d.TxnID] = fmt.Errorf("transactional id %s: %w", d.TxnID, d.Err)
			default:
				all = append(all, viewTransaction(d))
			}
		}
		if r.AsJSON {
			return errors.Join(cli.PrintJSON(c.OutOrStdout(), all), cli.EachOf(failed), err)
		}
		for _, t := range all {
			if err := t.print(c.OutOrStdout()); err != nil {
				return err
			}
		}
		return errors.Join(cli.EachOf(failed), err)
	}
	s.RemoteFlags(c, &r)
	return c
}

func noTransactionalID(id string) error {
	return fmt.Errorf("transactional id %s does not exist, or has expired; `troupe txn list` shows the existing ones", id)
}

func viewTransaction(d kadm.DescribedTransaction) transactionView {
	t := transactionView{ID: d.TxnID, State: d.State, ProducerID: d.ProducerID, ProducerEpoch: d.ProducerEpoch, Coordinator: d.Coordinator,
		TimeoutMillis: d.TimeoutMillis, Topics: []transactionTopic{}}
	if d.StartTimestamp >= 0 {
		started := time.UnixMilli(d.StartTimestamp)
		t.Started = &started
	}
	for _, topic := range d.Topics.Sorted() {
		slices.Sort(topic.Partitions)
		t.Topics = append(t.Topics, transactionTopic{topic.Topic, topic.Partitions})
	}
	return t
}

func (t transactionView) print(w io.Writer) error {
	fmt.Fprintf(w, "%s: %s, producer %d in epoch %d, coordinated by node %d\n", cli.Printable(t.ID, ""), t.State, t.ProducerID,
		t.ProducerEpoch, t.Coordinator)
	if !slices.Contains(unfinishedStates, t.State) {
		return nil
	}
	if t.Started != nil {
		fmt.Fprintf(w, "  open since %s, aborted after %s\n", cli.LocalTime(*t.Started), time.Duration(t.TimeoutMillis)*time.Millisecond)
	}
	rows := [][]string{{"  TOPIC", "PARTITIONS"}}
	for _, topic := range t.Topics {
		rows = append(rows, []string{"  " + topic.Topic, cli.Joined(topic.Partitions)})
	}
	return cli.Table(w, rows)
}
