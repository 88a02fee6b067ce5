package delay

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/delay/schedule"
	"github.com/troupe/troupe/gateway/broker/expand"
	"github.com/troupe/troupe/gateway/due"
)

// coldLog is a log whose reads from an offset on return no batches, and miss.
type coldLog struct {
	msg.View
	from   int64
	miss   error
	misses int
}

func (l *coldLog) Read(q msg.ReadRequest) (msg.ReadResult, error) {
	if q.Offset < l.from {
		return l.View.Read(q)
	}
	l.misses++
	return msg.ReadResult{Release: func() {}}, l.miss
}

func TestSchedulerPausesAtRecordsThatAreNotReadableYet(t *testing.T) {
	for _, miss := range []error{nil, msg.ErrNotReadable} {
		s, v := scattered(t, perBatch, time.Millisecond)
		s.schedule = schedule.New(due.Cursor{}, 0, perBatch, maxScheduled)
		check := func(what string, step func(stagedLog) error) {
			t.Helper()
			cold := &coldLog{View: v, miss: miss}
			s.wakeAt = time.Time{}
			err := step(stagedLog{view: cold, memory: new(expand.Turn)})
			if pause := s.wakeAt.Sub(firstDue); err != nil || cold.misses != 1 || pause != pollInterval {
				t.Fatalf("%s: got %v, %d reads and a pause of %v, want one read and %v", what, err, cold.misses, pause, pollInterval)
			}
			if err := step(stagedLog{view: v, memory: new(expand.Turn)}); err != nil || len(s.copies.byOffset) != perBatch {
				t.Fatalf("%s: got %v and %d records to deliver, want %d", what, err, len(s.copies.byOffset), perBatch)
			}
		}
		check("scanning", func(log stagedLog) error { return s.read(log, firstDue) })
		s.copies = copies{limit: enoughCopyBytes}
		s.copies.plan(s.schedule, firstDue)
		check("reading ahead", func(log stagedLog) error { return s.readCopies(log, firstDue) })
	}
}
