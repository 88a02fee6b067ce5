//go:build e2e

package transactions

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
)

// log is the content of all partitions as a reader sees it.
type log map[place]string

func reader(bootstrap []string, isolation kgo.IsolationLevel, opts ...kgo.Opt) (*kgo.Client, error) {
	return franz.NewClient(append(opts, kgo.SeedBrokers(bootstrap...), kgo.ConsumeTopics(accounts, tokens),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(isolation), kgo.FetchMaxWait(200*time.Millisecond),
		kgo.MetadataMinAge(50*time.Millisecond))...)
}

// follow reads both topics until ctx ends. A record that is read twice must not have changed.
func (h *history) follow(ctx context.Context, bootstrap []string, isolation kgo.IsolationLevel) log {
	cl, err := reader(bootstrap, isolation)
	if err != nil {
		h.violated("following the topics: %v", err)
		return nil
	}
	defer cl.Close()
	seen := log{}
	for ctx.Err() == nil {
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			at, value := placeOf(r), string(r.Value)
			if before, again := seen[at]; again && before != value {
				h.violated("%v was read as %q, and later as %q", at, before, value)
			}
			seen[at] = value
		})
	}
	return seen
}

// readAll reads both topics up to their ends. It also returns the offsets behind the last records.
func readAll(ctx context.Context, bootstrap []string, isolation kgo.IsolationLevel) (log, error) {
	cl, err := reader(bootstrap, isolation, kgo.KeepControlRecords())
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	ends, err := listEnds(ctx, kadm.NewClient(cl))
	if err != nil {
		return nil, err
	}
	left := map[place]bool{} // the last offset of each partition: a marker, because all records are transactional
	ends.Each(func(o kadm.ListedOffset) {
		if o.Offset > 0 {
			left[place{o.Topic, o.Partition, o.Offset - 1}] = true
		}
	})
	all := log{}
	for len(left) > 0 {
		fetched := cl.PollFetches(ctx)
		if ctx.Err() != nil {
			return nil, fmt.Errorf("read %d records, and never the last ones of some partitions, %v: %w", len(all), left, ctx.Err())
		}
		fetched.EachRecord(func(r *kgo.Record) {
			if delete(left, placeOf(r)); !r.Attrs.IsControl() {
				all[placeOf(r)] = string(r.Value)
			}
		})
	}
	return all, nil
}

// listEnds returns the ends of all partitions. It tries again until ctx ends, as leaderships move back to nodes that have returned.
func listEnds(ctx context.Context, adm *kadm.Client) (kadm.ListedOffsets, error) {
	for {
		ends, err := adm.ListEndOffsets(ctx, accounts, tokens)
		if err == nil {
			err = ends.Error()
		}
		if err == nil || ctx.Err() != nil {
			return ends, err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// awaitEnds waits until no transaction is open any more, and the last stable offset of each partition has reached its end.
func awaitEnds(ctx context.Context, bootstrap []string) error {
	cl, err := franz.NewClient(kgo.SeedBrokers(bootstrap...))
	if err != nil {
		return err
	}
	defer cl.Close()
	adm := kadm.NewClient(cl)
	for {
		open := openTransactions(ctx, adm)
		if open == "" {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("transactions hang: %s", open)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// openTransactions describes the first transaction found that has not ended, or the error that hides it.
func openTransactions(ctx context.Context, adm *kadm.Client) string {
	listed, err := adm.ListTransactions(ctx, nil, []string{"Ongoing", "PrepareCommit", "PrepareAbort"})
	if err != nil {
		return err.Error()
	}
	for _, t := range listed.Sorted() {
		return fmt.Sprintf("%s is in state %s, as are %d others", t.TxnID, t.State, len(listed)-1)
	}
	stable, err := adm.ListCommittedOffsets(ctx, accounts, tokens)
	if err == nil {
		err = stable.Error()
	}
	if err != nil {
		return err.Error()
	}
	ends, err := adm.ListEndOffsets(ctx, accounts, tokens)
	if err == nil {
		err = ends.Error()
	}
	if err != nil {
		return err.Error()
	}
	text := ""
	ends.Each(func(end kadm.ListedOffset) {
		if o, _ := stable.Lookup(end.Topic, end.Partition); o.Offset != end.Offset {
			text = fmt.Sprintf("%s/%d ends at %d, and its last stable offset is %d", end.Topic, end.Partition, end.Offset, o.Offset)
		}
	})
	return text
}
