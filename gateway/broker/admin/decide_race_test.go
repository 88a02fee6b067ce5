package admin

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// busyLeader is a leader that somebody looks up while something else happens.
type busyLeader struct {
	leader
	meanwhile func()
}

func (l *busyLeader) Leadership(tp msg.TopicPartition) (msg.Leadership, bool) {
	if f := l.meanwhile; f != nil {
		l.meanwhile = nil
		f()
	}
	return l.leader.Leadership(tp)
}

// A refusal may come just when the answer is looked for. The request is then sent again once. Sent twice, the client would
// hear that its topic exists already.
func TestRefusalWhileAnswerIsLookedFor(t *testing.T) {
	silent := attempt{none: true}
	script := &scriptedController{attempts: []attempt{silent, silent, {answer: kerr.TopicAlreadyExists}}}
	s := newStage(t, script)
	directory := &busyLeader{leader: 2}
	s.Directory = directory
	var answers []error
	Decide(s.Client, time.Minute, func() *msg.CreateTopics { return &msg.CreateTopics{} }, func(_ *msg.CreateTopics, err error) {
		answers = append(answers, err)
	})
	directory.meanwhile = func() { script.seen[0].(*msg.CreateTopics).Answer(kerr.NotController) }
	s.clock.Advance(answerPatience)
	s.clock.Advance(2 * controllerAgain)
	checkSent(t, script.seen, "cc")
	script.seen[1].(*msg.CreateTopics).Answer(nil)
	if len(answers) != 1 || answers[0] != nil {
		t.Errorf("got the answers %v, want one without an error", answers)
	}
}

// A client that has heard that nothing was changed can rely on it.
func TestNothingIsSentAfterTheTimeout(t *testing.T) {
	script := &scriptedController{attempts: []attempt{{taken: msg.ErrStopped}, {}}}
	s := newStage(t, script)
	directory := &busyLeader{leader: 2}
	s.Directory = directory
	var answers []error
	Decide(s.Client, controllerAgain+1, func() *msg.CreateTopics { return &msg.CreateTopics{} }, func(_ *msg.CreateTopics, err error) {
		answers = append(answers, err)
	})
	directory.meanwhile = func() { s.clock.Advance(1) }
	s.clock.Advance(controllerAgain)
	if len(answers) != 1 || msg.Code(answers[0]) != kerr.RequestTimedOut.Code {
		t.Errorf("got the answers %v, want one with REQUEST_TIMED_OUT", answers)
	}
	checkSent(t, script.seen, "c")
}
