package kafkaclient

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// NewFetch returns a fetch of one partition, without a session. It waits for records, as a leader may have to open the log first.
func NewFetch(topic kadm.TopicDetail, partition int32, offset int64, maxBytes int32) *kmsg.FetchRequest {
	at := kmsg.NewFetchRequestTopicPartition()
	at.Partition, at.FetchOffset, at.PartitionMaxBytes = partition, offset, maxBytes
	t := kmsg.NewFetchRequestTopic()
	t.Topic, t.TopicID, t.Partitions = topic.Topic, topic.ID, []kmsg.FetchRequestTopicPartition{at}
	q := kmsg.NewPtrFetchRequest()
	q.MaxWaitMillis, q.MinBytes, q.SessionEpoch, q.Topics = FetchWaitMillis, 1, -1, []kmsg.FetchRequestTopic{t}
	return q
}

// FetchWaitMillis is how long a leader may wait for records, or take to open an idle log.
const FetchWaitMillis = 500

// ErrNoPartition is the error for a response that lacks the partition of its request.
var ErrNoPartition = errors.New("the response does not have the partition")

// Fetched returns the partition of the response to a NewFetch, or the error of the response or of the partition.
func Fetched(r *kmsg.FetchResponse) (*kmsg.FetchResponseTopicPartition, error) {
	if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
		return nil, err
	}
	if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		return nil, ErrNoPartition
	}
	p := &r.Topics[0].Partitions[0]
	return p, kerr.ErrorForCode(p.ErrorCode)
}

// EachBatch calls visit for the whole batches of a partition in a read_committed fetch. visible is false for markers, for the
// records of aborted transactions, and for batches without records. Messages of the formats 0 and 1 are converted. A corrupt batch is an
// error even if it looks invisible, since its header may be what is corrupt.
func EachBatch(r *kmsg.FetchResponseTopicPartition, visit func(b record.Batch, visible bool) error) error {
	aborted := make([]msg.AbortedTransaction, len(r.AbortedTransactions))
	for i, a := range r.AbortedTransactions {
		aborted[i] = msg.AbortedTransaction{ProducerID: a.ProducerID, FirstOffset: a.FirstOffset}
	}
	slices.SortFunc(aborted, func(a, b msg.AbortedTransaction) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	filter := msg.NewAbortedFilter(aborted)
	var converter record.Converter
	for rest := r.RecordBatches; len(rest) > 0; {
		b, after, err := converter.Next(rest)
		if errors.Is(err, record.ErrIncomplete) {
			return nil // the last batch of a response may be cut off
		}
		if err != nil {
			return err
		}
		if err := b.CheckSum(); err != nil {
			return fmt.Errorf("the batch at offset %d is corrupt: %w", b.BaseOffset(), err)
		}
		rest = after
		if err := visit(b, !filter.Skip(b) && b.Count() > 0); err != nil {
			return err
		}
	}
	return nil
}
