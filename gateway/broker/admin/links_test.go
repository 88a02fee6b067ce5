package admin

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// surveyedPartition has the same result for each survey, and remembers the requests.
type surveyedPartition struct {
	found  msg.Findings
	err    error
	survey msg.Survey
	fork   *msg.ForkPoint
}

func (p *surveyedPartition) Post(m msg.Message) error {
	switch q := m.(type) {
	case *msg.SurveyPartition:
		if q.Survey != nil {
			p.survey, q.Findings = *q.Survey, p.found
		}
		q.Answer(p.err)
	case *msg.ForkPartition:
		p.fork, q.Point, q.Last = q.Chosen, &msg.ForkPoint{End: q.End}, 1
		q.Answer(nil)
	}
	return nil
}

func forkBetweenTransactions(t *testing.T, p *surveyedPartition, end int64) (*ForkedTopic, error) {
	image := imageWithOrders(t, metadata.TopicCreated{ID: msg.TopicID{2}, Name: msg.TransactionsTopic})
	at := func(_ msg.NodeID, name string) msg.Target {
		if name == msg.ControllerName {
			return &scriptedController{attempts: []attempt{{}}}
		}
		return p
	}
	client := New(Options{At: at, Directory: ledByNode2{}, Image: func() *metadata.Image { return image },
		Clock: patientClock{clock.NewVirtual(time.Unix(0, 0))}})
	return client.Fork(t.Context(), ForkTopic{Source: "orders", Name: "copy", Ends: []int64{end}, BetweenTransactions: true})
}

func TestForkBetweenTransactionsEndsWhereNoneIsOpen(t *testing.T) {
	for want, open := range map[int64][]msg.OpenTransaction{20: nil, 12: {{ProducerID: 7, FirstOffset: 15}}} {
		p := &surveyedPartition{found: msg.Findings{End: 20, Open: open, Overlapping: 12}}
		forked, err := forkBetweenTransactions(t, p, 20)
		if err != nil || forked.Partitions[0].End != want || p.fork == nil || len(p.fork.Open) > 0 {
			t.Errorf("with %+v open: got %+v at %+v, %v, want the end %d, and no transaction to end", open, forked, p.fork, err, want)
		}
		if s := p.survey; s.From != -1 || s.End != 20 || s.To != 20 {
			t.Errorf("got the survey %+v, want one from the log start to offset 20", s)
		}
	}
}

// A failback copies the topic anew if it gets this error.
func TestForkBetweenTransactionsFailsIfRetentionHasPassedItsEnd(t *testing.T) {
	p := &surveyedPartition{err: msg.Errorf(kerr.OffsetOutOfRange, "deleted")}
	if _, err := forkBetweenTransactions(t, p, 20); !errors.Is(err, kerr.OffsetOutOfRange) || p.fork != nil {
		t.Errorf("got %v and a fork at %+v, want OFFSET_OUT_OF_RANGE and none", err, p.fork)
	}
}
