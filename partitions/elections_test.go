package partitions

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// campaigner is an actor that counts its turns.
type campaigner struct{ turns *int }

func (campaigner) Started(*actors.Context) error { return nil }
func (campaigner) Idle(*actors.Context)          {}
func (campaigner) Stopped(*actors.Context)       {}
func (a campaigner) Receive(_ *actors.Context, m msg.Message) {
	if _, ok := m.(electionTurn); ok {
		*a.turns++
	}
}

// electorate is a node's partitions that have lost their leaders.
type electorate struct {
	t     *testing.T
	steps *actors.Deterministic
	time  *clock.Virtual
	*elections
	turns     int
	roundTrip time.Duration
	lost      msg.NodeID
}

func newElectorate(t *testing.T) *electorate {
	e := &electorate{t: t, steps: actors.NewDeterministic(1), time: clock.NewVirtual(time.Unix(1_000_000, 0))}
	e.elections = newElections(actors.NewSystem(actors.Options{Clock: e.time, Dispatcher: e.steps}),
		func() time.Duration { return e.roundTrip }, func(node msg.NodeID) bool { return node != e.lost })
	return e
}

func (e *electorate) partition(name string) *hosted {
	e.t.Helper()
	ref, err := e.system.Spawn(actors.Spec{Name: name, New: func() actors.Actor { return campaigner{&e.turns} }})
	if err != nil {
		e.t.Fatal(err)
	}
	p := &hosted{phase: running}
	p.running.Store(&ref)
	p.elect(msg.NoNode)
	return p
}

func (h *hosted) elect(leader msg.NodeID) { h.view.Store(&view{state: msg.State{Leader: leader}}) }

// after returns how many partitions have had their turn when some time has passed.
func (e *electorate) after(d time.Duration) int {
	for range d / turnInterval {
		e.time.Advance(turnInterval)
		e.steps.Run()
	}
	return e.turns
}

func TestIdlePartitionsElectLeadersAfterThoseInUse(t *testing.T) {
	e := newElectorate(t)
	busy, idle := e.partition("busy"), e.partition("idle")
	e.expect(busy, e.time.Now())
	e.wait(idle, false, true)
	if got := e.after(100 * time.Millisecond); got != 0 {
		t.Fatalf("before the partition in use has a leader, %d idle ones have had their turn", got)
	}
	busy.elect(2)
	if got := e.after(2 * turnInterval); got != 1 {
		t.Fatalf("with the partition in use led, %d idle ones have had their turn, want 1", got)
	}
	// One that can't elect a leader does not hold up the others for long.
	e.expect(e.partition("stuck"), e.time.Now())
	e.wait(e.partition("next"), false, true)
	if got := e.after(electionTimeout + 2*turnInterval); got != 2 {
		t.Fatalf("%d idle partitions have had their turn, want 2", got)
	}
}

func TestOnlySomeIdlePartitionsCampaignAtOnce(t *testing.T) {
	e := newElectorate(t)
	var all []*hosted
	for i := range 2 * maxElections {
		all = append(all, e.partition(msg.PartitionName(partitionNumber(i))))
		e.wait(all[i], false, true)
	}
	if got := e.after(100 * time.Millisecond); got != maxElections {
		t.Fatalf("%d campaign at the same time, want %d", got, maxElections)
	}
	for _, p := range all[:10] {
		p.elect(2)
	}
	if got := e.after(2 * turnInterval); got != maxElections+10 {
		t.Fatalf("after 10 were elected, %d have had their turn, want %d", got, maxElections+10)
	}
}

func TestElectionsAmongDistantNodesAreMoreAndGetLonger(t *testing.T) {
	const atOnce = 3 * maxElections
	e := newElectorate(t)
	e.roundTrip = 25 * time.Millisecond
	for i := range atOnce + 1 {
		e.wait(e.partition(msg.PartitionName(partitionNumber(i))), false, true)
	}
	if got := e.after(electionTimeout + 2*e.roundTrip); got != atOnce {
		t.Errorf("got %d turns while the first elections are under way, want %d", got, atOnce)
	}
	if got := e.after(2 * e.roundTrip); got != atOnce+1 {
		t.Errorf("got %d turns after their timeout, want %d", got, atOnce+1)
	}
	e.wait(e.partition("second"), false, false)
	if got := e.after(secondTurnDelay + 2*e.roundTrip); got != atOnce+1 {
		t.Errorf("got %d turns while the node that comes first may still win, want %d", got, atOnce+1)
	}
}

// Ten thousand partitions may be in use, or new.
func TestOnlySomePartitionsInUseCampaignAtOnce(t *testing.T) {
	e := newElectorate(t)
	var first *hosted
	for i := range maxElections {
		p := e.partition(msg.PartitionName(partitionNumber(i)))
		if !e.expect(p, e.time.Now()) {
			t.Fatalf("with %d elections there is no room for another one, want room for %d", i, maxElections)
		}
		first = p
	}
	next, last := e.partition("next"), e.partition("last")
	if e.expect(next, e.time.Now()) {
		t.Fatalf("%d campaign at the same time", maxElections+1)
	}
	e.wait(next, true, true)
	if !e.expect(first, e.time.Now()) {
		t.Error("one that campaigns already has to wait")
	}
	first.elect(2)
	e.after(turnInterval)
	if e.expect(last, e.time.Now()) {
		t.Error("one campaigns before another one that waits")
	}
}

// Thousands of idle ones wait already when one in use loses its leader.
func TestPartitionInUseDoesNotWaitForIdleOnes(t *testing.T) {
	e := newElectorate(t)
	var inUse []*hosted
	for i := range maxElections {
		e.wait(e.partition(msg.PartitionName(partitionNumber(1000+i))), false, true)
		inUse = append(inUse, e.partition(msg.PartitionName(partitionNumber(i))))
		if !e.expect(inUse[i], e.time.Now()) {
			t.Fatalf("with %d elections of partitions in use another one has to wait", i)
		}
	}
	next := e.partition("next")
	e.wait(next, true, true)
	inUse[0].elect(2)
	e.after(turnInterval)
	if _, campaigns := e.inUse[next]; !campaigns || e.turns != 1 {
		t.Errorf("the next one in use campaigns: %v, and %d have had their turn, want only this one", campaigns, e.turns)
	}
}

// Another node comes first in this group. This one campaigns only if that one has not won.
func TestSecondCandidateWaitsForFirst(t *testing.T) {
	e := newElectorate(t)
	e.wait(e.partition("leaderless"), false, false)
	if got := e.after(secondTurnDelay - 2*turnInterval); got != 0 {
		t.Fatalf("%d have had their turn before the other node", got)
	}
	if got := e.after(10 * turnInterval); got != 1 {
		t.Fatalf("%d have had their turn, want 1", got)
	}
}

// A busy actor publishes the loss of its leader late.
func TestTurnDoesNotDependOnPublishedView(t *testing.T) {
	e := newElectorate(t)
	p := e.partition("busy")
	p.elect(2)
	e.wait(p, false, true)
	if got := e.after(2 * turnInterval); got != 1 {
		t.Fatalf("%d have had their turn, want 1", got)
	}
}

func (e *electorate) crowd(n int, comesFirst bool) (all []*hosted) {
	for i := range n {
		all = append(all, e.partition(msg.PartitionName(partitionNumber(i))))
		e.wait(all[i], true, comesFirst)
	}
	return all
}

func TestElectionsBackOffUntilTheyAreWonAgain(t *testing.T) {
	e := newElectorate(t)
	all := e.crowd(20*maxElections, true)
	if got := e.after(4 * time.Second); got != 4*maxElections {
		t.Fatalf("got %d turns while no election ends, want %d", got, 4*maxElections)
	}
	for range 2 {
		for _, p := range all[:e.turns] {
			p.view.Store(&view{state: msg.State{Leader: 1, Role: msg.Leader}})
		}
		e.after(turnInterval)
	}
	if _, got := e.limits(); got != electionTimeout {
		t.Errorf("got a timeout of %v after quick elections, want %v", got, electionTimeout)
	}
}

func TestSecondCandidateWaitsWhileFirstMakesProgress(t *testing.T) {
	e := newElectorate(t)
	for _, p := range e.crowd(2*maxElections, false)[:10] {
		p.elect(2)
		e.after(secondTurnDelay / 2)
	}
	if got := len(e.running); got != 0 {
		t.Fatalf("got %d campaigns beside those of the other node, want 0", got)
	}
	e.after(secondTurnDelay * 3 / 4)
	if got := len(e.running); got != maxElections {
		t.Errorf("got %d campaigns after the other node has stalled, want %d", got, maxElections)
	}
}

func TestOpenedReplicasCampaignWhenMostOthersAreOpen(t *testing.T) {
	e := newElectorate(t)
	for range 2 * maxElections {
		e.expectOpening()
	}
	e.waitOpened(e.partition("first"), true)
	e.waitOpened(e.partition("second"), false)
	e.wait(e.partition("in use"), true, true)
	for range maxElections {
		e.noteOpened()
	}
	if got := e.after(longestOpening - 4*turnInterval); got != 1 {
		t.Fatalf("got %d turns while many replicas are being opened, want only that of the partition in use", got)
	}
	e.noteOpened()
	if got := e.after(2 * turnInterval); got != 2 {
		t.Errorf("got %d turns when few are left, want 2", got)
	}
}

func TestElectionsDoNotWaitForReplicasOnADiskThatHangs(t *testing.T) {
	e := newElectorate(t)
	for range maxElections {
		e.expectOpening()
	}
	e.waitOpened(e.partition("first"), true)
	e.wait(e.partition("second"), false, false)
	for range 30 { // replicas on another disk keep opening
		e.expectOpening()
		e.noteOpened()
		e.after(100 * time.Millisecond)
	}
	if e.turns != 2 {
		t.Errorf("got %d turns, want 2", e.turns)
	}
}

func TestElectionsWithoutAMajorityDelayNoOthers(t *testing.T) {
	e := newElectorate(t)
	pairs := e.crowd(4*maxElections, true)
	for _, p := range pairs {
		p.view.Load().state.Replicas = []msg.NodeID{1, 3}
	}
	e.after(turnInterval)
	e.lost = 3
	idle := e.partition("idle")
	idle.view.Load().state.Replicas = []msg.NodeID{1, 2, 3}
	e.wait(idle, false, true)
	e.after(turnInterval)
	if _, campaigns := e.running[idle]; !campaigns || e.backoff != 0 {
		t.Errorf("the partition with a majority campaigns: %t, with a backoff of %v, want true and 0", campaigns, e.backoff)
	}
	if got := e.after(time.Duration(len(pairs)) * hopelessInterval); got != len(pairs)+1 {
		t.Errorf("got %d turns in the end, want %d", got, len(pairs)+1)
	}
}
