package leadership

import "testing"

// promiseModel is the state of one term's leader and of one follower, which stands for the member that its lease and an electing
// majority have in common. Sent messages stay in the network, so each can be lost, repeated or late. Time passes in steps as long as a
// lease, and any number of events fall into one.
type promiseModel struct {
	// The leader. Sessions count from 1, and backed is the one whose pings count.
	number, leaderSession, backed, asked uint8
	lease, transfers, ended, exited      bool

	// The follower. promisedIn is a session, and released one more than the highest released number.
	session, promisedIn, promisedNumber, released, latest uint8
	waits, restarted, mayTransfer                         bool

	// The network, as sets of modelBit.
	requests, consents, heartbeats, announcements, releases uint16
}

const (
	modelNumbers  = 3 // modelNumbers itself stands for lastNumber
	modelSessions = 2
)

func modelBit(number, session uint8) uint16 { return 1 << (number*(modelSessions+1) + session) }

// modelSteps collects the successors of a state. without names a guard that is left out.
type modelSteps struct {
	promiseModel
	without string
	visit   func(promiseModel)
}

func (s modelSteps) when(possible bool, change func(*promiseModel)) {
	if possible {
		next := s.promiseModel
		change(&next)
		s.visit(next)
	}
}

func (s modelSteps) ofLeader() {
	s.when(!s.exited && s.session <= s.leaderSession, func(m *promiseModel) { m.exited, m.ended, m.lease, m.backed = true, true, false, 0 })
	if s.ended {
		return
	}
	s.when(s.leaderSession < s.session, func(m *promiseModel) { m.leaderSession, m.backed = m.session, 0 })
	s.when(s.backed == s.session, func(m *promiseModel) { m.lease = true }) // a pong
	s.when(!s.transfers, func(m *promiseModel) {
		m.heartbeats |= modelBit(m.number, 0)
		m.requests |= modelBit(m.number, m.leaderSession)
		m.asked = m.leaderSession
	})
	for n := range uint8(modelNumbers) {
		s.when(s.consents&modelBit(n, s.leaderSession) != 0 && (n == s.number || s.without == "number of a consent"),
			func(m *promiseModel) { m.backed = m.leaderSession })
	}
	s.when(s.number+1 < modelNumbers && !s.transfers, func(m *promiseModel) { // it is stuck
		m.releases |= modelBit(m.number, 0)
		m.number++
		if s.without != "cutoff of pings" {
			m.backed = 0
		}
	})
	s.when(s.number+1 < modelNumbers, func(m *promiseModel) { // a transfer begins, or is given up
		m.number, m.backed, m.lease, m.transfers = m.number+1, 0, false, !m.transfers
		if m.transfers {
			m.announcements |= modelBit(m.number, 0)
		}
	})
	s.when(true, func(m *promiseModel) {
		m.ended, m.lease, m.backed = true, false, 0
		m.releases |= modelBit(modelNumbers, 0)
	})
}

func (s modelSteps) ofFollower() {
	s.when(true, func(m *promiseModel) { m.lease, m.waits, m.restarted = false, false, false }) // time passes
	s.when(s.session < modelSessions, func(m *promiseModel) { m.session++ })
	s.when(s.session < modelSessions, func(m *promiseModel) { // the process restarts
		m.session, m.promisedIn, m.released, m.latest = m.session+1, 0, 0, 0
		m.waits, m.restarted, m.mayTransfer = true, s.without != "wait after a start", false
	})
	s.when(true, func(m *promiseModel) { // the actor restarts
		m.waits, m.mayTransfer = true, false
		if s.without == "inherited promise" {
			m.promisedIn = 0
		}
	})
	s.when(s.promisedIn != 0 && (s.promisedIn != s.session || s.released > s.promisedNumber || s.without == "session of news"),
		func(m *promiseModel) {
			m.promisedIn, m.waits = 0, m.released <= modelNumbers && s.without != "wait after a release"
		})
	for n := range uint8(modelNumbers + 1) {
		s.when(s.releases&modelBit(n, 0) != 0, func(m *promiseModel) { m.released = max(m.released, n+1) })
		if n >= s.latest || s.without == "number of a heartbeat" {
			s.ofHeartbeats(n)
		}
	}
}

func (s modelSteps) ofHeartbeats(n uint8) {
	hear := func(m *promiseModel, transfer bool) {
		m.latest, m.waits, m.mayTransfer = n, true, transfer
		if n > m.promisedNumber {
			m.promisedIn = 0
		}
	}
	s.when(s.announcements&modelBit(n, 0) != 0, func(m *promiseModel) { hear(m, true) })
	s.when(s.heartbeats&modelBit(n, 0) != 0, func(m *promiseModel) {
		hear(m, false)
		m.lease = m.lease || !m.ended && m.announcements < modelBit(n, 0) // no transfer has revoked it since
	})
	for in := uint8(1); in <= modelSessions; in++ {
		same := in == s.session || s.exited && s.without == "incarnation"
		s.when(s.requests&modelBit(n, in) != 0 && same && n >= s.released, func(m *promiseModel) {
			hear(m, false)
			m.promisedIn, m.promisedNumber = m.session, n
			m.consents |= modelBit(n, in)
		})
	}
}

func (m promiseModel) violation() string {
	if m.lease && m.promisedIn == 0 && !m.restarted && (!m.waits || m.mayTransfer) {
		return "the follower may vote during the lease"
	}
	if m.promisedIn == m.session && m.asked != m.session {
		return "nobody would release the follower"
	}
	return ""
}

// explorePromises visits all reachable states until one has a violation.
func explorePromises(without string) (violation string, at promiseModel, states int) {
	queue := []promiseModel{{leaderSession: 1, session: 1}}
	seen := map[promiseModel]bool{}
	visit := func(m promiseModel) {
		if m.promisedIn == 0 {
			m.promisedNumber = 0
		}
		if !seen[m] {
			seen[m] = true
			queue = append(queue, m)
		}
	}
	for ; len(queue) > 0 && violation == ""; queue = queue[1:] {
		at, violation = queue[0], queue[0].violation()
		steps := modelSteps{at, without, visit}
		steps.ofLeader()
		steps.ofFollower()
	}
	return violation, at, len(seen)
}

func TestModelOfPromisesIsSafeInAllStates(t *testing.T) {
	violation, at, states := explorePromises("")
	if violation != "" {
		t.Errorf("got %q in %+v, want no violation", violation, at)
	}
	t.Logf("%d states", states)
}

func TestModelOfPromisesNeedsEachGuard(t *testing.T) {
	for _, guard := range []string{"number of a consent", "number of a heartbeat", "cutoff of pings", "inherited promise",
		"session of news", "wait after a release", "wait after a start", "incarnation"} {
		if violation, _, states := explorePromises(guard); violation == "" {
			t.Errorf("without the %s: got no violation in %d states, want one", guard, states)
		}
	}
}
