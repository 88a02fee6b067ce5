package repair

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
)

// patchRounds is the number of rounds without progress after which a replica asks for the whole log, too.
const patchRounds = 5

// entryRequests is the state of the requests for corrupt entries. The helpers are asked one at a time, until one has them.
type entryRequests struct {
	helper    int  // counts those that have failed, and so selects the next one
	tried     int  // helpers that were asked in this round
	waiting   bool // for a response
	reached   bool // a request was sent in this round
	stalls    int  // rounds with requests since the last patch
	notBefore time.Time
}

func (p *entryRequests) nextRound() {
	if p.reached {
		p.stalls++
	}
	p.nextHelper()
	p.tried, p.reached = 0, false
}

func (p *entryRequests) nextHelper() {
	if p.waiting {
		p.helper, p.waiting = p.helper+1, false
	}
}

// requestEntries requests the entries of a hole, and reports whether patches are still expected to repair the log.
func (c *Core) requestEntries(r Replica) (effects []Effect, patching bool) {
	if len(r.Found.Holes) == 0 {
		return nil, false
	}
	p := &c.entries
	if !p.waiting && !r.Now.Before(p.notBefore) {
		hole := r.Found.Holes[p.stalls%len(r.Found.Holes)] // one that nobody can fill must not block the others
		effects = c.askHelper(hole.EntryRange, r.Helpers)
	}
	return effects, p.stalls < patchRounds
}

// askHelper returns nothing if all helpers were asked in this round.
func (c *Core) askHelper(want wal.EntryRange, helpers []msg.NodeID) []Effect {
	for p := &c.entries; p.tried < len(helpers); p.helper++ {
		p.tried++
		if node := helpers[p.helper%len(helpers)]; node != c.config.Node {
			return []Effect{RequestEntries{From: node, Range: want, helpers: helpers}}
		}
	}
	return nil
}

// EntriesRequested follows RequestEntries. sent is false if the node can't be reached.
func (c *Core) EntriesRequested(q RequestEntries, sent bool) []Effect {
	if sent {
		c.entries.waiting, c.entries.reached = true, true
		return nil
	}
	c.entries.helper++
	return c.askHelper(q.Range, q.helpers)
}

// PatchFailed reports that a helper lacks the entries, or that they could not be written.
func (c *Core) PatchFailed(r Replica) []Effect {
	c.entries.nextHelper()
	return c.Check(r)
}

// Patched reports that entries were replaced. The next request has to wait for the node's limit on transfers.
func (c *Core) Patched(r Replica, notBefore time.Time) []Effect {
	c.entries = entryRequests{helper: c.entries.helper, notBefore: notBefore}
	return c.Check(r)
}
