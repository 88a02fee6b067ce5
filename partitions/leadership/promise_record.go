package leadership

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// Promises is the part of fortification that outlasts a Core: while the process runs, its pongs renew the lease of a leader that has
// its promise. Any goroutine may call the exported methods.
type Promises struct {
	// given and latest belong to the Core. latest is the highest round of a heartbeat.
	given  promise
	latest round
	// lease is the last one for which this replica has asked for promises.
	lease atomic.Pointer[lease]

	mu sync.Mutex
	// released has the highest release of each leader. A release can overtake the request that it concerns.
	released []released
}

// round orders a group's requests and releases. A leader raises the number whenever it stops counting on earlier responses.
type round struct{ term, number uint64 }

// lastNumber is in the release of a leader whose lease has ended for good.
const lastNumber = math.MaxUint64

func (r round) before(other round) bool {
	return cmp.Or(cmp.Compare(r.term, other.term), cmp.Compare(r.number, other.number)) < 0
}

// promise is a follower's promise to neither campaign nor vote. There is none if session is nil.
type promise struct {
	round
	self, leader uint64 // raft ids
	node         msg.NodeID
	session      Session
}

type released struct {
	round
	leader uint64
	at     time.Time
}

// Release records that a leader no longer counts on promises up to a term and number. Call Core.CheckPromises next.
func (p *Promises) Release(leader, term, number uint64, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := released{round{term, number}, leader, now}
	if i := slices.IndexFunc(p.released, func(old released) bool { return old.leader == leader }); i < 0 {
		p.released = append(p.released, r)
	} else if p.released[i].before(r.round) {
		p.released[i] = r
	}
}

// ReleaseFollowers lets the followers of a leader that is stuck elect another one. Call Core.CheckPromises when it continues.
func (p *Promises) ReleaseFollowers(now time.Time) {
	if l := p.lease.Load(); l != nil {
		l.releaseStuck(now)
	}
}

// ended returns when a promise was released or lost its session, or zero. leaseOver means that the leader serves no longer.
func (p *Promises) ended(given *promise) (at time.Time, leaseOver bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.released {
		if r.leader == given.leader && !r.before(given.round) {
			return r.at, r.number == lastNumber
		}
	}
	return given.session.Ended(), false
}
