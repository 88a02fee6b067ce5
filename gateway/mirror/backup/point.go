package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/point"
	"github.com/troupe/troupe/wal/record"
)

const (
	// markerWait is the pause between two looks at a transaction whose outcome is awaited.
	markerWait = 20 * time.Millisecond
	// outcomeTimeout limits how long a backup waits for outcomes. It exceeds the default of transaction.max.timeout.ms.
	outcomeTimeout = 16 * time.Minute
)

// backupPoint is a topic as a Kafka client with the permission Read sees it, during one round of a backup.
type backupPoint struct {
	*backingUp
	ctx context.Context
	// tails are what the last survey has found in each partition.
	tails []partitionTail
	// overtaken is set if a survey lacks records that compaction has removed.
	overtaken bool
	warning   string // of the point

	waited   time.Time // since when Wait is called
	reported bool
}

var _ point.Topic = (*backupPoint)(nil)

// partitionTail is the part of a partition from a last stable offset on, for which a read_committed fetch may return nothing.
type partitionTail struct {
	from int64
	// aborted has the transactions that the backup leaves out.
	aborted []msg.AbortedTransaction
}

func (t *partitionTail) abort(a msg.AbortedTransaction) { t.aborted = append(t.aborted, a) }

func (t *partitionTail) filter() msg.AbortedFilter {
	slices.SortStableFunc(t.aborted, func(a, b msg.AbortedTransaction) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	return msg.NewAbortedFilter(t.aborted)
}

// find returns the end of each partition, and completes tails.
func (s *backupPoint) find() (ends []int64, err error) {
	now, err := point.Now(s)
	s.warning = now.Warning
	for p, at := range now.Partitions {
		ends = append(ends, at.End)
		for _, o := range at.Open {
			if o.Commit == nil {
				s.tails[p].abort(msg.AbortedTransaction{ProducerID: o.ProducerID, FirstOffset: o.FirstOffset, LastOffset: at.End})
			}
		}
	}
	return ends, err
}

func (s *backupPoint) Positions() ([]msg.Position, error) {
	ends, err := s.listOffsets(s.ctx, s.admin.ListEndOffsets)
	if err != nil {
		return nil, err
	}
	stable, err := s.listOffsets(s.ctx, s.admin.ListCommittedOffsets)
	if err != nil {
		return nil, err
	}
	all, unstable := make([]msg.Position, len(ends)), []int32(nil)
	for p, end := range ends {
		all[p] = msg.Position{End: end, From: min(stable[p], end)}
		if stable[p] < end {
			unstable = append(unstable, int32(p))
		}
	}
	if unstable == nil {
		return all, nil
	}
	producers, err := s.producers(unstable)
	for _, p := range producers {
		if p.CurrentTxnStartOffset >= 0 {
			all[p.Partition].Open = append(all[p.Partition].Open,
				msg.OpenTransaction{ProducerID: p.ProducerID, Epoch: p.ProducerEpoch, FirstOffset: p.CurrentTxnStartOffset})
		}
	}
	return all, err
}

func (s *backupPoint) producers(partitions []int32) (all []kadm.DescribedProducer, err error) {
	var set kadm.TopicsSet
	set.Add(s.backup.Topic, partitions...)
	described, err := s.admin.DescribeProducers(s.ctx, set)
	if err != nil {
		return nil, fmt.Errorf("requesting the open transactions: %w", err)
	}
	for _, p := range described.SortedPartitions() {
		if p.Err != nil {
			return nil, fmt.Errorf("requesting the open transactions of partition %d: %w", p.Partition, p.Err)
		}
		all = append(all, p.ActiveProducers.Sorted()...)
	}
	return all, nil
}

// Committing asks the coordinators, which list only the transactional ids that the client may describe. For other producers, it
// looks for a partition in which the last marker may be that of the open transaction.
func (s *backupPoint) Committing(open []msg.OpenTransaction) (map[int64]bool, error) {
	unknown := map[int64]int16{} // epochs
	var ids []int64
	for _, o := range open {
		unknown[o.ProducerID], ids = o.Epoch, append(ids, o.ProducerID)
	}
	committing := map[int64]bool{}
	listed, _ := s.admin.ListTransactions(s.ctx, ids, nil) // after an error, more producers remain unknown
	for _, t := range listed {
		committing[t.ProducerID] = t.State == "PrepareCommit"
		delete(unknown, t.ProducerID)
	}
	if len(unknown) == 0 {
		return committing, nil
	}
	producers, err := s.producers(slices.Clone(s.topic.Partitions.Numbers()))
	for _, p := range producers {
		// A marker of TransactionV2 begins the next epoch, which has no sequence numbers yet. One of TransactionV1 keeps both.
		if epoch, ok := unknown[p.ProducerID]; ok && p.CurrentTxnStartOffset < 0 &&
			(p.ProducerEpoch > epoch || p.ProducerEpoch == epoch && p.LastSequence >= 0) {
			committing[p.ProducerID] = true
		}
	}
	return committing, err
}

func (s *backupPoint) Wait(partition int, t msg.OpenTransaction) error {
	if s.waited.IsZero() {
		s.waited = time.Now()
	}
	switch since := time.Since(s.waited); {
	case since > outcomeTimeout:
		return fmt.Errorf("the transaction of producer %d in partition %d has not ended within %s; `troupe partition describe %s:%d` "+
			"shows why", t.ProducerID, partition, outcomeTimeout, s.backup.Topic, partition)
	case since > time.Second && !s.reported:
		s.reported = true
		fmt.Fprintf(s.Says, "waiting for the transaction of producer %d in partition %d, which may be committed in another one; with "+
			"the permission Describe on its transactional id, a backup waits only if it is\n", t.ProducerID, partition)
	}
	clock.Sleep(s.ctx, clock.System(), markerWait+time.Since(s.waited)/50)
	return s.ctx.Err()
}

func (s *backupPoint) Survey(surveys []msg.Survey) (found []msg.Findings, err error) {
	s.tails = make([]partitionTail, len(surveys))
	for p, survey := range surveys {
		s.tails[p] = partitionTail{from: survey.From}
		surveyor := point.NewSurveyor(survey)
		surveyor.OnAbort = s.tails[p].abort
		read := partitionRead{partition: int32(p), next: survey.From, to: survey.To}
		if err := s.read(s.ctx, &read, func(b record.Batch, _ bool) error { return surveyor.Add(b) }); err != nil {
			return nil, err
		}
		s.overtaken = s.overtaken || read.compactedAt > survey.End
		found = append(found, surveyor.Findings())
	}
	return found, nil
}
