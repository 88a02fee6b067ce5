package client

import (
	"time"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// Workers without a share session get batches with the ranges that are locked for them, and acknowledge these by receipts.

// acquiredJobs returns the messages of a run that are locked for a worker. The locks of a run that can't be decoded expire.
func acquiredJobs(run batchRun, acquired []protocol.Acquired, released bool, lock time.Duration, worker string) ([]*heldJob, error) {
	n := int64(0)
	for _, r := range acquired {
		n += r.Last - r.First + 1
	}
	all := make([]heldJob, 0, min(max(n, 0), jobsPerRequest))
	err := run.visitMessages(func(m *Message) {
		for len(acquired) > 0 && acquired[0].Last < m.Offset {
			acquired = acquired[1:]
		}
		if len(acquired) > 0 && acquired[0].First <= m.Offset {
			all = append(all, heldJob{Job: Job{*m, acquired[0].Deliveries}, released: released, lock: lock, worker: worker})
		}
	})
	if err != nil {
		return nil, err
	}
	jobs := make([]*heldJob, len(all))
	for i := range all {
		jobs[i] = &all[i]
	}
	return jobs, nil
}

var outcomeNames = map[queue.Outcome]string{queue.Accept: model.OutcomeAccept, queue.Release: model.OutcomeRelease,
	queue.Reject: model.OutcomeReject, queue.Renew: model.OutcomeRenew, queue.Return: model.OutcomeReturn}

// continues reports whether an acknowledgement can share the receipt of the one before it, with which it then succeeds or fails.
func (a *jobAck) continues(before *jobAck) bool {
	return a.job.take == before.job.take && a.job.id().TopicPartition == before.job.id().TopicPartition && a.First == before.Last+1 &&
		a.Outcome == before.Outcome && a.Reason == before.Reason && a.Delay == nil && before.Delay == nil && !a.repeated && !before.repeated
}

// receiptsOf returns the request for acks, and where each of its receipts begins in them.
func receiptsOf(acks []jobAck) (request model.JobAcks, starts []int) {
	for from, to := 0, 1; from < len(acks); from, to = to, to+1 {
		for to < len(acks) && acks[to].continues(&acks[to-1]) {
			to++
		}
		a := &acks[from]
		receipt := model.JobReceipt{Topic: a.job.Topic, Partition: a.job.Partition, First: a.First, Last: acks[to-1].Last,
			Worker: a.job.worker}
		one := model.JobAck{Receipt: receipt.String(), Outcome: outcomeNames[a.Outcome], Reason: a.Reason}
		if a.Delay != nil {
			one.DelayMillis = new((*a.Delay + time.Millisecond - 1).Milliseconds())
		}
		request.Acks, starts = append(request.Acks, one), append(starts, from)
	}
	return request, starts
}

// receiptErrors returns the error of each of n acknowledgements. err is that of their whole request.
func receiptErrors(n int, starts []int, results model.AckResults, err error) []error {
	errs := make([]error, n)
	for i := range errs {
		errs[i] = err
	}
	bounds := append(starts, n)
	for _, f := range results.Failed {
		if f.Index < 0 || f.Index >= len(starts) {
			continue
		}
		for i := bounds[f.Index]; i < bounds[f.Index+1]; i++ {
			errs[i] = fromProtocolError("the node responds", f.Error)
		}
	}
	return errs
}
