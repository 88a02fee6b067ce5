package admin

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/wal/record"
)

// attempt is a controller's reaction to a request: it refuses it, or answers it.
type attempt struct {
	taken  error
	answer error
	none   bool // it is taken and never answered
	found  msg.FindAnswer
}

// scriptedController answers each request with the next attempt, and stays with the last.
type scriptedController struct {
	attempts []attempt
	applied  int64
	seen     []msg.Message
}

func (s *scriptedController) Post(m msg.Message) error {
	now := s.attempts[min(len(s.seen), len(s.attempts)-1)]
	s.seen = append(s.seen, m)
	if find, ok := m.(*msg.FindAnswer); ok {
		find.Outcome, find.Answer = now.found.Outcome, now.found.Answer
	}
	if now.taken == nil && !now.none {
		m.(Request).Slot().AnswerAt(s.applied, now.answer)
	}
	return now.taken
}

// leader says who leads the metadata log.
type leader msg.NodeID

const ledEpoch = 7

func (l leader) Leadership(tp msg.TopicPartition) (msg.Leadership, bool) {
	return msg.Leadership{Leader: msg.NodeID(l), Epoch: ledEpoch}, tp.Topic == msg.MetadataTopicID
}

// stage is a client with a virtual clock, and the controller of node 2, which leads the metadata log.
type stage struct {
	*Client
	clock *clock.Virtual
	image *metadata.Image
}

func newStage(t *testing.T, script *scriptedController) *stage {
	s := &stage{clock: clock.NewVirtual(time.Unix(0, 0)), image: metadatatest.New(t).Image()}
	at := func(node msg.NodeID, name string) msg.Target {
		if node != 2 || name != msg.ControllerName {
			return &scriptedController{attempts: []attempt{{taken: msg.ErrStopped}}}
		}
		return script
	}
	s.Client = New(Options{At: at, Directory: leader(2), Image: func() *metadata.Image { return s.image }, Clock: s.clock})
	return s
}

// follow sets an image that includes the metadata log up to an offset.
func (s *stage) follow(t *testing.T, offset int64) {
	for s.image.Offset() < offset {
		b := record.Build([]record.Record{metadata.Encode(metadata.RaftIDsIssued{Next: s.image.NextRaftID() + 1})}, time.UnixMilli(0))
		b.Stamp(s.image.Offset()+1, 1)
		next, _, err := s.image.Apply(b)
		if err != nil {
			t.Fatal(err)
		}
		s.image = next
	}
}

// A request goes to whichever controller takes it, and again only where nothing can have happened.
func TestDecide(t *testing.T) {
	const limit = time.Second
	moved := msg.Errorf(kerr.NotController, "node 1 does not lead the metadata log")
	for _, tt := range []struct {
		name     string
		attempts []attempt
		sent     int
		after    time.Duration
		want     int16
	}{
		{"done", []attempt{{}}, 1, 0, 0},
		{"refused for what it asks", []attempt{{answer: kerr.InvalidRequest}}, 1, 0, kerr.InvalidRequest.Code},
		{"the controller has moved", []attempt{{answer: moved}, {}}, 2, controllerAgain, 0},
		{"it has stopped", []attempt{{answer: msg.ErrStopped}, {}}, 2, controllerAgain, 0},
		{"nobody is there", []attempt{{taken: msg.ErrStopped}, {taken: msg.ErrStopped}, {}}, 3, 2 * controllerAgain, 0},
		{"its mailbox is full", []attempt{{taken: msg.ErrMailboxFull}, {}}, 2, controllerAgain, 0},
		{"its node does not have the controller", []attempt{{answer: kerr.NotLeaderForPartition}, {}}, 2, controllerAgain, 0},
		{"nobody ever is", []attempt{{taken: msg.ErrStopped}}, 20, limit, kerr.RequestTimedOut.Code},
		{"it never answers", []attempt{{none: true}}, 1, limit, kerr.RequestTimedOut.Code},
	} {
		t.Run(tt.name, func(t *testing.T) {
			script := &scriptedController{attempts: tt.attempts}
			s := newStage(t, script)
			answers, code := 0, int16(0)
			Decide(s.Client, limit, func() *msg.CreateTopics { return &msg.CreateTopics{} }, func(_ *msg.CreateTopics, err error) {
				answers, code = answers+1, msg.Code(err)
			})
			for passed := tt.after; passed > 0; passed -= controllerAgain {
				if answers > 0 {
					t.Fatalf("answered %s too early", passed)
				}
				s.clock.Advance(controllerAgain)
			}
			if answers != 1 || code != tt.want || len(script.seen) != tt.sent {
				t.Errorf("answered %d times, with %d; sent %d times. Want once, %d, %d", answers, code, len(script.seen), tt.want, tt.sent)
			}
			s.clock.Advance(limit)
			if answers != 1 || len(script.seen) != tt.sent {
				t.Errorf("later answered %d times, sent %d times", answers, len(script.seen))
			}
		})
	}
}

// If the answer was lost, the next controller is asked for it. The request is sent again only if it has changed nothing.
func TestLostAnswerIsFound(t *testing.T) {
	const limit = time.Second
	lost := attempt{answer: msg.NotAnsweredf("node 2 was lost before it answered")}
	created := attempt{found: msg.FindAnswer{Outcome: msg.CarriedOut, Answer: []byte(`[{"partitions":3}]`)}}
	absent := attempt{found: msg.FindAnswer{Outcome: msg.NothingChanged}}
	for _, tt := range []struct {
		name     string
		attempts []attempt
		// sent has a c for each request to create the topic, and an f for each one that looks for an answer.
		sent string
		want int16
	}{
		{"carried out", []attempt{lost, created}, "cf", 0},
		{"not carried out", []attempt{lost, absent, {}}, "cfc", 0},
		{"not carried out, and lost again", []attempt{lost, absent, lost, created}, "cfcf", 0},
		{"the controller has moved", []attempt{lost, {answer: kerr.NotController}, {taken: msg.ErrStopped}, created}, "cfff", 0},
		{"the answer about it is lost, too", []attempt{lost, lost, created}, "cff", 0},
		{"nobody knows", []attempt{lost, {}}, "cf", kerr.RequestTimedOut.Code},
		{"no controller is there", []attempt{lost, {none: true}}, "cf", kerr.RequestTimedOut.Code},
	} {
		t.Run(tt.name, func(t *testing.T) {
			script := &scriptedController{attempts: tt.attempts}
			s := newStage(t, script)
			var answers []error
			build := func() *msg.CreateTopics { return &msg.CreateTopics{Topics: []*msg.NewTopic{{Partitions: -1}}} }
			Decide(s.Client, limit, build, func(q *msg.CreateTopics, err error) {
				answers = append(answers, err)
				if found := tt.attempts[len(tt.attempts)-1].found; err == nil && found.Answer != nil && q.Topics[0].Partitions != 3 {
					t.Errorf("the answer has %d partitions, want 3", q.Topics[0].Partitions)
				}
			})
			for range limit / controllerAgain {
				s.clock.Advance(controllerAgain)
			}
			if len(answers) != 1 || msg.Code(answers[0]) != tt.want {
				t.Fatalf("got the answers %v, want one with code %d", answers, tt.want)
			}
			if tt.want != 0 && !strings.Contains(answers[0].Error(), "check whether the change was made") {
				t.Errorf("the error does not say what to do: %v", answers[0])
			}
			checkSent(t, script.seen, tt.sent)
		})
	}
}

// A request or its answer may be lost without a sign, so an answer that takes long is looked for. If it comes meanwhile, it
// counts.
func TestLateAnswerIsLookedFor(t *testing.T) {
	silent := attempt{none: true}
	for _, tt := range []struct {
		name   string
		second attempt
		sent   string
		late   bool // the first request is answered in the end
	}{
		{"the answer was lost", attempt{found: msg.FindAnswer{Outcome: msg.CarriedOut, Answer: []byte(`[{}]`)}}, "cf", false},
		{"the request was lost", attempt{found: msg.FindAnswer{Outcome: msg.NothingChanged}}, "cfc", false},
		{"the controller is slow", silent, "cf", true},
		{"the controller is slow and does not know the outcome", attempt{found: msg.FindAnswer{Outcome: msg.OutcomeUnknown}}, "cf", true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			script := &scriptedController{attempts: []attempt{silent, tt.second, {}}}
			s := newStage(t, script)
			var answers []error
			build := func() *msg.CreateTopics { return &msg.CreateTopics{Topics: []*msg.NewTopic{{}}} }
			Decide(s.Client, time.Minute, build, func(_ *msg.CreateTopics, err error) { answers = append(answers, err) })
			s.clock.Advance(answerPatience - 1)
			checkSent(t, script.seen, "c")
			s.clock.Advance(1)
			s.clock.Advance(controllerAgain)
			if tt.late {
				if len(answers) > 0 {
					t.Fatalf("answered %v while the controller works", answers)
				}
				script.seen[0].(*msg.CreateTopics).Answer(nil)
			}
			s.clock.Advance(time.Minute)
			if len(answers) != 1 || answers[0] != nil {
				t.Errorf("got the answers %v, want one without an error", answers)
			}
			checkSent(t, script.seen, tt.sent)
		})
	}
}

// A search can be lost without a sign, too. It is repeated, and the first response to either counts.
func TestLateSearchIsRepeated(t *testing.T) {
	lost, silent := attempt{answer: msg.NotAnsweredf("node 2 was lost before it answered")}, attempt{none: true}
	absent := func(m msg.Message) {
		find := m.(*msg.FindAnswer)
		find.Outcome = msg.NothingChanged
		find.Slot().Answer(nil)
	}
	for name, order := range map[string][2]int{"the first is late": {1, 2}, "the second overtakes it": {2, 1}} {
		t.Run(name, func(t *testing.T) {
			script := &scriptedController{attempts: []attempt{lost, silent, silent, {}}}
			s := newStage(t, script)
			var answers []error
			build := func() *msg.CreateTopics { return &msg.CreateTopics{} }
			Decide(s.Client, time.Minute, build, func(_ *msg.CreateTopics, err error) { answers = append(answers, err) })
			s.clock.Advance(controllerAgain)
			s.clock.Advance(answerPatience)
			checkSent(t, script.seen, "cff")
			if t.Failed() {
				return
			}
			absent(script.seen[order[0]])
			s.clock.Advance(controllerAgain)
			absent(script.seen[order[1]])
			s.clock.Advance(time.Minute)
			checkSent(t, script.seen, "cffc")
			if len(answers) != 1 || answers[0] != nil {
				t.Errorf("got the answers %v, want one without an error", answers)
			}
		})
	}
}

// While the first attempt may still be carried out, a search that fails must not cause a second one.
func TestFailedSearchDoesNotRepeatTheRequest(t *testing.T) {
	silent := attempt{none: true}
	script := &scriptedController{attempts: []attempt{silent, silent, {found: msg.FindAnswer{Outcome: msg.OutcomeUnknown}}, silent}}
	s := newStage(t, script)
	Decide(s.Client, time.Minute, func() *msg.CreateTopics { return &msg.CreateTopics{} }, func(*msg.CreateTopics, error) {})
	s.clock.Advance(answerPatience)
	s.clock.Advance(answerPatience)
	script.seen[1].(Request).Slot().Answer(msg.NotAnsweredf("node 2 did not answer"))
	s.clock.Advance(answerPatience)
	checkSent(t, script.seen, "cff")
}

// checkSent checks which requests a controller got, and that each one to create a topic has a name of its own, under which
// its answer is looked for.
func checkSent(t *testing.T, seen []msg.Message, want string) {
	t.Helper()
	sent, last, names := "", "", map[string]bool{}
	for _, m := range seen {
		switch m := m.(type) {
		case *msg.CreateTopics:
			sent += "c"
			if last = m.Attempt; last == "" || names[last] {
				t.Errorf("the name %q is not new", last)
			}
			names[last] = true
			if m.AttemptEpoch != ledEpoch {
				t.Errorf("sent for epoch %d, want %d", m.AttemptEpoch, ledEpoch)
			}
		case *msg.FindAnswer:
			sent += "f"
			if m.Of != last {
				t.Errorf("looked for the answer to %q, want %q", m.Of, last)
			}
		}
	}
	if sent != want {
		t.Errorf("got the requests %s, want %s", sent, want)
	}
}

func TestAnAnswerFromAnotherNodeWaitsForTheImageHere(t *testing.T) {
	script := &scriptedController{attempts: []attempt{{}}, applied: 0}
	s := newStage(t, script)
	answers := 0
	send := func(applied int64) {
		script.applied = applied
		Decide(s.Client, 10*time.Second, func() *msg.CreateTopics { return &msg.CreateTopics{} },
			func(*msg.CreateTopics, error) { answers++ })
	}
	send(2)
	s.clock.Advance(time.Second)
	if answers != 0 {
		t.Fatal("answered before the image has the change")
	}
	s.follow(t, 2)
	s.clock.Advance(imageAgain)
	if answers != 1 {
		t.Fatal("not answered when the image had the change")
	}
	if send(2); answers != 2 {
		t.Error("a change that the image has waits")
	}
	send(3)
	s.clock.Advance(imageWait - imageAgain)
	if answers != 2 {
		t.Error("answered before imageWait was over")
	}
	if s.clock.Advance(imageAgain); answers != 3 {
		t.Error("an image that stays behind is waited for without end")
	}
}

func TestNoControllerIsSoughtByANodeThatStops(t *testing.T) {
	s := newStage(t, &scriptedController{attempts: []attempt{{}}})
	s.Directory = leader(msg.NoNode)
	var answers []error
	Decide(s.Client, time.Hour, func() *msg.CreateTopics { return &msg.CreateTopics{} },
		func(_ *msg.CreateTopics, err error) { answers = append(answers, err) })
	s.clock.Advance(time.Minute)
	if len(answers) != 0 {
		t.Fatalf("answered %v while it may still come", answers)
	}
	s.Stop()
	s.clock.Advance(controllerAgain)
	if len(answers) != 1 || !errors.Is(answers[0], kerr.NotController) {
		t.Errorf("answered %v", answers)
	}
}

type hangup bool

func (h *hangup) HungUp() bool { return bool(*h) }

func TestChangeOfAClientThatHasDisconnectedIsNotMadeLater(t *testing.T) {
	s, gone := newStage(t, &scriptedController{attempts: []attempt{{}}}), new(hangup)
	s.Directory = leader(msg.NoNode)
	var answers []error
	DecideFor(s.Client, &auth.Client{Connection: gone}, time.Hour, func() *msg.CreateTopics { return &msg.CreateTopics{} },
		func(_ *msg.CreateTopics, err error) { answers = append(answers, err) })
	s.clock.Advance(time.Minute)
	*gone = true
	s.Directory = leader(2)
	s.clock.Advance(time.Minute)
	if len(answers) != 1 || !errors.Is(answers[0], kerr.NotController) {
		t.Errorf("got the responses %v, want one that says that nothing was changed", answers)
	}
}

// A node that stops hands over the metadata log first. What was being changed through it is then known to the next controller.
func TestLostAnswerIsFoundByANodeThatStops(t *testing.T) {
	lost := attempt{answer: msg.NotAnsweredf("the metadata log has moved")}
	moving := attempt{answer: kerr.NotController}
	created := attempt{found: msg.FindAnswer{Outcome: msg.CarriedOut, Answer: []byte(`[{}]`)}}
	for _, tt := range []struct {
		name     string
		attempts []attempt
		want     int16
	}{
		{"there is a controller soon", []attempt{lost, moving, moving, created}, 0},
		{"there is none", []attempt{lost, moving}, kerr.RequestTimedOut.Code},
		{"nothing was changed", []attempt{lost, {found: msg.FindAnswer{Outcome: msg.NothingChanged}}}, kerr.NotController.Code},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newStage(t, &scriptedController{attempts: tt.attempts})
			s.Stop()
			var answers []error
			build := func() *msg.CreateTopics { return &msg.CreateTopics{Topics: []*msg.NewTopic{{}}} }
			Decide(s.Client, time.Hour, build, func(_ *msg.CreateTopics, err error) { answers = append(answers, err) })
			s.clock.Advance(answerPatience + controllerAgain)
			if len(answers) != 1 || msg.Code(answers[0]) != tt.want {
				t.Errorf("got the answers %v, want one with code %d", answers, tt.want)
			}
		})
	}
}

func TestUnreachableControllerIsNamed(t *testing.T) {
	s := newStage(t, &scriptedController{attempts: []attempt{{taken: msg.ErrStopped}}})
	var got error
	create := func() *msg.CreateTopics { return &msg.CreateTopics{} }
	Decide(s.Client, time.Second, create, func(_ *msg.CreateTopics, err error) { got = err })
	s.clock.Advance(time.Second)
	if want := "node 2, which led the metadata log last, can't be reached"; got == nil || !strings.Contains(got.Error(), want) {
		t.Errorf("got %v, want an error that says %q", got, want)
	}
}
