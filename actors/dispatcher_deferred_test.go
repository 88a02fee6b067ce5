package actors

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/poll"
)

// weighted is a message that is handed back on a channel.
type weighted struct {
	weight  msg.Weight
	name    string
	handled chan<- string
}

func (weighted) Bytes() int           { return 0 }
func (w weighted) Weight() msg.Weight { return w.weight }

type echoActor struct{ sink }

func (echoActor) Receive(_ *Context, m msg.Message) { m.(weighted).handled <- m.(weighted).name }

// gatedSystem has gates whose turns the test runs.
type gatedSystem struct {
	*System
	t       *testing.T
	virtual *clock.Virtual
	turns   []func()
	handled chan string
}

func newGatedSystem(t *testing.T) *gatedSystem {
	s := &gatedSystem{t: t, virtual: clock.NewVirtual(time.Unix(0, 0)), handled: make(chan string, 100)}
	g := newGoroutines(4)
	hold := func(step func()) { s.turns = append(s.turns, step) }
	g.bulk = stepGate{together: 2, stalled: deferredStalled, clock: s.virtual, schedule: hold}
	g.large = stepGate{together: 1, stalled: deferredStalled, clock: s.virtual, schedule: hold}
	s.System = NewSystem(Options{Dispatcher: g})
	return s
}

// spawn returns an actor that has started and waits for messages.
func (s *gatedSystem) spawn(name string, startsInBulk bool) Ref {
	ref, err := s.Spawn(Spec{Name: name, New: func() Actor { return echoActor{} }, StartsInBulk: startsInBulk})
	if err != nil {
		s.t.Fatal(err)
	}
	s.awaitIdle(name)
	return ref
}

func (s *gatedSystem) awaitIdle(name string) {
	m := s.find(name).mailbox
	poll.Until(s.t, name+" is idle", func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return !m.scheduled
	})
}

func (s *gatedSystem) post(to Ref, weight msg.Weight, name string) {
	if err := to.Post(weighted{weight, name, s.handled}); err != nil {
		s.t.Fatal(err)
	}
}

func (s *gatedSystem) runTurn() {
	step := s.turns[0]
	s.turns = s.turns[1:]
	step()
}

func (s *gatedSystem) want(when string, want ...string) {
	s.t.Helper()
	var got []string
	for len(got) < len(want) || len(s.handled) > 0 {
		got = append(got, <-s.handled)
	}
	if !slices.Equal(got, want) {
		s.t.Fatalf("%s: got the messages %q, want %q", when, got, want)
	}
}

func TestBulkWorkGathersInMailboxesWhileOtherWorkPasses(t *testing.T) {
	s := newGatedSystem(t)
	var heavy []Ref
	for i := range 5 {
		heavy = append(heavy, s.spawn(fmt.Sprint("heavy-", i), true))
		s.post(heavy[i], msg.Bulk, "append")
		s.post(heavy[i], msg.FollowUp, "ack")
	}
	if len(s.turns) != 2 || s.Overloaded() {
		t.Fatalf("got %d actors woken, and overloaded: %t; want 2 and false", len(s.turns), s.Overloaded())
	}
	light := s.spawn("light", true)
	s.post(light, msg.Light, "light append")
	s.post(light, msg.FollowUp, "light ack")
	s.want("beside bulk work", "light append", "light ack")
	s.post(s.spawn("coordinator", false), msg.Bulk, "commit")
	s.want("for an actor that others depend on", "commit")

	s.post(heavy[4], msg.Urgent, "heartbeat")
	s.want("after an urgent message", "append", "ack", "heartbeat")
	s.awaitIdle("heavy-4")
	for range 4 {
		s.runTurn()
		s.want("in a turn", "append", "ack")
	}
	s.runTurn()
	s.want("in the turn of an actor that was woken before")
	s.post(heavy[0], msg.Critical, "vote")
	s.want("for a vote", "vote")
	s.awaitIdle("heavy-0")
	s.post(heavy[0], msg.FollowUp, "synced")
	s.want("after a vote", "synced")
}

func TestOnlyALastingBacklogIsAnOverload(t *testing.T) {
	s := newGatedSystem(t)
	for i := range 20 {
		s.post(s.spawn(fmt.Sprint("heavy-", i), true), msg.Bulk, "append")
	}
	for check := range backlogChecks + 2 {
		if got, want := s.Overloaded(), check >= backlogChecks; got != want {
			t.Errorf("after %d checks: got overloaded: %t, want %t", check, got, want)
		}
		s.runTurn()
		s.virtual.Advance(deferredStalled)
	}
	for len(s.turns) > 0 {
		s.runTurn()
	}
	if s.Overloaded() {
		t.Error("got an overloaded system after all turns, want a calm one")
	}
}

func TestBulkWorkThatHangsIsNoOverloadAndBlocksNoOther(t *testing.T) {
	s := newGatedSystem(t)
	for i := range 50 {
		s.post(s.spawn(fmt.Sprint("heavy-", i), true), msg.Bulk, "append")
	}
	for s.virtual.Passed() < startsStalled {
		s.virtual.Advance(deferredStalled)
		if s.Overloaded() {
			t.Errorf("after %v: got an overloaded system, want none while no step ends", s.virtual.Passed())
		}
	}
	if len(s.turns) < 10 {
		t.Errorf("got %d actors woken while none ends, want at least 10", len(s.turns))
	}
	hanging := len(s.turns) - 1
	for s.turns = s.turns[hanging:]; len(s.turns) > 0; {
		s.runTurn()
	}
	if got, want := len(s.handled), 50-hanging; got != want {
		t.Errorf("got %d messages handled while %d steps hang, want all the other %d", got, hanging, want)
	}
}

func TestLargeWorkTakesTurnsAndIsNoOverload(t *testing.T) {
	s := newGatedSystem(t)
	for i := range 20 {
		s.post(s.spawn(fmt.Sprint("heavy-", i), true), msg.Large, "append")
	}
	for range backlogChecks + 2 {
		if len(s.turns) != 1 || s.Overloaded() {
			t.Fatalf("got %d actors woken, and overloaded: %t; want 1 and false", len(s.turns), s.Overloaded())
		}
		s.post(s.spawn(fmt.Sprint("light-", s.virtual.Passed()), true), msg.Light, "light append")
		s.want("beside large work", "light append")
		s.runTurn()
		s.want("in its turn", "append")
		s.virtual.Advance(deferredStalled)
	}
}
