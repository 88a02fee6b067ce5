package partitions

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/transfer"
	"github.com/troupe/troupe/wal"
)

const (
	// patchBytes is how many bytes of entries one response carries, unless a single entry is larger.
	patchBytes = 1 << 20
	// patchRounds is the number of rounds without progress after which a replica asks for the whole log, too.
	patchRounds = 5
)

// patching is the state of the requests for corrupt entries. The helpers are asked one at a time, until one has them.
type patching struct {
	helper    int  // counts those that have failed, and so selects the next one
	tried     int  // helpers that were asked in this round
	waiting   bool // for a response
	reached   bool // a request was sent in this round
	stalls    int  // rounds with requests since the last patch
	notBefore time.Time
}

func (p *patching) nextRound() {
	if p.reached {
		p.stalls++
	}
	p.nextHelper()
	p.tried, p.reached = 0, false
}

func (p *patching) nextHelper() {
	if p.waiting {
		p.helper, p.waiting = p.helper+1, false
	}
}

// requestEntries requests the entries of a hole, and reports whether patches are still expected to repair the log.
func (r *replicaActor) requestEntries(c *actors.Context, holes []*wal.Hole) bool {
	// The feature level may be in the very entries that are corrupt. If no leader helps, the metadata's replica asks without knowing it:
	// earlier releases log the request, and drop it.
	lastResort := r.spec.ID.Topic == msg.MetadataTopicID && r.repair.rounds >= patchRounds && r.incoming.order == nil
	if len(holes) == 0 || !r.host.patches.Load() && !lastResort {
		return false
	}
	p, helpers := &r.repair.patching, r.core.Helpers()
	h := holes[p.stalls%len(holes)] // one that nobody can fill must not block the others
	request := transfer.EntriesRequest{EntryRange: h.EntryRange}
	for ; !p.waiting && p.tried < len(helpers) && !c.Now().Before(p.notBefore); p.tried++ {
		if node := helpers[p.helper%len(helpers)]; node != r.host.o.Node && r.host.files.Send(node, r.spec.ID, request) {
			p.waiting, p.reached = true, true
		} else {
			p.helper++
		}
	}
	return p.stalls < patchRounds
}

// serveEntries responds to a request for entries. A quarantined replica has none: an offline repair may have replaced them.
func (r *replicaActor) serveEntries(c *actors.Context, from msg.NodeID, m transfer.EntriesRequest) {
	response := transfer.EntriesData{First: m.First, Anchor: m.Anchor, Term: m.Term}
	if r.repair.patcher != nil && !r.core.Quarantined() {
		var err error
		if response.Data, err = r.repair.patcher.Entries(m.EntryRange, patchBytes); err != nil {
			c.Log().Debug().Err(err).Int32("to", from).Msg("entries that are corrupt on another node can't be sent")
		}
	}
	if r.host.files.Send(from, r.spec.ID, response) {
		r.host.files.Reserve(c.Now(), len(response.Data)) // moves make up for it
	}
}

// acceptEntries patches the hole that a response is for, if that is still there.
func (r *replicaActor) acceptEntries(c *actors.Context, from msg.NodeID, m transfer.EntriesData) {
	holes := r.assessDamage().Holes
	i := slices.IndexFunc(holes, func(h *wal.Hole) bool { return h.First == m.First && h.Anchor == m.Anchor && h.Term == m.Term })
	if i < 0 {
		return
	}
	if len(m.Data) == 0 {
		r.repair.nextHelper()
	} else if err := r.repair.patcher.Patch(holes[i], m.Data); err != nil {
		c.Log().Warn().Err(err).Int32("from", from).Msg("corrupt entries could not be replaced; it is tried again")
		r.repair.nextHelper()
	} else {
		c.Log().Info().Uint64("index", m.First).Int("bytes", len(m.Data)).Int32("from", from).
			Msg("corrupt entries were replaced with those of another replica")
		r.repair.patching = patching{helper: r.repair.helper, notBefore: c.Now().Add(r.host.files.Reserve(c.Now(), len(m.Data)))}
		r.host.scrubSoon(scrubRange{r.spec.ID, holes[i].Offset, holes[i].FileEnd}) // damage hides what follows it in its file
	}
	r.requestRepair(c)
}
