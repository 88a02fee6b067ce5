package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/clusterview"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// Open is a transaction that is open in a partition.
type Open struct {
	ProducerID    int64 `json:"producer_id"`
	ProducerEpoch int16 `json:"producer_epoch"`
	// FirstOffset is that of the transaction's first record in the partition.
	FirstOffset int64 `json:"first_offset"`
	// LastWrite is when the producer last wrote to the partition.
	LastWrite time.Time `json:"last_write"`
	// ID and Started are the transactional id, and when the transaction began. They are known from the coordinator.
	ID      string     `json:"transactional_id,omitempty"`
	Started *time.Time `json:"started,omitempty"`
	// Hanging means that no coordinator knows the transaction, so that it never ends by itself.
	Hanging bool `json:"hanging,omitempty"`

	coordinatorEpoch int32
}

// ListOpen returns the transactions that are open in each of the given partitions, oldest first, with what their
// coordinators know about them. If there is an error, some may be missing, and it is not known which of them hang.
//
// Transactions begin and end while the coordinators are asked. So the partitions are asked before and after that, and only
// a transaction that was open all the time can be a hanging one.
func ListOpen(ctx context.Context, client *kgo.Client, in []clusterview.Partition) (map[clusterview.Partition][]Open, error) {
	admin := kadm.NewClient(client)
	open, err := writtenTransactions(ctx, admin, in)
	var producers []int64
	for _, transactions := range open {
		for _, t := range transactions {
			producers = append(producers, t.ProducerID)
		}
	}
	if len(producers) == 0 {
		return open, err
	}
	known, errKnown := coordinated(ctx, allCoordinators{admin, client}, producers)
	unlisted := slices.DeleteFunc(producers, func(id int64) bool {
		return slices.ContainsFunc(known, func(d kadm.DescribedTransaction) bool { return d.ProducerID == id })
	})
	if errKnown == nil && len(unlisted) > 0 {
		errKnown = kafkaclient.CheckSeesTransactions(ctx, client, unlisted, unfinishedStates)
	}
	later, errLater := writtenTransactions(ctx, admin, in)
	err = errors.Join(err, errKnown, errLater)
	for p, transactions := range open {
		for i := range transactions {
			transactions[i].identify(p, known)
		}
		open[p] = slices.DeleteFunc(transactions, func(t Open) bool {
			return t.ID == "" && errLater == nil && !slices.ContainsFunc(later[p], t.same)
		})
		for i := range open[p] {
			open[p][i].Hanging = err == nil && open[p][i].ID == ""
		}
	}
	return open, err
}

// same reports whether two transactions of a partition are the same one.
func (t *Open) same(other Open) bool {
	return t.ProducerID == other.ProducerID && t.FirstOffset == other.FirstOffset
}

// writtenTransactions returns the transactions that are open in each of the given partitions, oldest first, as the
// partitions' leaders know them.
func writtenTransactions(ctx context.Context, admin *kadm.Client, in []clusterview.Partition) (map[clusterview.Partition][]Open, error) {
	var wanted kadm.TopicsSet
	for _, p := range in {
		wanted.Add(p.Topic, p.Partition)
	}
	described, err := admin.DescribeProducers(ctx, wanted)
	open := map[clusterview.Partition][]Open{}
	for _, p := range in {
		answer := described[p.Topic].Partitions[p.Partition]
		if answer.Err != nil {
			err = errors.Join(err, fmt.Errorf("requesting the producers of %s:%d: %w", p.Topic, p.Partition,
				kafkaclient.SayWhy(answer.Err, answer.ErrMessage)))
		}
		for _, d := range answer.ActiveProducers {
			if d.CurrentTxnStartOffset >= 0 {
				open[p] = append(open[p], Open{ProducerID: d.ProducerID, ProducerEpoch: d.ProducerEpoch,
					FirstOffset: d.CurrentTxnStartOffset, LastWrite: time.UnixMilli(d.LastTimestamp), coordinatorEpoch: d.CoordinatorEpoch})
			}
		}
		slices.SortFunc(open[p], func(a, b Open) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	}
	return open, err
}

// coordinators is the part of kadm.Client that asks all transaction coordinators.
type coordinators interface {
	ListTransactions(ctx context.Context, producers []int64, states []string) (kadm.ListedTransactions, error)
	DescribeTransactions(ctx context.Context, ids ...string) (kadm.DescribedTransactions, error)
}

// allCoordinators reports an error if a coordinator has no leader. Its transactions don't hang, and may still be committed.
type allCoordinators struct {
	*kadm.Client
	kafka *kgo.Client
}

func (a allCoordinators) ListTransactions(ctx context.Context, producers []int64, states []string) (kadm.ListedTransactions, error) {
	return kafkaclient.AllTransactions(ctx, a.kafka, producers, states)
}

// coordinated returns the unfinished transactions of producers that the coordinators know. If some don't respond, it
// returns those of the others and an error.
func coordinated(ctx context.Context, admin coordinators, producers []int64) ([]kadm.DescribedTransaction, error) {
	listed, err := admin.ListTransactions(ctx, producers, unfinishedStates)
	if len(listed) == 0 {
		return nil, err
	}
	described, errDescribed := admin.DescribeTransactions(ctx, listed.TransactionalIDs()...)
	err = errors.Join(err, errDescribed)
	for _, d := range described {
		if !errors.Is(d.Err, kerr.TransactionalIDNotFound) { // it has ended and expired since
			err = errors.Join(err, d.Err)
		}
	}
	return described.Sorted(), err
}

// identify adds what the coordinators know about a transaction that is open in a partition.
func (t *Open) identify(in clusterview.Partition, known []kadm.DescribedTransaction) {
	for _, d := range known {
		if d.ProducerID == t.ProducerID && d.Topics.Lookup(in.Topic, in.Partition) {
			started := time.UnixMilli(d.StartTimestamp)
			t.ID, t.Started = d.TxnID, &started
			return
		}
	}
}

// Explain says whose transaction is open in a partition, and what to do about it.
func (t *Open) Explain(topic string, partition int32) string {
	switch {
	case t.ID != "":
		return fmt.Sprintf("the transaction of %s (producer %d) is open since %s; `troupe txn why %s` says more", t.ID, t.ProducerID,
			cli.LocalTime(*t.Started), cli.ShellWord(t.ID))
	case t.Hanging:
		return fmt.Sprintf("no coordinator knows the transaction of producer %d, which last wrote at %s; "+
			"`troupe txn abort --partition %s:%d --producer-id %d` ends it", t.ProducerID, cli.LocalTime(t.LastWrite), topic, partition,
			t.ProducerID)
	}
	return fmt.Sprintf("the transaction of producer %d is open, which last wrote at %s", t.ProducerID, cli.LocalTime(t.LastWrite))
}
