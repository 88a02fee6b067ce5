package queues

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/broker/share"
	"github.com/troupe/troupe/gateway/ops/explain"
)

// Purged is the outcome of a purge.
type Purged struct {
	// Offsets counts what was finished: records, and transaction markers that the group had not passed.
	Offsets int64 `json:"offsets"`
}

// Purge finishes all records of a share group, also while it has workers. It runs on a node, since Kafka's protocol has no such request.
// The client needs Read on the group and on all its topics.
func Purge(b *broker.Broker, authority *auth.Authority, c *auth.Client, group string) (purged Purged, _ error) {
	described, err := explain.DescribeQueue(b.Admin(), authority, c, group)
	if err != nil {
		return purged, err
	} else if described.Partial {
		return purged, kerr.TopicAuthorizationFailed
	}
	var all []share.Settlement
	seen := map[string]bool{}
	for _, read := range described.Partitions {
		t, exists := b.Admin().Image().Topic(read.Topic)
		if !exists || seen[t.Name] {
			continue
		}
		if err := rights.Consume.Check(authority, c, t.Name); err != nil {
			return purged, err
		}
		seen[t.Name] = true
		for p := range int32(len(t.Partitions)) { // also those that the group has not begun
			all = append(all, share.Settlement{Topic: t.Name, Partition: p, Purge: true})
		}
	}
	for some := range slices.Chunk(all, share.MaxRecords) {
		worker := share.Worker{Client: c, Group: group, Name: "purge"}
		err := purged.add(b, worker, some)
		if errors.Is(err, kerr.InvalidRecordState) { // a leader held the state from before a reset, and has now dropped it
			err = purged.add(b, worker, some)
		}
		if err != nil {
			return purged, fmt.Errorf("purging group %.255s, after %d offsets: %w", group, purged.Offsets, err)
		}
	}
	return purged, nil
}

// add purges some partitions, and counts the offsets of those in which that has succeeded.
func (p *Purged) add(b *broker.Broker, worker share.Worker, partitions []share.Settlement) error {
	done := make(chan error, 1)
	b.Shares().Acknowledge(worker, partitions, func(outcomes []share.Acked, err error) {
		for _, o := range outcomes {
			err = cmp.Or(err, o.Err)
			if o.Err == nil {
				p.Offsets += o.Purged
			}
		}
		done <- err
	})
	return <-done
}
