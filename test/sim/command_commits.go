package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/client"
)

const (
	// maxEarlyCommits limits the kills of watchCommit in a trial, since they do no harm if reports were only late.
	maxEarlyCommits = 3
	// reportPolls is how many milliseconds a commit waits for results and relayed reports that are on their way.
	reportPolls = 500
)

// watchCommit kills an instance right after it has committed a record that is not processed. Such a window may last microseconds, so no
// planned fault would hit it. The verdict is still left to the checks. Nothing is killed before the first fault, when the search finds
// out whether reports work at all.
func (i *commandInstance) watchCommit(q *kmsg.OffsetCommitRequest, forward func() kmsg.Response) kmsg.Response {
	x, offsets := i.trial, map[client.TopicPartition]int64{}
	for _, t := range q.Topics {
		for _, part := range t.Partitions {
			p := i.stage.broker.partition(t.Topic, t.TopicID, part.Partition)
			offsets[p] = part.Offset
			i.movePosition(p, func(at *readPosition) { at.committed = max(at.committed, part.Offset) })
		}
	}
	if i.stage.writesUnseen() {
		return i.strikeAtCommit(offsets, forward)
	}
	early := i.findEarlyCommit(offsets)
	if early == nil || !x.hasInjected() || !i.stage.wantsEarlyCommit() {
		return forward()
	}
	defer i.holdWrites()()
	for n := 0; early != nil && n < reportPolls && (i.stage.readsTopics() || i.relayed.Load()); n++ {
		time.Sleep(time.Millisecond)
		early = i.findEarlyCommit(offsets)
	}
	early = i.findEarlyCommit(offsets)
	response := forward()
	if early != nil && isAccepted(response) && !i.tree.HasExited() && !i.killed.Load() && i.stage.wantsEarlyCommit() {
		i.stage.mu.Lock()
		i.stage.earlyCommits = append(i.stage.earlyCommits, early)
		i.stage.mu.Unlock()
		x.await(time.Second, func() bool { return x.timeline.isCommitted(early) }) // for the order of the story
		x.noteFault(fmt.Sprintf("%s %s right after it has committed record %q, which is not processed yet", i.name, killInstance, early.id))
		i.Kill()
	}
	return response
}

// wantsEarlyCommit is false while the record of an earlier kill is missing, as one story is enough.
func (s *commandStage) wantsEarlyCommit() bool {
	_, waiting, _ := s.trial.records.snapshot()
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(s.earlyCommits)
	return n == 0 || n < maxEarlyCommits && !slices.Contains(waiting, s.earlyCommits[n-1])
}

// findEarlyCommit returns a record that these offsets newly commit although it is not processed, or nil.
func (i *commandInstance) findEarlyCommit(offsets map[client.TopicPartition]int64) *inputRecord {
	i.tree.Drain()
	for p, offset := range offsets {
		for _, r := range i.trial.records.waitingIn(p, i.trial.timeline.committedOffset(p), offset) {
			if !i.stage.isInDoubt(r) && !i.stage.mayBeReportedByOther(r, i) {
				return r
			}
		}
	}
	return nil
}

func isAccepted(commit kmsg.Response) bool {
	r, ok := commit.(*kmsg.OffsetCommitResponse)
	return ok && slices.ContainsFunc(r.Topics, func(t kmsg.OffsetCommitResponseTopic) bool {
		return slices.ContainsFunc(t.Partitions, func(p kmsg.OffsetCommitResponseTopicPartition) bool { return p.ErrorCode == 0 })
	})
}
