package nodehealth

import (
	"math/bits"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

const (
	// A path is late at a check if the other node is heard, but no lease could rest on its responses. Of the last 32 checks:
	soundLate, faultyLate = int(msg.SoundLateness / checkInterval), int(msg.FaultyLateness / checkInterval)
	// How many of the last 64 checks have found a new link:
	soundRelinks, faultyRelinks = 1, msg.FaultyRelinks
	// A faulty path was late within lateChecks, or got a new link within relinkChecks. A sound one got none within steadyChecks.
	lateChecks, relinkChecks, steadyChecks = 4, 24, 12

	// silentAfter is the time without a report after which a node counts as down, which is no sickness.
	silentAfter = msg.HealthReport * 3 / 2
	// pausedAfter is the time between two checks which shows that this process was paused or starved. For resumeChecks after that, and
	// after a start, neither end blames the network for anything.
	pausedAfter  = 3 * checkInterval
	resumeChecks = 8
)

// network is what a node has seen of its paths to the others.
type network struct {
	paths map[msg.NodeID]*path
	// states is the result of the last check, which was at checked.
	states  pathStates
	checked time.Time
	// resuming counts down from resumeChecks.
	resuming int
	pauses   pauses
}

// path is the recent history of the link to a node, or of the route over a third one.
type path struct {
	// late and relinks have a bit for each check, the latest in bit 0.
	late    uint32
	relinks uint64
	// answered is when the latest report was sent that got a response. It stands in for pings, which are not relayed.
	answered time.Time
	warned   time.Time
	// resumed is when the other node has last reported that it was resuming.
	resumed time.Time
}

func (n *network) path(node msg.NodeID) *path {
	if n.paths[node] == nil {
		n.paths[node] = &path{}
	}
	return n.paths[node]
}

// observe adds a check to the history, and judges the path.
func (p *path) observe(timely, heard bool) msg.PathState {
	p.late <<= 1
	if heard && !timely {
		p.late |= 1
	}
	late, relinks, steadyFor := bits.OnesCount32(p.late), bits.OnesCount64(p.relinks), bits.TrailingZeros64(p.relinks)
	p.relinks <<= 1
	switch {
	case late >= faultyLate && bits.TrailingZeros32(p.late) < lateChecks, relinks >= faultyRelinks && steadyFor < relinkChecks:
		return msg.PathFaulty
	case !timely && !heard:
		return msg.PathDown
	case timely && late <= soundLate && relinks <= soundRelinks && steadyFor >= steadyChecks:
		return msg.PathSound
	}
	return msg.PathUncertain
}

// checkPaths judges the paths to all other nodes.
func (m *Monitor) checkPaths(now time.Time) {
	n := &m.network
	n.resuming = max(0, n.resuming-1)
	if now.Sub(n.checked) >= pausedAfter {
		n.resuming = resumeChecks
		if !n.checked.IsZero() {
			n.pauses.add(now)
		}
	}
	n.checked = now
	var states []byte
	for _, node := range m.others {
		p, echo, last := n.path(node), m.hooks.Echo(node), m.heard[node]
		if echo.IsZero() {
			echo = p.answered
			m.hooks.Send(node, m.request(now).encode())
		}
		if n.resuming > 0 || last.resuming {
			p.late, p.relinks = 0, 0
		}
		state := p.observe(now.Sub(echo) < msg.LeaseTicks*msg.Tick, now.Sub(last.at) < silentAfter)
		if n.resuming == 0 {
			states = appendRow(states, node, state)
		}
		if state == msg.PathFaulty && now.Sub(p.warned) >= time.Minute {
			p.warned = now
			m.clocks.AfterFunc(0, func() { m.logFaultyPath(node) }) // the log may be on a disk that hangs
		}
	}
	n.states, m.status.Stalled = pathStates(states), now.Before(m.stalls.until)
}

func (m *Monitor) logFaultyPath(node msg.NodeID) {
	m.log.Warn().Int32("peer", node).
		Msg("the link to a node keeps breaking, or is too slow for leases: check latency, packet loss and MTU between the peer ports")
}

// hasBrokenNetwork reports whether the paths to most nodes that run are faulty, and one of those reaches more nodes than this one.
func (m *Monitor) hasBrokenNetwork() bool {
	own := m.network.states
	reached := own.count(msg.PathSound) + own.count(msg.PathUncertain)
	if own.count(msg.PathFaulty) <= reached {
		return false
	}
	for node, state := range own.all {
		if state == msg.PathFaulty && m.pathsOf(node).count(msg.PathSound) > reached {
			return true
		}
	}
	return false
}

// cutOff returns Handover.CutOff.
func (n *network) cutOff() (nodes []msg.NodeID) {
	if faulty := n.states.count(msg.PathFaulty); faulty == 0 || faulty+n.states.count(msg.PathDown) < 2 {
		return nil
	}
	for node, state := range n.states.all {
		if state == msg.PathFaulty || state == msg.PathDown {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// Linked reports a new link to a node, and probes it with a large frame. If the network drops large packets, that blocks the bulk lane
// and breaks the link. So the path stays faulty for as long as the cause lasts, also without any records to carry.
func (m *Monitor) Linked(node msg.NodeID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.hasCluster {
		m.network.path(node).relinks |= 1
		m.hooks.Send(node, m.request(m.clocks.Clock.Now()).encode()) // the link may not last until the next check
		m.hooks.SendBulk(node, largeProbe)
	}
}

// Path returns what this or another node has lately reported of its path to a node.
func (m *Monitor) Path(from, to msg.NodeID) msg.PathState {
	m.mu.Lock()
	defer m.mu.Unlock()
	for node, state := range m.pathsOf(from).all {
		if node == to {
			return state
		}
	}
	return msg.PathUncertain
}

func (m *Monitor) pathsOf(node msg.NodeID) pathStates {
	if node == m.node {
		return m.network.states
	}
	if _, known := m.statusOf(node); known {
		return m.heard[node].paths
	}
	return ""
}
