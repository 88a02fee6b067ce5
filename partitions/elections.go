package partitions

import (
	"sync"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
)

const (
	// maxElections is how many partitions campaign at the same time. That many share their syncs, and their messages still arrive
	// soon. Among distant nodes elections mostly wait for messages, so more of them run, and the times below are longer.
	maxElections = 64
	// electionTimeout is how long others wait for the election of a partition. It goes on after that.
	electionTimeout = 300 * time.Millisecond
	// longestBackoff limits what is added to that while elections are slow.
	longestBackoff = 5 * time.Second
	// secondTurnDelay is how long this node waits for elections that another one should have won, after its own.
	secondTurnDelay = 500 * time.Millisecond
	turnInterval    = 5 * time.Millisecond
	// hopelessInterval is the average time between the turns of partitions without a majority, each of which ticks from then on.
	hopelessInterval = 20 * time.Millisecond
	// longestOpening is how long the elections of opened replicas wait for the opening of others: there may be very many, or a disk hangs.
	longestOpening = time.Second
)

// elections lets the partitions of a node take turns when another node is lost, or thousands are opened. A thousand elections at
// the same time take seconds, in which votes arrive late and producers wait. With ten thousand the votes arrive so late that most
// elections fail, and are repeated. So only some partitions campaign at a time, and idle ones when those in use have leaders.
// Every node does that with the partitions for which it comes first. Then it does so with the others, in case the node that
// comes first could not win them. Replicas that are opened together take their turns when nearly all are open, or after a second.
//
// A partition that can't reach a majority takes nobody's turn, and gets a proper one when a node returns. It still campaigns in a queue of
// its own, since what this node knows of its members and links is only a hint.
type elections struct {
	system   *actors.System
	farthest func() time.Duration // HostOptions.Farthest
	reaches  func(msg.NodeID) bool

	mu sync.Mutex
	// inUse are the partitions in use that elect a leader, with the time at which they begin. running are the idle
	// ones that do.
	inUse, running map[*hosted]time.Time
	urgent         []*hosted // partitions in use that wait for their turn, before those in first and second
	opened         []*hosted // were just opened among many, and wait for their turn after those in urgent
	first, second  []*hosted // wait for their turn
	secondFrom     time.Time // when the turn of second begins; zero while there are others
	hopeless       []*hosted // lack a majority
	hopelessFrom   time.Time // when the next of them have their turn
	scheduled      bool
	// unopened counts the replicas that have yet to open their logs. manySince is when they have last become maxElections.
	unopened  int
	manySince time.Time
	// backoff extends the timeouts, as in TCP. With fixed ones, a node that is overloaded, or whose peers are still opening their logs,
	// would begin elections faster than they end, until their ticks and retries take all of its time.
	backoff time.Duration
}

// electionTurn tells a partition without a leader that it is its turn to campaign.
type electionTurn struct{}

func (electionTurn) Bytes() int { return 0 }

func newElections(s *actors.System, farthest func() time.Duration, reaches func(msg.NodeID) bool) *elections {
	return &elections{system: s, farthest: farthest, reaches: reaches, inUse: map[*hosted]time.Time{}, running: map[*hosted]time.Time{}}
}

// limits returns how many partitions campaign at the same time, and how long others wait for each.
func (e *elections) limits() (atOnce int, timeout time.Duration) {
	trip := e.farthest()
	return maxElections * replica.WindowScale(trip), electionTimeout + electionTravel(trip) + e.backoff
}

// expect has idle partitions wait for one in use, which begins its election at a given time. It reports false if enough of
// those elect leaders, others in use wait already, or it lacks a majority. Then this one has to wait for its turn, too.
func (e *elections) expect(p *hosted, at time.Time) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	atOnce, _ := e.limits()
	if _, expected := e.inUse[p]; !expected && (len(e.inUse) >= atOnce || len(e.urgent) > 0) || e.lacksMajority(p) {
		return false
	}
	e.inUse[p] = at
	e.schedule()
	return true
}

// wait posts an electionTurn to a partition when its turn has come.
func (e *elections) wait(p *hosted, inUse, comesFirst bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case e.lacksMajority(p):
		e.hopeless = append(e.hopeless, p)
	case !comesFirst:
		e.second = append(e.second, p)
	case inUse:
		e.urgent = append(e.urgent, p)
	default:
		e.first = append(e.first, p)
	}
	e.schedule()
}

// expectOpening counts a replica until noteOpened is called for it.
func (e *elections) expectOpening() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.unopened++
	if e.unopened == maxElections {
		e.manySince = e.system.Clock().Now()
	}
}

func (e *elections) noteOpened() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.unopened--
}

// opensMany reports whether many replicas have just begun to open. Their elections wait for that: the syncs would slow the opening,
// and votes would time out at nodes that open the same replicas. The caller holds mu.
func (e *elections) opensMany(now time.Time) bool {
	return e.unopened >= maxElections && now.Sub(e.manySince) < longestOpening
}

// waitOpened is wait for a replica that was just opened.
func (e *elections) waitOpened(p *hosted, comesFirst bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if comesFirst {
		e.opened = append(e.opened, p)
	} else {
		e.second = append(e.second, p)
	}
	e.schedule()
}

// schedule schedules the next turns. The caller holds mu.
func (e *elections) schedule() {
	if !e.scheduled {
		e.scheduled = true
		e.system.Clock().AfterFunc(turnInterval, e.takeTurns)
	}
}

func (e *elections) takeTurns() {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := e.system.Clock().Now()
	e.scheduled = false
	e.removeEnded(e.inUse, now)
	e.removeEnded(e.running, now)
	e.urgent = e.start(e.urgent, e.inUse, now)
	opening := e.opensMany(now)
	if !opening {
		e.opened = e.start(e.opened, e.inUse, now)
	}
	if opening || len(e.urgent)+len(e.opened) > 0 {
		e.secondFrom = time.Time{}
	}
	if len(e.inUse) == 0 {
		e.first = e.start(e.first, e.running, now)
		if e.secondTurn(now) {
			e.second = e.start(e.second, e.running, now)
		}
	}
	if len(e.inUse)+len(e.running)+len(e.urgent)+len(e.opened)+len(e.first)+len(e.second) > 0 {
		e.schedule()
	} else {
		e.backoff = 0
	}
	e.startHopeless(now)
}

// lacksMajority reports whether half of a partition's replicas, or more, can't be reached.
func (e *elections) lacksMajority(p *hosted) bool {
	nodes, lost := p.view.Load().state.Replicas, 0
	for _, node := range nodes {
		if !e.reaches(node) {
			lost++
		}
	}
	return lost > 0 && 2*lost >= len(nodes)
}

// startHopeless gives some partitions without a majority their turns, without waiting for the results.
func (e *elections) startHopeless(now time.Time) {
	if len(e.hopeless) == 0 {
		e.hopeless = nil // releases the memory
		return
	}
	e.schedule()
	if now.Before(e.hopelessFrom) {
		return
	}
	n := min(len(e.hopeless), maxElections)
	for _, p := range e.hopeless[:n] {
		if e.lacksMajority(p) {
			_ = p.postRunning(electionTurn{}) // as in start
		} else {
			e.second = append(e.second, p)
		}
	}
	e.hopeless, e.hopelessFrom = e.hopeless[n:], now.Add(time.Duration(n)*hopelessInterval)
}

// secondTurn reports whether it is the turn of the partitions for which another node comes first.
func (e *elections) secondTurn(now time.Time) bool {
	switch {
	case len(e.first) > 0 || len(e.second) == 0:
		e.secondFrom = time.Time{}
		return false
	case e.secondFrom.IsZero(), now.Before(e.secondFrom) && e.skipElected():
		e.secondFrom = now.Add(secondTurnDelay + electionTravel(e.farthest()) + e.backoff)
	}
	return !now.Before(e.secondFrom)
}

// skipElected removes partitions with leaders from the head of second, if that is long, and reports whether there were any. The other
// nodes then make progress, in about the same order, and campaigns would only compete with theirs.
func (e *elections) skipElected() (some bool) {
	for len(e.second) > maxElections && hasLeader(e.second[0]) {
		_ = e.second[0].postRunning(electionTurn{}) // as in start
		e.second, some = e.second[1:], true
	}
	return some
}

// crowded reports whether many partitions wait for their turn, or are about to.
func (e *elections) crowded() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.unopened+len(e.urgent)+len(e.opened)+len(e.second) >= maxElections
}

// endOpening reports the first attempt to open the log, whatever has become of it.
func (r *replicaActor) endOpening() {
	if r.unopened {
		r.unopened = false
		r.host.elections.noteOpened()
	}
}

// expectFirstElection schedules the election of a replica that was just opened. Among many it waits for its turn even if there is room:
// nodes open them at their own pace, so the short delays between voters would not keep these from competing.
func (r *replicaActor) expectFirstElection(c *actors.Context) {
	after := r.core.Opened()
	if after > 0 && !othersNeedIt(r.spec) && r.host.elections.crowded() {
		r.core.Leadership().AwaitTurn()
		r.host.elections.waitOpened(r.hosted, r.core.ComesFirst())
		return
	}
	r.expectElection(c, after)
}

// replaceCandidate has a replica that waits for its turn take that of a candidate whose log is behind, as is common after all nodes were
// stopped. The turn would otherwise last until an election timeout.
func (r *replicaActor) replaceCandidate(c *actors.Context, m *raftpb.Message) {
	if m.GetType() == raftpb.MsgPreVote && r.core.Leadership().AwaitsTurn() && m.GetIndex() < r.log.LastIndex() {
		r.scheduleCampaign(c, r.core.Opened())
	}
}

// start has the next partitions campaign, adds them to running, and returns those that still wait.
func (e *elections) start(waiting []*hosted, running map[*hosted]time.Time, now time.Time) []*hosted {
	atOnce, _ := e.limits()
	for len(waiting) > 0 && len(running) < atOnce {
		p := waiting[0]
		waiting = waiting[1:]
		if e.lacksMajority(p) { // another node was lost while it waited
			e.hopeless = append(e.hopeless, p)
			continue
		}
		led := hasLeader(p)
		// It gets its turn also if its view shows a leader, which may be lost by now. With a leader it does nothing. If its actor
		// does not run, it campaigns when it is opened.
		if p.postRunning(electionTurn{}) == nil && !led {
			running[p] = now
		}
	}
	if len(waiting) == 0 {
		return nil // releases the memory
	}
	return waiting
}

// removeEnded also adjusts backoff. The timeout doubles when as many elections have timed out as run at a time, and approaches three
// times the duration of those that this node wins. Wins count more, so that groups with failed replicas hardly delay the others.
func (e *elections) removeEnded(all map[*hosted]time.Time, now time.Time) {
	const smoothing = 16
	atOnce, timeout := e.limits()
	var won, late, took time.Duration
	for p, began := range all {
		switch s := &p.view.Load().state; {
		case s.Leader == msg.NoNode && e.lacksMajority(p): // which says nothing about the load
		case s.Leader == msg.NoNode && now.Sub(began) < timeout:
			continue
		case s.Leader == msg.NoNode:
			late++
		case s.Role == msg.Leader:
			won, took = won+1, took+max(0, now.Sub(began))
		}
		delete(all, p)
	}
	change := late*timeout/time.Duration(atOnce) + (3*took-won*timeout)/max(won, smoothing)
	e.backoff = min(max(e.backoff+change, 0), longestBackoff)
}

func hasLeader(p *hosted) bool { return p.view.Load().state.Leader != msg.NoNode }
