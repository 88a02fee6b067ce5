package txn

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/clusterview"
)

// abortHanging ends a transaction that is open in a partition and that no coordinator knows.
func (o *abortion) abortHanging(c *cobra.Command) error {
	if !strings.Contains(o.partition, ":") {
		return cli.Misusef("--partition %s: name the partition, too, for example %s:0", o.partition, o.partition)
	}
	client, err := o.Connect(c.Context())
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	partitions, err := clusterview.Choose(c.Context(), o.AsCluster(client), []string{o.partition})
	if err != nil {
		return err
	}
	in := partitions[0]
	t, err := o.findHanging(c.Context(), client, in)
	if err != nil {
		return err
	}
	what := fmt.Sprintf("The transaction of producer %d, which is open in %s from offset %d on, will be aborted there", t.ProducerID,
		o.partition,
		t.FirstOffset)
	if err := o.confirm(c, what, "the producer's id", fmt.Sprint(t.ProducerID)); err != nil {
		return err
	}
	if err := writeAbortMarker(c.Context(), admin, in, t); err != nil {
		return fmt.Errorf("ending the transaction of producer %d in %s: %w", t.ProducerID, o.partition, err)
	}
	if o.AsJSON {
		return cli.PrintJSON(c.OutOrStdout(), t)
	}
	fmt.Fprintf(c.OutOrStdout(), "aborted the transaction of producer %d in %s\n", t.ProducerID, o.partition)
	return nil
}

// findHanging returns the transaction that the flags name, after it has made sure that no coordinator knows it.
func (o *abortion) findHanging(ctx context.Context, client *kgo.Client, in clusterview.Partition) (Open, error) {
	open, err := ListOpen(ctx, client, []clusterview.Partition{in})
	if err != nil {
		return Open{}, fmt.Errorf("looking for the transaction of producer %d in %s: %w; nothing was changed", o.producer,
			o.partition, err)
	}
	at := slices.IndexFunc(open[in], func(t Open) bool { return t.ProducerID == o.producer })
	if at < 0 {
		return Open{}, fmt.Errorf("producer %d has no open transaction in %s; `troupe partition describe %s` shows what holds "+
			"back readers", o.producer, o.partition, o.partition)
	}
	t := open[in][at]
	if !t.Hanging {
		return t, fmt.Errorf("the transaction of producer %d is that of transactional id %s; abort it with `troupe txn abort %s`",
			t.ProducerID, t.ID, cli.ShellWord(t.ID))
	}
	return t, nil
}

func writeAbortMarker(ctx context.Context, admin *kadm.Client, in clusterview.Partition, t Open) error {
	m := kadm.TxnMarkers{ProducerID: t.ProducerID, ProducerEpoch: t.ProducerEpoch, CoordinatorEpoch: max(t.coordinatorEpoch, 0)}
	m.Topics.Add(in.Topic, in.Partition)
	written, err := admin.WriteTxnMarkers(ctx, m)
	if err != nil {
		return err
	}
	return written[t.ProducerID].Topics[in.Topic].Partitions[in.Partition].Err
}
