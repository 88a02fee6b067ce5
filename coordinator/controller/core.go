package controller

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/wal/invariants"
	"github.com/troupe/troupe/wal/record"
)

// maxWaiting limits the requests that wait while a round is in flight.
const maxWaiting = 1000

// request is a request to the controller.
type request interface {
	msg.Request
	Slot() *msg.Completion
	// AnswerAt completes the request. applied is the offset that the answering image includes. If err is nil, each item
	// of the request carries its own result.
	AnswerAt(applied int64, err error)
}

// core is the controller's state machine, without the actor around it. Its inputs are the log's state, committed
// batches, requests and the outcome of its proposals. take returns the resulting effects.
type core struct {
	node     msg.Registration
	founding Founding
	settings Settings
	static   map[string]string
	access   Access
	random   randomness
	health   Health
	memory   int64
	// leadership returns the last known leader of a partition. It is nil if this node doesn't track leadership.
	leadership func(msg.TopicPartition) (msg.Leadership, bool)
	// addresses is Options.Addresses.
	addresses func() []msg.Endpoint

	// image is the image last passed to the node. It holds committed changes only.
	image *metadata.Image
	// draft is the next image while the log is being read; nil if there is nothing to read. It replaces image once the
	// log has been read to its high watermark, so a starting node sees the current image and not the cluster's history.
	draft *metadata.Draft
	// answers are those to the latest requests, up to the last record that was read.
	answers answers
	// epoch is the leader epoch in which this node leads the log. It is valid only if leads is set.
	epoch int32
	leads bool
	// leaseExpired is set while the log's replica on this node leads but its lease has expired. The log then refuses
	// every append, so the controller makes no decisions: it would only propose the same records again and again.
	leaseExpired bool
	// leader is the node that leads the log, or NoNode.
	leader msg.NodeID
	// start and end are the log's first offset and its end offset. The controller decides only when the image includes
	// everything below end.
	start, end int64

	// now is the time of the current event.
	now time.Time
	// standby is set after a failed assertion. The core then follows the log, but never acts as its leader.
	standby bool
	// stopping is set when this node is about to stop.
	stopping bool
	// pinRequests outlast this node's leadership, which such a request ends.
	pinRequests map[msg.TopicPartition]pinRequest
	// The fields from here to tokensCheckedAt are valid only if leads is set. caughtUp is set once the image has included the
	// whole log.
	caughtUp bool
	leases   leases
	voters   voters
	moves    moves
	leaders  leaders
	snapshot snapshot
	tally    tally
	// firstProducerID is the lowest one that this leader allocates, or 0 before its first block.
	firstProducerID int64
	// tokensCheckedAt is when expired delegation tokens were last removed.
	tokensCheckedAt time.Time

	// deciding holds the requests of the round that is being decided, so that stop finds them after a panic.
	deciding []request
	waiting  []request
	inFlight *proposal
	out      effects
}

// proposal is the round that has been proposed and not yet answered. There is at most one.
type proposal struct {
	requests []request
	// records is the number of records in the batch. Once the log has committed them, committed is set and last is the
	// offset of the last one.
	records   int
	committed bool
	// snapshot is set if the batch is part of a snapshot.
	snapshot bool
	last     int64
}

// effects are what the actor has to do, in this order.
type effects struct {
	// applied is a new image for the node, or nil. changes are the differences from the previous image.
	applied *metadata.Image
	changes metadata.Changes
	// answers are the requests to complete.
	answers []answer
	// propose holds the records to append as one batch, in leader epoch epoch.
	propose []record.Record
	epoch   int32
	// assign is the member list to send to the log's raft group, or nil if there is nothing to send.
	assign []msg.Placed
	// transfers are leadership transfers to request.
	transfers []transfer
	// job is a request to the planner, or nil. moves are those that its plan starts, for the node's log.
	job   *job
	moves []msg.PlannedMove
	// overcommitted is a warning of accepted replicas, and violation the error of a rejected change, both for the node's log.
	overcommitted string
	violation     error
	// deleteBefore is the new start offset of the log, or 0 to leave it unchanged.
	deleteBefore int64
}

type answer struct {
	request request
	err     error
}

// takeEffects returns the effects since the previous call.
func (c *core) takeEffects() effects {
	out := c.out
	c.out = effects{}
	return out
}

// observe updates the core from the log's published state.
func (c *core) observe(s *msg.State) {
	leads := s.Leads(c.node.ID) && s.Err == nil && !c.standby
	if c.leads && (!leads || s.Epoch != c.epoch) {
		c.refuseWaiting()
		c.tally = tally{} // it holds an image
	}
	if leads && (!c.leads || s.Epoch != c.epoch) {
		c.resetLeadership()
	}
	c.leads, c.leader, c.epoch, c.start, c.end = leads, s.Leader, s.Epoch, s.LogStart, s.LogEnd
	c.leaseExpired = leads && s.Expired(c.now)
}

// resetLeadership resets what the core remembers from an earlier time as leader.
func (c *core) resetLeadership() {
	c.caughtUp, c.firstProducerID = false, 0
	c.leases = newLeases(c.settings.SessionTimeout, c.now)
	c.voters, c.moves, c.leaders, c.snapshot = voters{}, moves{}, leaders{}, snapshot{}
}

// refuseWaiting refuses the waiting requests when this node stops leading. In-flight requests are answered when their
// append completes.
func (c *core) refuseWaiting() {
	for _, q := range slices.Concat(c.waiting, c.moves.asked) {
		c.answer(q, c.notController())
	}
	c.waiting, c.moves = nil, moves{}
}

func (c *core) notController() error {
	return msg.Errorf(kerr.NotController,
		"node %d does not lead the metadata log: ask the node that the cluster's metadata names as the controller", c.node.ID)
}

func (c *core) answer(q request, err error) {
	c.out.answers = append(c.out.answers, answer{q, err})
}

// enqueue queues a request for the next round, or answers it at once.
func (c *core) enqueue(q request) {
	if heartbeat, ok := q.(*msg.Heartbeat); ok {
		c.heartbeat(heartbeat)
		return
	}
	switch {
	case !c.leads:
		c.answer(q, c.notController())
	case q.Slot().AttemptEpoch != 0 && q.Slot().AttemptEpoch < c.epoch:
		c.answer(q, c.sentEarlier(q.Slot().AttemptEpoch))
	case !c.awaitPlan(q):
		c.addWaiting(q)
	}
}

// addWaiting queues a request for the next round.
func (c *core) addWaiting(q request) {
	if len(c.waiting) >= maxWaiting {
		c.answer(q, msg.Errorf(kerr.ThrottlingQuotaExceeded, "the controller has %d requests waiting: try again later", len(c.waiting)))
		return
	}
	c.waiting = append(c.waiting, q)
}

// apply applies committed batches, the first of which starts at next. An error is final: this node can't follow the log
// any further.
func (c *core) apply(batches []record.Batch) error {
	for _, b := range batches {
		if c.draft == nil {
			c.draft = c.startDraft()
		}
		if err := c.draft.ApplyBatch(b); err != nil {
			return fmt.Errorf("following the cluster's metadata log: %w", err)
		}
		if err := c.answers.apply(b); err != nil {
			return fmt.Errorf("following the cluster's metadata log: %w", err)
		}
		if _, end := c.draft.Image().LastSnapshot(); end >= b.BaseOffset() {
			c.answers.logged = 0
		}
	}
	return nil
}

// startDraft starts the next image from the current one, or from an empty one if the log no longer has the records that
// follow the current image.
func (c *core) startDraft() *metadata.Draft {
	if c.start > c.image.Offset()+1 {
		c.answers.forget(c.start - 1)
		return c.image.Rebuild(c.start)
	}
	return c.image.Draft()
}

// publish makes the applied batches the node's image. The log has been read to its high watermark.
func (c *core) publish() {
	if c.draft == nil {
		return
	}
	if invariants.Enabled {
		invariants.AtLeast(c.draft.Image().Offset(), c.image.Offset(), "the metadata image never goes back")
	}
	before := c.image
	c.image = c.draft.Image()
	c.out.applied, c.out.changes = c.image, c.draft.Changes()
	c.draft = nil
	c.moves.postpone(before, c.image, c.out.changes)
	c.followPinned(before, c.out.changes)
	c.completeProposal()
}

// appended records the outcome of the in-flight proposal: its base offset, or an error.
func (c *core) appended(base int64, err error) {
	if c.inFlight == nil {
		return
	}
	if err == nil {
		c.inFlight.committed = true
		c.inFlight.last = base + int64(c.inFlight.records) - 1
		c.completeProposal()
		return
	}
	for _, q := range c.inFlight.requests {
		c.answer(q, err)
	}
	if c.inFlight.snapshot {
		c.snapshotFailed(err)
	}
	c.inFlight = nil
}

// completeProposal answers the in-flight round once it is committed and applied.
func (c *core) completeProposal() {
	if c.inFlight == nil || !c.inFlight.committed || c.image.Offset() < c.inFlight.last {
		return
	}
	for _, q := range c.inFlight.requests {
		c.answer(q, nil)
	}
	c.inFlight = nil
}

// nextOffset is the offset to read from.
func (c *core) nextOffset() int64 {
	if c.draft != nil {
		return c.draft.Image().Offset() + 1
	}
	return max(c.image.Offset()+1, c.start)
}

// upToDate reports whether the image includes the whole log, with anything that an earlier leader or a proposal of
// unknown outcome left there. Only then may this node decide.
func (c *core) upToDate() bool {
	return c.leads && c.inFlight == nil && c.draft == nil && c.nextOffset() == c.end
}

// decide turns the waiting requests and the controller's own work into one round, if the core is ready for one. The
// actor calls it when its mailbox is empty.
func (c *core) decide() {
	if c.leaseExpired || !c.upToDate() {
		return
	}
	c.caughtUp = true
	if c.awaitsLinks() {
		return
	}
	if c.snapshotInProgress() || c.snapshotDue() {
		c.continueSnapshot()
		return
	}
	r := c.newRound()
	c.maintainCluster(r)
	requests := c.decideWaiting(r)
	if len(r.records) == 0 {
		c.deciding = nil
		for _, q := range requests {
			c.answer(q, nil)
		}
		c.sendMembers()
		c.advanceLogStart()
		return
	}
	if invariants.Enabled {
		r.assertNewRaftIDs()
	}
	c.propose(r.records, requests, r.answers)
}

// propose starts a round: it hands the records to the log, with the answers to the requests.
func (c *core) propose(records []record.Record, requests []request, answers []keptAnswer) {
	invariants.Check(c.leads && c.inFlight == nil && c.draft == nil, "the leader decides one round at a time, on committed metadata")
	records[0].Headers = []record.Header{encodeAnswers(answers)}
	c.inFlight, c.deciding = &proposal{requests: requests, records: len(records)}, nil
	c.out.propose, c.out.epoch = records, c.epoch
}

// maintainCluster makes the decisions that no client has requested and that the state of the cluster calls for.
func (c *core) maintainCluster(r *round) {
	if c.image.ClusterID() == "" {
		f := c.founding
		r.must(metadata.ClusterFounded{ClusterID: f.ClusterID, Level: metadata.FeatureLevel, Secret: f.Secret, Founders: f.Quorum})
		for _, key := range slices.Sorted(maps.Keys(f.Configs)) {
			r.must(metadata.SetConfig(msg.BrokerResource, "", key, f.Configs[key]))
		}
		if f.Restoring {
			r.must(nextCollector(msg.CollectorState{Restoring: true}))
		} else if f.Users != nil {
			for _, credential := range f.Users() {
				r.must(metadata.UserCredentialSet{ScramCredential: credential})
			}
		}
	}
	if c.hasMoved() {
		r.suspendDeletion(movedAway) // also while this node stops, as it may still register others
	}
	if !c.hasRegistration() && !c.stopping {
		r.must(metadata.NodeRegistered{Registration: c.node})
	}
	if !c.reachServingLevel(r) {
		c.moves.checkedImage = c.image
		return
	}
	c.raiseLevel(r)
	c.fenceNodes(r)
	c.pickVoters(r)
	c.planMoves(r)
	c.balanceLeaders(r)
	c.removeExpiredTokens(r)
}

// decideWaiting decides waiting requests until the round is full, and returns those that the round's commit will
// answer.
func (c *core) decideWaiting(r *round) []request {
	taken := 0
	var requests []request
	for _, q := range c.waiting {
		if r.full() || findsEarlier(q, requests) {
			break
		}
		r.decide(q)
		taken++
		if err, refused := r.refused[q]; refused {
			c.answer(q, err)
		} else {
			requests = append(requests, q)
		}
	}
	c.waiting, c.deciding = c.waiting[taken:], requests
	return requests
}

// needsRecheck reports whether there is work for which the log may not wake this node.
func (c *core) needsRecheck() bool {
	if c.leader == msg.NoNode || c.leaseExpired {
		return true
	}
	idle := len(c.waiting) == 0 && (c.hasRegistration() || c.stopping) && !c.snapshotInProgress() && !c.moves.due(c.image)
	return c.leads && c.inFlight == nil && !idle
}

// hasRegistration reports whether the image has this node's current registration, or lists the node's directory as
// removed.
func (c *core) hasRegistration() bool {
	known, ok := c.image.Node(c.node.ID)
	return ok && known.Registration.Equal(&c.node) || c.image.Removed(c.node.Directory)
}

// stop answers the in-flight requests with err and refuses the waiting ones.
func (c *core) stop(err error) {
	c.appended(-1, err)
	c.waiting, c.deciding = append(c.deciding, c.waiting...), nil
	c.refuseWaiting()
}
