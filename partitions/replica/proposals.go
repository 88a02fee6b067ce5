package replica

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/invariants"
)

// proposal is an in-flight proposal: a frame that is proposed and not yet committed, and the requests that wait for its
// commit.
type proposal struct {
	index uint64
	// term is the term in which the frame was proposed. The frame was committed only if the committed entry at index
	// has that term.
	term    uint64
	frame   wal.Frame
	appends []*msg.Append
	markers []*msg.WriteMarkers
	held    []answer // conflicts and lookups that have seen the frame
	// acksOne is set if the frame has records with acks=1.
	acksOne bool
}

// proposals are the in-flight proposals, by ascending index.
type proposals struct {
	list  []*proposal
	bytes int // total size of their frames
	spare []*proposal
}

func (q *proposals) all() []*proposal { return q.list }

func (q *proposals) hasAcksOne() bool {
	return slices.ContainsFunc(q.list, func(p *proposal) bool { return p.acksOne })
}

func (q *proposals) push(index, term uint64) *proposal {
	var p *proposal
	if n := len(q.spare); n > 0 {
		p, q.spare = q.spare[n-1], q.spare[:n-1]
	} else {
		p = &proposal{}
	}
	p.index, p.term = index, term
	q.list = append(q.list, p)
	return p
}

// dropNewest removes the newest proposal.
func (q *proposals) dropNewest() {
	n := len(q.list) - 1
	q.free(q.list[n])
	q.list[n] = nil
	q.list = q.list[:n]
}

// pop removes the n oldest proposals.
func (q *proposals) pop(n int) {
	for _, p := range q.list[:n] {
		q.free(p)
	}
	left := copy(q.list, q.list[n:])
	clear(q.list[left:])
	q.list = q.list[:left]
}

const maxSpareProposals = 16

func (q *proposals) free(p *proposal) {
	q.bytes -= len(p.frame)
	if len(q.spare) < maxSpareProposals {
		clear(p.appends)
		*p = proposal{appends: p.appends[:0]}
		q.spare = append(q.spare, p)
	}
}

// find returns the proposal at index, or nil if there is none.
func (q *proposals) find(index uint64) *proposal {
	if len(q.list) == 0 || index < q.list[0].index || index > q.list[len(q.list)-1].index {
		return nil
	}
	for i := len(q.list) - 1; i >= 0; i-- {
		if q.list[i].index == index {
			return q.list[i]
		}
	}
	return nil
}

// answer is the outcome of a request, held until Answer delivers it.
type answer struct {
	append        *msg.Append
	deleteRecords *msg.DeleteRecords
	markers       *msg.WriteMarkers
	transfer      *msg.Transfer
	lookup        *msg.FindKey
	logStart      int64
	err           error
}

// HasAnswers reports whether Answer would complete a request.
func (c *Core) HasAnswers() bool { return len(c.answers) > 0 }

// Answer completes the requests that were decided since the last call. Call it after the view is published, so that a
// client that gets an answer can read what the answer refers to.
func (c *Core) Answer() {
	for i, a := range c.answers {
		c.answers[i] = answer{}
		switch {
		case a.append != nil:
			a.append.Answer()
		case a.deleteRecords != nil:
			a.deleteRecords.Answer(a.logStart, a.err)
		case a.markers != nil:
			a.markers.Answer(a.err)
		case a.lookup != nil:
			a.lookup.Answer(a.err)
		default:
			a.transfer.Answer(a.err)
		}
	}
	c.answers = c.answers[:0]
}

func (c *Core) succeed(a *msg.Append) {
	a.LogStart = c.logStart
	c.answers = append(c.answers, answer{append: a})
}

func (c *Core) refuse(a *msg.Append, err error) {
	a.Base, a.AppendTime, a.LogStart, a.Err = -1, -1, -1, err
	c.answers = append(c.answers, answer{append: a})
}

// completeProposals completes the requests whose proposals lie at or below the commit index. enough is whether
// min.insync.replicas members are in sync.
func (c *Core) completeProposals(enough bool) {
	n := 0
	for _, p := range c.proposals.all() {
		if p.index > c.commit {
			break
		}
		term, err := c.store.Term(p.index)
		for _, a := range p.appends {
			switch {
			case err != nil || term != p.term:
				c.refuse(a, c.replacedError())
			case !enough && a.Acks == -1:
				c.refuse(a, msg.Errorf(kerr.NotEnoughReplicasAfterAppend,
					"appending to partition %s of %s: it is appended and committed, but fewer than min.insync.replicas are in sync now",
					c.ID, c.Topic))
			default:
				invariants.AtMost(p.frame.NextOffset(), c.highWater, "acks=all succeeds only for committed records")
				c.succeed(a)
			}
		}
		if err != nil || term != p.term {
			c.answerMarkers(p.markers, c.replacedError())
		} else {
			c.answerMarkers(p.markers, nil)
		}
		c.releaseHeld(p, err == nil && term == p.term)
		n++
	}
	if n > 0 {
		c.proposals.pop(n)
	}
}

func (c *Core) replacedError() error {
	return msg.Errorf(kerr.NotLeaderForPartition,
		"appending to partition %s of %s: another leader's entry came in its place, so it was not appended; look up the leader and "+
			"try again",
		c.ID, c.Topic)
}

// Abort ends the lease and fails all pending requests with err, before the replica is closed.
func (c *Core) Abort(err error) {
	c.leadership.EndLease()
	c.failProposals(err)
	c.failRegistrations(err)
	c.failLookups(err)
	for _, a := range c.queue.waiting() {
		c.refuse(a, err)
	}
	c.queue = queue{}
	c.refuseTransfers(err)
	c.producers.leaveCensus()
}

// failProposals fails everything that is proposed and not committed with err, and rolls the producers back to their
// committed state.
func (c *Core) failProposals(err error) {
	for _, p := range c.proposals.all() {
		for _, a := range p.appends {
			c.refuse(a, err)
		}
		c.answerMarkers(p.markers, err)
		c.releaseHeld(p, false)
	}
	c.dropKeys()
	c.proposals.pop(len(c.proposals.all()))
	for _, a := range c.unwritten {
		c.refuse(a, err)
	}
	c.unwritten = c.unwritten[:0]
	for _, l := range c.logStartProposals {
		c.answerDeleteRecords(l.request, -1, err)
	}
	c.logStartProposals = nil
	c.abandonUpload()
	c.producers.rollback()
}

// Busy reports whether any request still waits for its answer.
func (c *Core) Busy() bool {
	return len(c.queue.waiting())+len(c.proposals.all())+len(c.unwritten)+len(c.logStartProposals)+len(c.answers)+len(c.transfer.requests)+
		len(c.transfer.heldRefusals)+len(c.keys.lookups) > 0 || c.registrations.waiting()
}
