package txn

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/clusterview"
)

// AbortOrphans aborts the transactions that no coordinator knows, as after the loss of __transaction_state. They would hold back
// read_committed consumers for good. It tries until the timeout, as the coordinators have only just started.
func AbortOrphans(ctx context.Context, o *cli.Operator, says io.Writer) error {
	aborted, until := 0, time.Now().Add(o.Timeout)
	err := cli.Progress(ctx, says, func(ctx context.Context) (cli.Step, error) {
		count, err := abortOrphansOnce(ctx, o)
		aborted += count
		denied := errors.Is(err, clusterview.ErrHiddenTopics) || errors.Is(err, kerr.TransactionalIDAuthorizationFailed)
		if err != nil && !denied && time.Now().Before(until) {
			return cli.Step{Says: "looking for transactions that no coordinator knows"}, nil
		}
		return cli.Step{Finished: true, Says: "aborted " + wording.Counted(aborted, "orphaned transaction")}, err
	})
	if err != nil {
		return fmt.Errorf("aborting orphaned transactions: %w; `%s` tries again", err, RecoverIncluding(msg.TransactionsTopic))
	}
	return nil
}

// abortOrphansOnce returns how many transactions it has aborted, also with an error.
func abortOrphansOnce(ctx context.Context, o *cli.Operator) (int, error) {
	client, err := o.Connect(ctx) // a new client has cached no leaders
	if err != nil {
		return 0, err
	}
	defer client.Close()
	v, err := clusterview.Fetch(ctx, o, client)
	if err != nil {
		return 0, err
	}
	if v.HidesTopics() {
		return 0, clusterview.ErrHiddenTopics
	}
	admin := kadm.NewClient(client)
	led, unled, err := transactionalPartitions(ctx, admin)
	if err != nil {
		return 0, err
	}
	open, err := ListOpen(ctx, client, led)
	if err != nil {
		return 0, err
	}
	producers := map[int64]bool{}
	for _, in := range led {
		for _, t := range open[in] {
			if !t.Hanging {
				continue
			}
			if failed := writeAbortMarker(ctx, admin, in, t); failed != nil {
				err = errors.Join(err, fmt.Errorf("in %s:%d: %w", in.Topic, in.Partition, failed))
			} else {
				producers[t.ProducerID] = true
			}
		}
	}
	if len(unled) > 0 {
		err = errors.Join(err, fmt.Errorf("partitions without a leader could not be checked: %s", cli.SomeOf(unled)))
	}
	return len(producers), err
}

// transactionalPartitions returns the partitions in which this cluster's coordinators end transactions. Those of a linked or imported
// topic have their coordinators in another cluster.
func transactionalPartitions(ctx context.Context, admin *kadm.Client) (led []clusterview.Partition, unled []string, _ error) {
	topics, err := admin.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, nil, err
	}
	delete(topics, msg.TransactionsTopic)
	delete(topics, msg.SchemasTopic)
	marksCopy := func(c kadm.Config) bool {
		return c.Key == msg.StoredBatchesConfig && c.MaybeValue() == "true" || c.Key == msg.LinkNameConfig && c.MaybeValue() != ""
	}
	const topicsPerRequest = 500
	for names := range slices.Chunk(topics.Names(), topicsPerRequest) {
		described, err := admin.DescribeTopicConfigs(ctx, names...)
		if err != nil {
			return nil, nil, err
		}
		for _, topic := range described {
			if topic.Err != nil {
				return nil, nil, fmt.Errorf("requesting the configs of topic %s: %w", topic.Name, topic.Err)
			}
			if slices.ContainsFunc(topic.Configs, marksCopy) {
				delete(topics, topic.Name)
			}
		}
	}
	topics.EachPartition(func(p kadm.PartitionDetail) {
		if p.Leader < 0 {
			unled = append(unled, fmt.Sprintf("%s:%d", p.Topic, p.Partition))
		} else {
			led = append(led, clusterview.Partition{Topic: p.Topic, Partition: p.Partition})
		}
	})
	slices.Sort(unled)
	return led, unled, nil
}

func RecoverIncluding(topic string) string {
	return "troupe partition recover --lost --unsafe --include " + topic
}
