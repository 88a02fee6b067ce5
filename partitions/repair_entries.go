package partitions

import (
	"math"
	"slices"
	"time"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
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
	request := fileFrame{kind: entriesRequest, id: r.spec.ID, index: h.First, file: h.Anchor, offset: h.Term,
		count: uint32(min(h.Last-h.First+1, math.MaxUint16))}
	for ; !p.waiting && p.tried < len(helpers) && !c.Now().Before(p.notBefore); p.tried++ {
		if node := helpers[p.helper%len(helpers)]; node != r.host.o.Node && r.host.files.send(node, request) {
			p.waiting, p.reached = true, true
		} else {
			p.helper++
		}
	}
	return p.stalls < patchRounds
}

// serveEntries responds to an entriesRequest. A quarantined replica has none: an offline repair may have replaced them.
func (r *replicaActor) serveEntries(c *actors.Context, m *fileMessage) {
	response := *m.fileFrame
	if r.repair.patcher != nil && !r.core.Quarantined() {
		var err error
		want := wal.EntryRange{First: m.index, Last: m.index + uint64(m.count) - 1, Anchor: m.file, Term: m.offset}
		if response.bytes, err = r.repair.patcher.Entries(want, patchBytes); err != nil {
			c.Log().Debug().Err(err).Int32("to", m.from).Msg("entries that are corrupt on another node can't be sent")
		}
	}
	response.kind, response.count = entriesData, uint32(len(response.bytes))
	if r.host.files.links.Send(m.from, peerlink.Bulk, peerlink.Files, response.encode(), response.bytes) {
		r.host.counters.filesOut.Add(uint64(response.count))
		r.host.files.delay(c.Now(), len(response.bytes)) // moves make up for it
	}
}

// acceptEntries patches the hole that an entriesData is for, if that is still there.
func (r *replicaActor) acceptEntries(c *actors.Context, m *fileMessage) {
	r.host.counters.filesIn.Add(uint64(m.count))
	holes := r.assessDamage().Holes
	i := slices.IndexFunc(holes, func(h *wal.Hole) bool { return h.First == m.index && h.Anchor == m.file && h.Term == m.offset })
	if i < 0 {
		return
	}
	if m.count == 0 {
		r.repair.nextHelper()
	} else if err := r.repair.patcher.Patch(holes[i], m.bytes); err != nil {
		c.Log().Warn().Err(err).Int32("from", m.from).Msg("corrupt entries could not be replaced; it is tried again")
		r.repair.nextHelper()
	} else {
		c.Log().Info().Uint64("index", m.index).Uint32("bytes", m.count).Int32("from", m.from).
			Msg("corrupt entries were replaced with those of another replica")
		r.repair.patching = patching{helper: r.repair.helper, notBefore: c.Now().Add(r.host.files.delay(c.Now(), len(m.bytes)))}
		r.host.scrubSoon(scrubRange{r.spec.ID, holes[i].Offset, holes[i].FileEnd}) // damage hides what follows it in its file
	}
	r.requestRepair(c)
}
