package admin

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/point"
	"github.com/troupe/troupe/coordinator/metadata"
)

// markerWait is the pause between two looks at a transaction whose commit markers are being written.
const markerWait = 5 * time.Millisecond

// choosePoint returns the point. It has no partitions if no transaction can be split, so that each leader may choose its own.
func (c *Client) choosePoint(ctx context.Context, q *ForkTopic, source *metadata.Topic) (at point.Point, err error) {
	image := c.Image()
	_, transactions := image.Topic(msg.TransactionsTopic)
	if !transactions || image.Overrides(msg.TopicResource, q.Source)["accept.stored.batches"] == "true" {
		return at, nil
	}
	if q.BetweenTransactions {
		at.Partitions, err = c.pointsBetweenTransactions(ctx, source, q.Ends)
		return at, err
	}
	topic := &forkSource{ctx: ctx, client: c, topic: source}
	if q.atPresent() {
		at, err = point.Now(topic)
	} else {
		at, err = point.At(topic, q.Ends)
	}
	if errors.Is(err, point.ErrInvalidEnd) {
		return at, msg.Errorf(kerr.OffsetOutOfRange, "%v", err)
	}
	return at, err
}

// forkSource is a topic as its leaders and the transaction coordinators describe it.
type forkSource struct {
	ctx    context.Context
	client *Client
	topic  *metadata.Topic
	waited time.Time // since when Wait is called
}

var _ point.Topic = (*forkSource)(nil)

func (s *forkSource) Positions() ([]msg.Position, error) {
	all := make([]msg.Position, len(s.topic.Partitions))
	return all, eachPartition(s.topic, func(p int) error {
		q := &msg.SurveyPartition{}
		err := s.askLeader(p, q)
		if err == nil {
			all[p] = q.Position
		}
		return err
	})
}

func (s *forkSource) Survey(surveys []msg.Survey) ([]msg.Findings, error) {
	all := make([]msg.Findings, len(surveys))
	return all, eachPartition(s.topic, func(p int) (err error) {
		for range forkAttempts {
			if all[p], err = s.surveyPartition(p, surveys[p]); !errors.Is(err, kerr.OffsetOutOfRange) {
				break // otherwise retention may have deleted the file that was being read
			}
		}
		return err
	})
}

// surveyPartition resumes a survey until it is complete.
func (s *forkSource) surveyPartition(p int, survey msg.Survey) (msg.Findings, error) {
	for s.ctx.Err() == nil {
		q := &msg.SurveyPartition{Survey: new(survey)}
		if err := s.askLeader(p, q); err != nil {
			return msg.Findings{}, err
		}
		if q.Findings.Paused == nil {
			return q.Findings, nil
		}
		survey.Resume = new(q.Findings)
	}
	return msg.Findings{}, s.ctx.Err()
}

func (s *forkSource) askLeader(p int, q *msg.SurveyPartition) error {
	id := msg.TopicPartition{Topic: s.topic.ID, Partition: int32(p)}
	leader, err := s.client.leaderOf(id)
	if err != nil {
		return err
	}
	return s.client.request(leader, msg.PartitionName(id), q)
}

// Committing asks all coordinators, as a producer id doesn't say which is its own. If one doesn't respond, it may be that of any
// producer that the others don't know.
func (s *forkSource) Committing(open []msg.OpenTransaction) (map[int64]bool, error) {
	committing, unreachable, listed := map[int64]bool{}, false, make(chan struct{})
	s.client.Router().ListTransactions(forkTimeout, func(all []msg.DescribedTransaction, failures []error) {
		for _, t := range all {
			committing[t.ID] = t.State == "PrepareCommit"
		}
		unreachable = len(failures) > 0
		close(listed)
	})
	<-listed
	for _, o := range open {
		if _, known := committing[o.ProducerID]; !known {
			committing[o.ProducerID] = unreachable
		}
	}
	return committing, nil
}

func (s *forkSource) Wait(partition int, t msg.OpenTransaction) error {
	now := s.client.Clock.Now()
	if s.waited.IsZero() {
		s.waited = now
	}
	if now.Sub(s.waited) > forkTimeout {
		return msg.Errorf(kerr.RequestTimedOut, "partition %d has not learnt the outcome of the transaction of producer %d within %s; "+
			"`troupe partition describe %s:%d` shows why", partition, t.ProducerID, forkTimeout, s.topic.Name, partition)
	}
	clock.Sleep(context.Background(), s.client.Clock, markerWait)
	return nil
}

// eachPartition calls do for the partitions of a topic, concurrentForks at a time.
func eachPartition(t *metadata.Topic, do func(p int) error) error {
	errs := make([]error, len(t.Partitions))
	slots := make(chan struct{}, concurrentForks)
	var all sync.WaitGroup
	for p := range t.Partitions {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			errs[p] = do(p)
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

func (c *Client) leaderOf(id msg.TopicPartition) (msg.NodeID, error) {
	led, _ := c.Directory.Leadership(id)
	if led.Leader == msg.NoNode {
		return msg.NoNode, msg.Errorf(kerr.LeaderNotAvailable, "partition %d has no leader; `troupe partition describe` shows why",
			id.Partition)
	}
	return led.Leader, nil
}

// request sends a request to an actor, and waits for forkTimeout at most. After an error, the actor may still use q.
func (c *Client) request(node msg.NodeID, actor string, q Request) error {
	return c.requestWithin(forkTimeout, node, actor, q)
}

// requestWithin is request with another timeout.
func (c *Client) requestWithin(timeout time.Duration, node msg.NodeID, actor string, q Request) error {
	answers := make(chan error, 2)
	q.Slot().Done = func(err error) { answers <- err }
	timer := c.Clock.AfterFunc(timeout, func() {
		answers <- msg.Errorf(kerr.RequestTimedOut, "%s on node %d did not respond within %s", actor, node, timeout)
	})
	defer timer.Stop()
	if err := c.At(node, actor).Post(q); err != nil {
		return err
	}
	return <-answers
}
