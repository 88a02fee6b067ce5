package sim

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/client"
)

// An application that only writes to its database shows no write that could be slowed down. Its fetches and commits are the moments for
// faults instead: a write follows a fetch, and should precede a commit.

// workBegins is the time from a delivery until an application is at work on it, and has not finished.
const workBegins = 30 * time.Millisecond

func (s *commandStage) writesUnseen() bool {
	return s.command.Stored != "" && s.readsLines() && !s.printsReports.Load()
}

// awaitsCommit reports whether the next fault is the kill that lets a commit pass a write.
func (x *trial) awaitsCommit() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	t := x.armed
	return t != nil && t.fault.action == killInstance && t.fault.moment == beforeProcessing && t.fault.slow
}

// keepBusy publishes records while that kill waits, so that a periodic commit finds the application at work.
func (s *commandStage) keepBusy() {
	for x := s.trial; s.writesUnseen() && x.ctx.Err() == nil; time.Sleep(awaitInterval) {
		if x.awaitsCommit() && len(s.unstored()) < 3*backlogRecords {
			x.publishBacklog()
		}
	}
}

func (i *commandInstance) strikeAtDelivery(records int) {
	if i.trial.awaitsCommit() {
		return
	}
	if t := i.trial.reach(beforeProcessing, i.name, records); t != nil {
		time.AfterFunc(workBegins, func() { t.spring("right after it has received records") })
	}
}

func (i *commandInstance) strikeAtCommit(offsets map[client.TopicPartition]int64, forward func() kmsg.Response) kmsg.Response {
	x, records := i.trial, 0
	for p, offset := range offsets {
		records += int(max(0, offset-x.timeline.committedOffset(p)))
	}
	if t := x.reach(afterProcessing, i.name, records); t != nil {
		t.spring("right before its commit arrives")
	} else if x.awaitsCommit() {
		if t := x.reach(beforeProcessing, i.name, records); t != nil {
			i.tree.Pause()
			defer t.spring("right after a commit")
		}
	}
	return forward()
}
