package replica

import (
	cryptorand "crypto/rand"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/leadership"
	"github.com/troupe/troupe/test/long"
)

// churn is a group whose members' nodes are linked as real ones are: messages between two of them keep their order,
// links break and are heard to break, nodes pause, crash, and are cut off. Time passes for all of them alike. While it
// runs it holds that at no moment two replicas may answer as the leader.
type churn struct {
	*group
	rng           *rand.Rand
	ids           []uint64
	links         map[[2]uint64]*simulatedLink // by the lower id first
	ticks         map[uint64]time.Time         // when a member ticks next
	paused        map[uint64]time.Time         // until when a member's process is stopped
	timers        []timer                      // in no order
	busy          map[uint64]time.Time         // until when a member handles nothing, while its node answers pings and clients
	held          map[uint64][]func()          // what a paused or busy member will find
	asked         []*request
	wanted        []int
	moves         int
	ticklessSteps int
	served        map[uint64]int
	crashes       bool
}

// simulatedLink is the link between two nodes.
type simulatedLink struct {
	up     bool
	queues [2][]*raftpb.Message // from the lower id, and from the higher one
	mute   [2]bool              // what is sent in that direction is lost
	heard  time.Time            // when a ping was last answered
	muteAt time.Time
}

type timer struct {
	at time.Time
	do func()
}

func newChurn(g *group, seed uint64) *churn {
	c := &churn{
		group: g, rng: rand.New(rand.NewPCG(seed, 2)), ids: []uint64{1, 2, 3, 4, 5},
		links: map[[2]uint64]*simulatedLink{}, ticks: map[uint64]time.Time{}, paused: map[uint64]time.Time{}, busy: map[uint64]time.Time{},
		held:   map[uint64][]func(){},
		wanted: []int{1, 2, 3}, served: map[uint64]int{},
	}
	c.join(4, 5)
	for i, a := range c.ids {
		for _, b := range c.ids[i+1:] {
			c.links[between(a, b)] = &simulatedLink{}
			c.linkUp(a, b)
		}
	}
	for _, id := range c.ids {
		c.connect(id)
		c.ticks[id] = c.now.Add(time.Duration(c.rng.IntN(100)) * time.Millisecond)
	}
	return c
}

func (c *churn) linkUp(a, b uint64) {
	l, _ := c.link(a, b)
	l.up, l.heard = true, c.now
	c.beginSession(a, b, func() time.Time { return l.heard })
}

// connect gives a member its node's pings.
func (c *churn) connect(id uint64) {
	c.members[id].core.Echo = func(node msg.NodeID) time.Time {
		if l, _ := c.link(id, uint64(node)); l.up {
			return l.heard
		}
		return time.Time{}
	}
}

func (c *churn) link(from, to uint64) (l *simulatedLink, direction int) {
	if from < to {
		return c.links[[2]uint64{from, to}], 0
	}
	return c.links[[2]uint64{to, from}], 1
}

func (c *churn) stopped(id uint64) bool { return c.paused[id].After(c.now) }

// waits reports whether what happens to a member has to wait.
func (c *churn) waits(id uint64) bool { return c.stopped(id) || c.busy[id].After(c.now) }

// atMember lets something happen to a member: now, or when it handles messages again.
func (c *churn) atMember(id uint64, do func()) {
	if c.waits(id) || len(c.held[id]) > 0 {
		c.held[id] = append(c.held[id], do)
		return
	}
	do()
	c.send(id)
}

// catchUp lets a member handle some of what had to wait.
func (c *churn) catchUp(id uint64) {
	for range c.rng.IntN(4) {
		if len(c.held[id]) == 0 {
			return
		}
		do := c.held[id][0]
		c.held[id] = c.held[id][1:]
		do()
		c.send(id)
	}
}

// send drives a member and puts what it sends on its links.
func (c *churn) send(id uint64) {
	c.drive(id)
	for _, m := range c.group.wire {
		if l, dir := c.link(id, m.GetTo()); l.up && !l.mute[dir] && c.rng.IntN(200) > 0 {
			l.queues[dir] = append(l.queues[dir], m)
		}
	}
	c.group.wire = nil
}

func (c *churn) schedule(d time.Duration, do func()) {
	c.timers = append(c.timers, timer{c.now.Add(d), do})
}

// step lets a few milliseconds pass.
func (c *churn) step() {
	c.now = c.now.Add(time.Duration(1+c.rng.IntN(4)) * time.Millisecond)
	for _, id := range c.ids {
		if !c.waits(id) {
			c.catchUp(id)
		}
	}
	for i := 0; i < len(c.timers); i++ {
		if t := c.timers[i]; !t.at.After(c.now) {
			c.timers = slices.Delete(c.timers, i, i+1)
			i--
			t.do()
		}
	}
	c.deliverDue()
	c.deliverNotices()
	for _, id := range c.ids {
		if !c.ticks[id].After(c.now) && !c.waits(id) {
			c.ticks[id] = c.now.Add(tickTime)
			if c.members[id].core.Ticking() {
				c.atMember(id, func() { c.members[id].core.Tick(c.now) })
			}
			if membersAreDue(c.members[id].core, c.now) {
				c.atMember(id, func() { c.members[id].core.CheckMembers(c.now) })
			}
		}
		if c.rng.IntN(3) > 0 && !c.waits(id) {
			c.flush(id, 1)
			c.send(id)
		}
	}
	c.checkOneLeader()
}

// deliverDue delivers messages and pings, and detects dead links.
func (c *churn) deliverDue() {
	for i, a := range c.ids {
		for _, b := range c.ids[i+1:] {
			l, _ := c.link(a, b)
			if c.fortifies && c.now.Sub(l.heard) > msg.LinkTimeout { // nothing else ends the promises to a paused leader
				c.breakLink(a, b)
			}
			if !l.up || c.stopped(a) || c.stopped(b) {
				continue
			}
			if !l.mute[0] && !l.mute[1] {
				l.heard = c.now.Add(-time.Millisecond)
			} else if c.now.Sub(l.muteAt) > time.Second {
				c.breakLink(a, b)
				continue
			}
			for dir, to := range [2]uint64{b, a} {

				for range c.rng.IntN(4) {
					if len(l.queues[dir]) == 0 {
						break
					}
					m := l.queues[dir][0]
					l.queues[dir] = l.queues[dir][1:]
					c.atMember(to, func() { _ = c.members[to].receive(m, c.now) })
				}
			}
		}
	}
}

// deliverNotices delivers some notices, in any order. A release is recorded at once, also for a busy member.
func (c *churn) deliverNotices() {
	arrives := func(n leadership.Notice) bool {
		l, dir := c.link(n.From, n.To)
		return !l.mute[dir] && !c.stopped(n.From) && !c.stopped(n.To) && c.rng.IntN(20) == 0
	}
	for _, n := range c.takeNotices(arrives) {
		if n.Release {
			c.members[n.To].core.Promises.Release(n.From, n.Term, n.Number, c.now)
			c.checkPromises(n.To)
		} else {
			c.atMember(n.To, func() { _ = c.members[n.To].receive(commitHeartbeat(n), c.now) })
		}
	}
}

func (c *churn) checkPromises(id uint64) {
	c.atMember(id, func() { c.scheduleCampaign(id, c.members[id].core.CheckPromises(c.now)) })
}

// stall makes a member's step take a while. If that is long, the sweeper releases its followers.
func (c *churn) stall(id uint64, d time.Duration) {
	const stuckAfter = 5 * tickTime
	c.busy[id] = c.now.Add(d)
	c.schedule(stuckAfter, func() {
		if core := c.members[id].core; core.leadership.Fortifying() && c.waits(id) && !c.stopped(id) {
			core.Promises.ReleaseFollowers(c.now)
			c.checkPromises(id)
		}
	})
}

// breakLink breaks a link: the messages on it are lost, both nodes are notified, and a new link follows after a while.
func (c *churn) breakLink(a, b uint64) {
	l, _ := c.link(a, b)
	if !l.up {
		return
	}
	*l = simulatedLink{}
	c.endSession(a, b)
	for _, side := range [][2]uint64{{a, b}, {b, a}} {
		c.schedule(time.Duration(c.rng.IntN(4))*time.Millisecond, func() {
			c.atMember(side[0], func() {
				c.scheduleCampaign(side[0], c.members[side[0]].core.PeerDown(msg.NodeID(side[1]), c.now))
			})
		})
	}
	c.schedule(time.Duration(10+c.rng.IntN(1500))*time.Millisecond, func() {
		if l.up {
			return
		}
		c.linkUp(a, b)
		for _, side := range [][2]uint64{{a, b}, {b, a}} {
			c.atMember(side[0], func() {
				c.scheduleCampaign(side[0], c.members[side[0]].core.PeerUp(msg.NodeID(side[1]), c.now))
			})
		}
	})
}

func (c *churn) scheduleCampaign(id uint64, after time.Duration) {
	if after > 0 {
		c.schedule(after, func() { c.atMember(id, func() { c.members[id].core.TryCampaign(c.now) }) })
	}
}

// checkOneLeader fails the test if more than one replica may answer as the leader.
func (c *churn) checkOneLeader() {
	c.t.Helper()
	serves := uint64(0)
	for _, id := range c.ids {
		s := c.members[id].core.State(c.now)
		if c.stopped(id) {
			continue // it answers nothing, and learns first of broken links when it resumes
		}
		if s.Role != msg.Leader || s.Expired(c.now) {
			continue
		}
		if serves != 0 {
			c.t.Fatalf("%v: both %d (epoch %d) and %d (epoch %d) may answer as the leader", c.now.UnixMilli(), serves,
				c.members[serves].core.Epoch(), id, s.Epoch)
		}
		serves = id
		c.served[id]++
		if core := c.members[id].core; !core.Ticking() && !core.OnlyMember() {
			c.ticklessSteps++
		}
	}
}

// injectFault injects one fault, or sends a request.
func (c *churn) injectFault() {
	id, other := c.ids[c.rng.IntN(len(c.ids))], c.ids[c.rng.IntN(len(c.ids))]
	switch n := c.rng.IntN(100); {
	case n < 60:
		c.atMember(id, func() {
			at := c.leaderKnownTo(id)
			if !c.waits(at) {
				c.asked = append(c.asked, c.appendNext(at, int64(c.rng.IntN(2)), c.asked, c.rng))
				c.send(at)
			}
		})
	case n < 70:
		for i, p := range c.rng.Perm(5)[:1+c.rng.IntN(3)] {
			if i == 0 {
				c.wanted = nil
			}
			c.wanted = append(c.wanted, p+1)
		}
		c.moves++
		c.assignAll()
	case n < 78:
		for _, at := range c.ids {
			c.atMember(at, func() {
				t := &msg.Transfer{Completion: msg.Completion{Done: func(error) {}}, To: msg.NodeID(other)}
				c.members[at].core.Transfer(t, c.now)
			})
		}
	case n < 82:
		c.stall(id, time.Duration(c.rng.IntN(2000))*time.Millisecond)
	case n < 86:
		c.paused[id] = c.now.Add(time.Duration(c.rng.IntN(3000)) * time.Millisecond)
	case n < 90 && id != other:
		c.breakLink(id, other)
	case n < 94 && id != other:
		l, dir := c.link(id, other)
		l.mute[dir], l.muteAt = true, c.now
	case n < 97 && c.crashes:
		c.crash(id)
	}
}

// loseBusyLeader breaks all links of an idle leader that is too busy to notice it. A fortified one may only be stuck instead.
func (c *churn) loseBusyLeader() {
	id := c.leader()
	c.stall(id, time.Duration(c.rng.IntN(4000))*time.Millisecond)
	if c.fortifies && c.rng.IntN(2) == 0 {
		return
	}
	for _, other := range c.ids {
		if other != id {
			c.breakLink(id, other)
		}
	}
}

func (c *churn) assignAll() {
	for _, at := range c.ids {
		c.atMember(at, func() { c.members[at].core.Assign(&msg.Assign{Members: members(c.wanted...)}, c.now) })
	}
}

// crash kills a member's process, and starts another.
func (c *churn) crash(id uint64) {
	for _, other := range c.ids {
		if other != id {
			c.breakLink(id, other)
		}
	}
	c.paused[id], c.busy[id], c.held[id] = time.Time{}, time.Time{}, nil
	c.logs[id].Crash(c.logs[id].Durable + uint64(c.rng.IntN(3)))
	c.open(id)
	c.connect(id)
	if c.members[id].core.OnlyMember() {
		_ = c.members[id].core.Campaign()
	}
	c.send(id)
}

// heal ends all faults, and lets the group become idle.
func (c *churn) heal() {
	clear(c.paused)
	clear(c.busy)
	for _, l := range c.links {
		l.mute = [2]bool{}
	}
	for range 5000 {
		c.step()
		if c.rng.IntN(400) == 0 {
			c.assignAll()
		}
	}
	// What has left the group its node deletes.
	leader := c.leader()
	if leader == 0 {
		c.t.Fatal("there is no leader")
	}
	c.ids = c.ids[:0]
	for _, at := range c.members[leader].core.members.places {
		c.ids = append(c.ids, at.RaftID)
	}
	slices.Sort(c.ids)
	for range 3000 {
		c.step()
	}
}

// TestChurn runs groups through moves, transfers, pauses, broken and half-broken links, and crashes.
func TestChurn(t *testing.T) {
	runs := long.Size[uint64](6, 20)
	for seed := range runs {
		t.Run(fmt.Sprint("fortified/seed=", seed), func(t *testing.T) { runChurn(t, newGroup, seed) })
		t.Run(fmt.Sprint("unfortified/seed=", seed), func(t *testing.T) { runChurn(t, newUnfortifiedGroup, seed) })
	}
}

// The leader's node keeps answering pings. Few runs of TestChurn leave its followers in peace for long enough to elect another one.
func TestStuckLeaderIsReplacedAfterItsLease(t *testing.T) {
	c := newChurn(newGroup(t, 1, 2, 3), 0)
	c.elect(1)
	c.stall(1, time.Minute)
	for !c.members[2].core.Leads() && !c.members[3].core.Leads() {
		if !c.waits(1) {
			t.Fatal("got no other leader while 1 was stuck, want 2 or 3")
		}
		c.step()
	}
	if got := c.leaseLeft(1); got != 0 {
		t.Errorf("got a lease of %v at the stuck leader, want none", got)
	}
}

func runChurn(t *testing.T, found func(*testing.T, ...uint64) *group, seed uint64) {
	real := cryptorand.Reader
	defer func() { cryptorand.Reader = real }()
	cryptorand.Reader = seededReader{rand.NewChaCha8([32]byte{byte(seed), 1})}
	c := newChurn(found(t, 1, 2, 3), seed)
	c.crashes = seed%2 == 1
	calm := 0
	for range 8000 {
		c.step()
		if calm--; calm > 0 {
			continue
		}
		if calm == 0 && c.leader() != 0 {
			c.loseBusyLeader()
		}
		switch n := c.rng.IntN(1000); {
		case n < 60:
			c.injectFault()
		case n == 999:
			calm = 1200 // long enough for the ticks to stop
		}
	}
	c.heal()
	leader := c.leader()
	if leader == 0 {
		for _, id := range c.ids {
			k := c.members[id].core
			t.Logf("%d: role %d lead %d term %d settled %v ticks %v last %d commit %d applied %d conf %v transfer %v wanted %v done "+
				"%v state %v", id, k.role, k.lead, k.term, k.settled, k.Ticking(), k.last, k.commit, k.applied, k.Members(),
				k.transfer.to, k.move.wanted, k.move.done, k.leadership.State())
		}
		t.Fatal("there is no leader")
	}
	var voters []uint64
	for _, id := range c.wanted {
		voters = append(voters, uint64(id))
	}
	if got := c.members[leader].core.Members().GetVoters(); !slices.Equal(got, slices.Sorted(slices.Values(voters))) ||
		len(c.members[leader].core.Members().GetLearners()) > 0 {
		t.Fatalf("wanted are %v, %d leads %s", voters, leader, c.membership(leader))
	}
	c.voters = voters
	c.checkSame()
	if c.fortifies {
		c.wantWithoutTicks(voters...)
	}
	c.members[1] = c.members[leader] // whose log is held against what was acknowledged
	c.verify(c.asked)
	refused := map[string]int{}
	for _, r := range c.asked {
		if r.answered && r.Err != nil {
			refused[kerrName(r.Err)]++
		}
	}
	t.Logf("%d moves were asked for, epoch %d; steps served by each: %v, without ticks %d; refused: %v", c.moves,
		c.members[leader].core.Epoch(), c.served, c.ticklessSteps, refused)
}

func kerrName(err error) string {
	if e := kerr.ErrorForCode(msg.Code(err)); e != nil {
		return e.Error()[:20]
	}
	return "none"
}
