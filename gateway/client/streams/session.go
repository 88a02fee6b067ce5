package streams

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// session is an instance from joining its group until it stops or anything fails. It belongs to the goroutine of Run, except for leave.
type session struct {
	*environment
	*layout
	app   *App
	parts []*part

	member     clientinternal.Member
	reader     clientinternal.PartitionReader
	output     output
	rebalances chan rebalance
	over       chan struct{}
	// leave calls abortAndLeave once.
	leave func()

	owned        map[client.TopicPartition]bool
	tasks        []*ownedTask
	globalCopies []*logCopy
	// awaited has inputs by repartition topic and partition, and nil for the partitions of other instances (upstream.go).
	awaited map[string][]*input
	// hasGlobals is set once the global tables are complete.
	hasGlobals    bool
	commits       int
	fastestCommit time.Duration
	// groupOffsets are those that the group had when the first task started, and checkedRoute the fields of routes that were checked.
	groupOffsets map[string]map[int32]int64
	checkedRoute map[string]bool
	// processed has the committed offsets of repartition topics that are not deleted yet.
	processed map[client.TopicPartition]int64
	// isChecked is set after the preflight, which has found feeding, and may have read stateOffsets.
	isChecked    bool
	feeding      map[*storeSpec]feeding
	stateOffsets map[string][]string
	// firstOffsets are those that the group had at the preflight.
	firstOffsets map[client.TopicPartition]int64
	// rivals are the members with another topology, as of sawMembers.
	rivals                   rivals
	sawMembers, loggedRivals time.Time
	// delays caches the results of lookUpDelays.
	delays map[string]delaySupport
	// These are the times at which periodic work was last done.
	committed, ticked, maintained, loggedProgress time.Time
}

// rebalance is a change of the assignment. done is closed when revoked partitions are committed and given up.
type rebalance struct {
	assigned, revoked []client.TopicPartition
	done              chan struct{}
}

const (
	// tick is the time between two looks at timers, at tasks that wait, and at the status.
	tick = 100 * time.Millisecond
	// maintainEvery is how often repartition topics are trimmed, and the topics are looked up again.
	maintainEvery = 30 * time.Second
)

func newSession(a *App, parts []*part, e *environment) *session {
	s := &session{environment: e, app: a, parts: parts, rebalances: make(chan rebalance, 16), over: make(chan struct{}),
		owned: map[client.TopicPartition]bool{}, processed: map[client.TopicPartition]int64{}, checkedRoute: map[string]bool{},
		feeding: map[*storeSpec]feeding{}}
	s.delays, e.findDelays = map[string]delaySupport{}, s.lookUpDelays
	e.send, e.now = s.sendAndFollow, time.Now()
	e.isOverdue, s.leave = s.turnIsOver, sync.OnceFunc(s.abortAndLeave)
	s.committed, s.maintained, s.loggedProgress = e.now, e.now, e.now
	return s
}

func (s *session) run(transactionalID string, interrupt context.CancelCauseFunc) (err error) {
	if s.layout, err = s.app.prepareTopics(s.base, s.parts); err != nil {
		return err
	}
	if err := s.awaitTurn(); err != nil {
		return err
	}
	if s.reader, err = clientinternal.NewPartitionReader(s.app.client); err != nil {
		return err
	}
	defer s.reader.Close()
	var watching sync.WaitGroup
	defer watching.Wait()
	defer s.end()
	if err := s.output.start(s, transactionalID); err != nil {
		return sendError{err}
	}
	if err := errors.Join(s.openGlobals(), s.join()); err != nil {
		return err
	}
	watching.Go(func() { s.watch(interrupt) })
	for busy := true; s.base.Err() == nil; {
		if err := s.await(busy); err != nil {
			return err
		}
		if busy, err = s.work(); err != nil {
			return err
		}
	}
	if err := s.commit(); err != nil {
		return err
	}
	s.trim(context.WithoutCancel(s.base))
	return nil
}

func (s *session) join() (err error) {
	notify := func(r rebalance) {
		select {
		case s.rebalances <- r:
		case <-s.over:
		}
	}
	var sets [][]string
	for _, p := range s.parts {
		sets = append(sets, p.topics())
	}
	s.member, err = clientinternal.Join(s.base, s.app.client, s.topology.name, slices.Concat(sets...),
		clientinternal.CopartitionedSets(sets...), client.SessionTimeout(s.sessionTimeout), clientinternal.MemberName(s.memberName()),
		client.OnAssigned(func(_ context.Context, assigned []client.TopicPartition) { notify(rebalance{assigned: assigned}) }),
		client.OnRevoked(func(_ context.Context, revoked []client.TopicPartition) {
			done := make(chan struct{})
			notify(rebalance{revoked: revoked, done: done})
			select {
			case <-done:
			case <-s.over:
			}
		}))
	return err
}

func (s *session) end() {
	s.app.setTasks(nil)
	s.app.setWaitsFor("")
	for _, t := range s.tasks {
		s.release(t)
	}
	s.leave()
	s.output.queue.sender.Wait() // the abort has ended its waits
}

// abortAndLeave aborts what is not committed, and then leaves, so that the next owners find no open transaction.
func (s *session) abortAndLeave() {
	s.app.unserveAll()
	s.output.close(s.base)
	close(s.over)
	if s.member != nil {
		if err := s.member.Leave(); err != nil {
			s.lossLog.Warn("the instance could not leave its group, so others take over after the session timeout", "error", err)
		}
	}
}

// await handles a rebalance, and waits for anything to do unless the session is busy.
func (s *session) await(busy bool) error {
	if busy && len(s.rebalances) == 0 && s.member.Err() == nil {
		return nil
	}
	s.output.queue.drain()
	select {
	case r := <-s.rebalances:
		if len(r.assigned) > 0 { // a restored group has no members, so nothing is committed before this
			if err := s.checkCluster(); err != nil {
				return err
			}
		}
		return s.rebalance(r)
	case <-s.member.Done():
		return sendError{s.member.Err()}
	case <-s.reader.Ready():
	case <-s.base.Done():
	case <-time.After(min(time.Until(s.ticked.Add(tick)), time.Until(s.committed.Add(s.commitEvery)))):
	}
	return nil
}

// work does one round, and reports whether there may be more to do at once.
func (s *session) work() (busy bool, err error) {
	s.now = time.Now()
	ticks := s.now.Sub(s.ticked) >= tick
	if ticks {
		s.ticked = s.now
		if err := s.checkMembers(); err != nil {
			return false, err
		}
		if err := s.startWaiting(); err != nil {
			return false, err
		}
	}
	if busy, err = s.restore(); err != nil {
		return false, err
	}
	s.updateHorizons()
	for _, team := range s.teams() {
		more, err := s.takeTurn(team, ticks)
		if busy = busy || more; err != nil {
			return false, err
		}
		if s.commitIsDue(true) {
			if err := s.commit(); err != nil {
				return false, err
			}
		}
	}
	if s.commitIsDue(busy) {
		if err := s.commit(); err != nil {
			return false, err
		}
	}
	if s.hasGaps() {
		return false, s.skipGaps()
	}
	if ticks {
		s.showProgress()
	}
	if s.now.Sub(s.maintained) >= maintainEvery {
		return busy, s.maintain()
	}
	return busy, nil
}

// progressEvery is the time between two lines in the log about a task that does not run yet.
const progressEvery = 5 * time.Second

// longWait is the time between two warnings about a task that waits for a watermark or a transaction.
const longWait = time.Minute

func (s *session) showProgress() {
	logs := s.now.Sub(s.loggedProgress) >= progressEvery
	if logs {
		s.loggedProgress = s.now
	}
	var tasks []TaskStatus
	for _, t := range s.tasks {
		status := t.status(s.rivals)
		if tasks = append(tasks, status); logs && t.phase == waiting && s.rivals.names == nil {
			s.logWait(t)
		} else if logs && t.phase == restoring {
			s.log.Info("a task restores its state", "topics", status.Topics, "partition", t.partition, "offsets_left", status.ToRestore)
		} else if logs && t.blocker.in != nil && s.now.Sub(t.blockedSince) > longWait+2*s.idleTimeout {
			t.blockedSince = s.now
			s.lossLog.Warn("a task holds records back: check that all instances run, and have the option Watermarks if one has", "topics",
				status.Topics, "partition", t.partition, "waits_for", status.WaitsFor)
		}
	}
	for _, c := range s.globalCopies {
		if logs && !s.hasGlobals {
			s.log.Info("reading a global table", "topic", c.topic.Name, "offsets_left", c.remaining())
		}
	}
	s.app.setTasks(tasks)
}

// logWait warns once a task has waited for longer than a transaction of this application can be open.
func (s *session) logWait(t *ownedTask) {
	const text = "a task waits for a transaction of its previous owner"
	if t.waitingSince.IsZero() {
		t.waitingSince = s.now
	}
	if s.now.Sub(t.waitingSince) <= longWait+s.txnTimeout {
		s.log.Info(text, "topics", t.part.topics(), "partition", t.partition)
		return
	}
	t.waitingSince = s.now
	s.lossLog.Warn(text+": `troupe txn list` shows open transactions", "topics", t.part.topics(), "partition", t.partition)
}

// maintain commits first, since its requests may take longer than a transaction may.
func (s *session) maintain() error {
	s.maintained = s.now
	if err := s.commit(); err != nil {
		return err
	}
	s.trim(s.base)
	var fixed []string
	for _, c := range s.globalCopies {
		fixed = append(fixed, c.topic.Name)
	}
	for _, in := range s.topology.sources {
		if s.watermarks && in.feeder != nil { // this instance may be the one that assigns its new partitions
			fixed = append(fixed, in.feeder.topic)
		}
	}
	if err := s.checkPartitions(fixed); err != nil {
		return err
	}
	return s.clearUnowned()
}

// trim deletes the processed records of repartition topics.
func (s *session) trim(ctx context.Context) {
	if err := client.DeleteMessages(ctx, s.app.client, s.processed); err != nil && ctx.Err() == nil {
		s.lossLog.Warn("repartition topics grow, as their processed records could not be deleted", "error", err)
	}
	clear(s.processed)
}
