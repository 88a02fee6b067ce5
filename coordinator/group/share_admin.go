package group

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// shareQuestion is a DescribeShares that waits for the ends of its logs. finished has ShareState.Finished for each partition.
type shareQuestion struct {
	request  *msg.DescribeShares
	logs     *msg.ReadLogs
	finished []int64
}

// describeShares describes the states of a group, and asks the leaders for what the lags need.
func (c *core) describeShares(q *msg.DescribeShares) {
	_, k, err := c.shareGroup(q.Group, false)
	if err != nil {
		c.answer(q, err)
		return
	}
	q.Members, q.Workers = k.size(), k.workerCount()
	question := shareQuestion{request: q, logs: &msg.ReadLogs{}}
	for _, at := range k.progress.partitions(nil) {
		s, topic := k.states[at], k.progress[at.topic][at.partition].topic
		d := msg.DescribedShare{Topic: at.topic, TopicID: topic, Partition: at.partition, Start: s.Start, Lag: -1,
			DeadLettered: s.DeadLettered, Dropped: s.Dropped, Lost: s.lost(), State: new(s.ShareState), Partitions: s.partitions}
		if c.now.Sub(s.reported) < msg.ShareReportLife {
			d.ShareActivity = s.activity
		}
		question.logs.Logs = appendLog(question.logs.Logs, topic, at.partition)
		q.Partitions, question.finished = append(q.Partitions, d), append(question.finished, s.Finished)
	}
	if !c.lags.enabled {
		c.answer(q, nil)
		return
	}
	c.describing, c.out.Sends = append(c.describing, question), append(c.out.Sends, question.logs)
}

func (c *core) receiveShareLogs(logs *msg.ReadLogs) {
	at := slices.IndexFunc(c.describing, func(q shareQuestion) bool { return q.logs == logs })
	if at < 0 {
		return
	}
	question := c.describing[at]
	c.describing = slices.Delete(c.describing, at, at+1)
	for i, end := range logs.Ends {
		if p := &question.request.Partitions[i]; end >= 0 {
			p.Lag = msg.Lag(p.Start+question.finished[i], logs.Starts[i], end)
			c.describeRetention(question.request.Group, p, logs.Starts[i])
		}
	}
	c.answer(question.request, nil)
}

func (c *core) refuseShareQuestions(err error) {
	for _, q := range c.describing {
		c.answer(q.request, err)
	}
	c.describing = nil
}

// emptyShareGroup is shareGroup for requests that need it without members.
func (c *core) emptyShareGroup(id string, create bool) (*group, *shared, error) {
	g, k, err := c.shareGroup(id, create)
	if err == nil && !k.empty() {
		err = msg.Errorf(kerr.NonEmptyGroup, "Group %.255s is not empty: stop its consumers and workers, and wait %v.", id,
			msg.ShareReportLife)
	} else if err == nil {
		err = k.checkAllReported(c, id)
	}
	return g, k, err
}

// checkAllReported returns a retriable error while a group may only seem to be empty, as the reports of workers are not stored.
func (k *shared) checkAllReported(c *core, id string) error {
	if len(k.states) > 0 && c.now.Before(k.allReported) {
		return msg.Errorf(kerr.CoordinatorLoadInProgress, "the new coordinator of group %.255s does not know yet whether it has workers: "+
			"try again within %v", id, reportsWithin)
	}
	return nil
}

// resetShares replaces states, which fences their owners.
func (c *core) resetShares(q *msg.ResetShares) error {
	g, k, err := c.emptyShareGroup(q.Group, true)
	if err != nil {
		return err
	}
	if err := c.checkCommitSize(&msg.CommitOffsets{Group: q.Group, Offsets: q.Offsets}); err != nil {
		return err
	}
	for i := range q.Offsets {
		o := &q.Offsets[i]
		t, known := c.image.Topic(o.Topic)
		if o.Err != nil {
			continue
		} else if known {
			o.TopicID = t.ID
		}
		if !known || !t.Has(o.Partition) {
			o.Err = msg.Errorf(kerr.UnknownTopicOrPartition, "there is no partition %d of %.255s", o.Partition, o.Topic)
			continue
		} else if o.Offset < 0 {
			o.Err = msg.Errorf(kerr.InvalidRequest, "invalid start offset: got %d, want 0 or more", o.Offset)
			continue
		}
		at := namedPartition{o.Topic, o.Partition}
		s := k.stateOf(at, t.ID)
		if s == nil {
			if s, o.Err = c.newShareState(g, t); o.Err != nil {
				continue
			}
		}
		s.reset(o.Offset)
		if copied := q.States[i]; copied != nil {
			c.charge(g, len(copied.Ranges))
			s.ShareState = *copied
		}
		c.storeShareState(g, k, at, t.ID, s)
	}
	return nil
}

func (c *core) deleteShares(q *msg.DeleteShares) error {
	g, k, err := c.emptyShareGroup(q.Group, false)
	if err != nil {
		return err
	}
	named := map[string]bool{}
	for i := range q.Topics {
		t := &q.Topics[i]
		if named[t.Topic] = t.Err == nil; t.Err == nil && k.progress[t.Topic] == nil {
			t.Err = msg.Errorf(kerr.UnknownTopicOrPartition, "group %.255s has no offsets for topic %.255s", q.Group, t.Topic)
		}
	}
	k.forgetTopics(c, g, func(at namedPartition, _ offset) bool { return named[at.topic] })
	return nil
}
