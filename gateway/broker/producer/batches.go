package producer

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/produce"
	"github.com/troupe/troupe/wal/record"
)

const (
	// maxBatchBytes is the limit of a batch, unless a single record is larger.
	maxBatchBytes = 512 << 10
	// attemptTimeout is how long an attempt to append a batch waits for its response, which is lost if the leader's node dies.
	attemptTimeout = 5 * time.Second
	// retryInterval is the pause before a batch is sent again. While the leader has no room it doubles, up to maxRetryInterval, since each
	// attempt takes the whole batch over the link that raft needs to catch up.
	retryInterval, maxRetryInterval = 50 * time.Millisecond, time.Second
)

// lane appends the records of one partition, one batch at a time. Each of its steps starts the next, so its own fields need no lock.
// A step that follows a callback begins on the clock, as the caller may be a partition or a link.
type lane struct {
	*Publication
	at msg.TopicPartition
	// batch has the indexes of the records that are being appended, and batches those of the next ones.
	batch   []int
	batches [][]int
	// now is the timestamp of the batch's records that have none.
	now int64
	// producer numbers the batch, unless its records have ids.
	producer *producer
	// unsure means that an earlier attempt may have appended the batch, or still may.
	unsure bool
	// pause is the last one before a retry of the batch.
	pause time.Duration
}

// split divides records into batches. The caller holds mu.
func (r *Publication) split(group []int) (batches [][]int) {
	for len(group) > 0 {
		size, n := 0, 0
		for ; n < len(group); n++ {
			one := &r.records[group[n]]
			if size += sizeOf(one) + len(one.ID); n > 0 && size > maxBatchBytes {
				break
			}
		}
		batches, group = append(batches, group[:n]), group[n:]
	}
	return batches
}

// next begins with the next batch.
func (l *lane) next() {
	l.batch, l.batches = l.batches[0], l.batches[1:]
	l.now, l.unsure, l.pause = l.o.Clock.Now().UnixMilli(), false, 0
	if l.identified {
		l.attempt()
	} else {
		l.takeProducer()
	}
}

// proceed goes on after a batch has its outcome.
func (l *lane) proceed() {
	if len(l.batches) > 0 {
		l.o.Clock.AfterFunc(0, l.next)
		return
	}
	last := false
	l.whileRunning(func() {
		l.lanes--
		last = l.lanes == 0
	})
	if last {
		l.end(nil)
	}
}

var errNoProducerID = msg.Errorf(kerr.CoordinatorNotAvailable, "there was no id for a producer in time; nothing was appended, try again")

func (l *lane) takeProducer() {
	if l.producer = l.producers.take(); l.producer != nil {
		l.attempt()
		return
	}
	if !l.whileRunning(func() { l.setError(l.batch, errNoProducerID) }) {
		return
	}
	l.o.ProducerID(func(id int64, err error) {
		if err != nil {
			l.whileRunning(func() { l.setError(l.batch, err) })
			l.proceed()
			return
		}
		l.producer = &producer{id: id, next: map[msg.TopicPartition]int32{}}
		l.o.Clock.AfterFunc(0, l.attempt)
	})
}

// setError sets the outcome of some of the partition's records. The caller holds mu.
func (l *lane) setError(records []int, err error) {
	err = produce.InPartition(l.topic, l.at.Partition, err)
	for _, index := range records {
		l.outcomes[index].Err = err
	}
}

var errInFlight = msg.NotAnsweredf("there was no response in time; whether the request took effect is unknown")

// attempt sends the batch. It is built anew, since an attempt that has timed out may still use its bytes.
func (l *lane) attempt() {
	var b record.Batch
	if !l.whileRunning(func() {
		records := make([]record.Record, len(l.batch))
		for i, index := range l.batch {
			records[i] = l.record(index)
		}
		b = record.BuildTimed(records)
		l.setError(l.batch, errInFlight)
	}) {
		l.putProducer(!l.unsure)
		return
	}
	if l.producer != nil {
		b.StampProducer(l.producer.id, 0, l.producer.next[l.at])
	}
	q := msg.AppendRecords{Partition: l.at, Batches: b, LeaderEpoch: -1, Identified: l.identified, Conditional: l.conditional}
	l.o.Append(l.topic, q, attemptTimeout, l.appended)
}

// record returns a record as it is stored. The caller holds mu.
func (l *lane) record(index int) record.Record {
	one := &l.records[index]
	r := one.Record
	r.Timestamp = cmp.Or(r.Timestamp, l.now)
	if one.ID != "" { // last, as a leader takes the last id of a record, whose own headers may have one
		r.Headers = append(slices.Clip(r.Headers), record.Header{Key: msg.MessageIDHeader, Value: []byte(one.ID)})
	}
	return r
}

// putProducer ends the use of the batch's producer. Another batch may use it only if the partition's next sequence number is certain.
func (l *lane) putProducer(certain bool) {
	if l.producer != nil && certain {
		l.producers.put(l.producer)
	}
	l.producer = nil
}

// appended receives the outcome of an attempt.
func (l *lane) appended(a msg.AppendedRecords, err error) {
	if l.producer != nil && len(l.producer.next) > 0 && !l.unsure && isForgotten(err) {
		l.o.Clock.AfterFunc(0, l.takeProducer) // another one
		return
	}
	if l.producer != nil && err == nil {
		l.producer.advance(l.at, len(l.batch))
	}
	if n := len(a.Records); n > 0 && n != len(l.batch) {
		err = produce.InPartition(l.topic, l.at.Partition,
			msg.NotAnsweredf("the leader has responded for %d of %d records; whether they were appended is unknown", n, len(l.batch)))
	}
	var repeat, invalid []int
	wasUnsure := l.unsure
	running := l.whileRunning(func() { repeat, invalid = l.note(&a, err) })
	if len(repeat) > 0 {
		if len(invalid) > 0 { // they are sifted as a batch of their own, whose outcome is certain
			l.batches = slices.Insert(l.batches, 0, invalid)
		}
		if !errors.Is(err, kerr.ThrottlingQuotaExceeded) {
			l.pause = 0
		}
		l.batch, l.pause = repeat, min(max(2*l.pause, retryInterval), maxRetryInterval)
		l.o.Clock.AfterFunc(l.pause, l.attempt)
		return
	}
	l.putProducer(err == nil ||
		!wasUnsure && (isAboutRecords(err) || isPassing(err) || isAny(err, kerr.NotEnoughReplicas, kerr.OffsetOutOfRange)))
	switch {
	case !running:
	case len(invalid) > 0 && len(l.batch) > 1 && !l.conditional:
		l.o.Clock.AfterFunc(0, func() { l.sift(invalid) })
	default:
		l.proceed()
	}
}

// note sets the outcomes of the batch's records. Of those that have failed, it returns the ones to send again, unless that would
// put one behind a later record, and the ones that may be invalid. The caller holds mu.
func (l *lane) note(a *msg.AppendedRecords, err error) (repeat, invalid []int) {
	wasUnsure, overtaken := l.unsure, false
	for i, index := range l.batch {
		one := msg.AppendedRecord{Offset: a.Base + int64(i), Timestamp: a.AppendTime, Duplicate: a.Duplicate, Err: err}
		if err == nil && len(a.Records) > 0 {
			one = a.Records[i]
		} else if a.AppendTime < 0 {
			one.Timestamp = cmp.Or(l.records[index].Timestamp, l.now)
		}
		out := &l.outcomes[index]
		if one.Err == nil {
			*out = model.Published{Ack: model.Ack{Partition: l.at.Partition, Offset: one.Offset, Timestamp: one.Timestamp,
				Duplicate: one.Duplicate}}
			overtaken = overtaken || len(repeat) > 0 && !one.Duplicate
			continue
		}
		out.Err = produce.RecordError(one.Err)
		switch {
		case isUnsettled(one.Err):
			l.unsure, repeat = true, append(repeat, index)
			continue
		case wasUnsure && !errors.Is(one.Err, kerr.UnknownTopicOrPartition):
			out.Err = msg.NotAnsweredf("whether an earlier attempt has appended the record is unknown; the last one failed: %v", one.Err)
		case isAboutRecords(one.Err):
			invalid = append(invalid, index)
		}
		if isPassing(one.Err) {
			repeat = append(repeat, index)
		}
	}
	if overtaken {
		return nil, invalid
	}
	return repeat, invalid
}

// isUnsettled reports whether a batch may have been appended, or may still be, although there was an error.
func isUnsettled(err error) bool {
	return isAny(err, kerr.NetworkException, kerr.RequestTimedOut, kerr.NotEnoughReplicasAfterAppend, kerr.NotLeaderForPartition)
}

// isPassing reports whether nothing was appended, for a reason that usually passes soon.
func isPassing(err error) bool {
	return isAny(err, kerr.LeaderNotAvailable, kerr.BrokerNotAvailable, kerr.ThrottlingQuotaExceeded, kerr.FencedLeaderEpoch,
		kerr.UnknownLeaderEpoch)
}

// isForgotten reports whether a partition does not know a producer any more, so that nothing was appended.
func isForgotten(err error) bool {
	return isAny(err, kerr.OutOfOrderSequenceNumber, kerr.UnknownProducerID)
}

// isAboutRecords reports whether a batch was rejected for what some of its records are.
func isAboutRecords(err error) bool {
	return isAny(err, kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.MessageTooLarge, kerr.RecordListTooLarge)
}

func isAny(err error, codes ...*kerr.Error) bool {
	return slices.ContainsFunc(codes, func(code *kerr.Error) bool { return errors.Is(err, code) })
}
