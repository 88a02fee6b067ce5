package consume

import (
	"errors"

	"github.com/troupe/troupe/gateway/broker/expand"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/wal/record"
)

// sendLarge sends up to limit records of a batch from an offset on, at the sender's pace. It returns their number and the offset to
// continue at.
func sendLarge(l *expand.Large, out *sender, from int64, limit int, o outgoing, subject string) (int, int64, error) {
	if err := l.Reserve(expand.StepBytes); err != nil {
		return 0, from, err
	}
	return out.sendBatch(l.Batch, l.Reserve, func(*record.Record) error { return l.Err() }, from, limit, o, subject)
}

// largeBatch is the error with which a step gives up at a batch.
type largeBatch struct{ record.Batch }

func (largeBatch) Error() string { return member.ErrLarge.Error() }

// asLarge returns the batch at which a step has given up, or nil.
func asLarge(err error) record.Batch {
	var large largeBatch
	errors.As(err, &large)
	return large.Batch
}
