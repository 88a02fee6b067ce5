package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nuid"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// natsGroupSession is a group member that pulls its messages. Each pull contains the member's position, so that any
// node can continue to serve the member. Messages that are lost on the way are sent again: a response counts only if it
// is complete.
type natsGroupSession struct {
	backend   *natsBackend
	group     string
	memberID  string
	topics    []string
	cfg       groupConfig
	listener  rebalanceListener
	requester *natsRequester

	// The fields below are used only by the goroutine that polls.
	lastDelivery *int64           // number of the last delivery up to which nothing is missing
	givenUp      []TopicPartition // partitions that were given up, which the next pull reports
	failingSince time.Time        // when the first of the last pulls was sent, if they have all failed
	expired      bool             // the member has dropped its partitions by its own clock, and has yet to leave
	waitingSince time.Time        // when the coordinator first reported that another member has the instance id
	answered     bool             // a node has responded to a pull
	outage       *outage

	mu          sync.Mutex // guards the fields below
	memberEpoch int32
	// rejectedEpoch is the one in which a commit has found the partitions lost. A member that leaves then gets no other notice.
	rejectedEpoch int32
	assignedAt    map[TopicPartition]int32         // the epoch with which each partition came
	nextOffsets   map[TopicPartition]int64         // next offset of each assigned partition; -1: the committed one
	topicIDs      map[TopicPartition]model.TopicID // of each assigned partition
	// paused holds the partitions whose messages are not wanted. moved holds those in which the node's position is not that of
	// nextOffsets: after a seek, or because messages arrived during a pause and were dropped.
	paused map[TopicPartition]bool
	moved  map[TopicPartition]bool
	// revoking holds the partitions that are being drained. They are given up even if the coordinator assigns them again.
	revoking map[TopicPartition]bool
}

func (b *natsBackend) joinGroup(_ context.Context, group string, topics []string, c groupConfig, listener rebalanceListener) (groupSession,
	error) {
	requester, err := b.newRequester()
	if err != nil {
		return nil, err
	}
	return &natsGroupSession{
		backend: b, group: group, memberID: nuid.Next(), topics: topics, cfg: c, listener: listener, requester: requester,
		nextOffsets: map[TopicPartition]int64{}, topicIDs: map[TopicPartition]model.TopicID{},
		paused: map[TopicPartition]bool{}, moved: map[TopicPartition]bool{}, assignedAt: map[TopicPartition]int32{},
		revoking: map[TopicPartition]bool{}, outage: b.cfg.newOutage(groupOutage, group),
	}, nil
}

func (s *natsGroupSession) subject(verb string) string { return protocol.GroupSubject(s.group, verb) }

// poll pulls until messages arrive. If maxMessages is 0, it only shows that the member is alive, and takes part in
// rebalances.
func (s *natsGroupSession) poll(ctx context.Context, maxMessages int, add func(polled)) error {
	for n := 0; ; n++ {
		s.finishRevocation()
		s.sendSeeks(ctx)
		sent := time.Now()
		got, err := s.pollOnce(ctx, maxMessages)
		if err == nil || ctx.Err() == nil {
			s.noteContact(sent, err)
		}
		switch {
		case !got.empty():
			add(got)
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil:
			n = -1
			continue
		}
		if err := s.handleError(err); err != nil {
			return err
		}
		s.backend.cfg.log.Debug("a pull failed; it will be retried", "group", s.group, "error", err)
		if err := s.backend.backOff(ctx, n); err != nil {
			return err
		}
	}
}

// pollOnce sends the one request that is due.
func (s *natsGroupSession) pollOnce(ctx context.Context, maxMessages int) (got polled, err error) {
	switch {
	case s.expired:
		return got, s.replaceMember(ctx)
	case maxMessages == 0:
		return got, s.heartbeat(ctx, s.heartbeatInterval())
	}
	return s.pull(ctx, maxMessages)
}

// handleError returns the error that ends the membership. It returns nil if the error may pass, or if the member was
// removed from its group: then the member joins again.
func (s *natsGroupSession) handleError(err error) error {
	if errors.Is(err, nats.ErrConnectionClosed) || errors.Is(err, nats.ErrBadSubscription) {
		return ErrClosed
	}
	var protocolErr *model.Error
	if !errors.As(err, &protocolErr) {
		return nil
	}
	switch protocolErr.Code {
	case kerr.InvalidRequest.Code, kerr.UnsupportedAssignor.Code:
		if s.dropSets() {
			return nil
		}
	case kerr.UnreleasedInstanceID.Code:
		if s.awaitsInstanceID() {
			return nil
		}
	case kerr.UnknownMemberID.Code, kerr.FencedMemberEpoch.Code, kerr.StaleMemberEpoch.Code, kerr.IllegalGeneration.Code:
		s.loseAll()
		return nil
	}
	if protocolErr.Retriable {
		return nil
	}
	return fromProtocolError("reading as a member of "+s.group, protocolErr)
}

func (s *natsGroupSession) loseAll() {
	s.mu.Lock()
	lost := s.owned()
	s.memberEpoch = 0
	for _, tp := range lost {
		s.removePartition(tp)
	}
	s.mu.Unlock()
	s.lastDelivery, s.givenUp = nil, nil
	s.listener.partitionsLost(lost)
}

// owned returns the assigned partitions. The caller holds mu.
func (s *natsGroupSession) owned() []TopicPartition {
	return slices.SortedFunc(maps.Keys(s.nextOffsets), compareTopicPartitions)
}

// pull requests messages once.
func (s *natsGroupSession) pull(ctx context.Context, maxMessages int) (got polled, err error) {
	maxBytes := s.cfg.sizer.sizes(s.backend.window.limit(int(s.cfg.maxBytes))).partition // the whole response may be from one partition
	sent := time.Now()
	response, status, err := s.sendPull(ctx, model.PullRequest{
		Membership: s.membership(), Receipt: s.receipt(),
		Batch: min(s.cfg.sizer.pullSize(maxMessages), model.MaxBatch), MaxBytes: maxBytes, WaitMillis: int(s.cfg.maxWait.Milliseconds()),
	})
	if err != nil {
		return got, err
	}
	runs, err := decodeRuns(response)
	if err != nil {
		return got, err
	}
	s.updateAssignment(status)
	s.renewLease(sent, status)
	s.revokePartitions(status)
	// After a loss, the messages may be from the earlier assignment. The node repeats those that still apply.
	if len(runs) != status.Messages || len(status.Lost) > 0 {
		return got, nil
	}
	if got, err = s.acceptMessages(runs); err == nil {
		s.lastDelivery = &status.Delivery
		s.acceptGaps(status.Gaps, got)
	}
	return got, err
}

// heartbeat shows that the member is alive, and waits for a while for changes of its assignment. It is a pull with all
// partitions paused, so that a node that does not know the member yet starts to serve it.
func (s *natsGroupSession) heartbeat(ctx context.Context, wait time.Duration) error {
	request := model.PullRequest{Membership: s.membership(), Receipt: s.receipt(), Batch: 1, WaitMillis: int(wait.Milliseconds())}
	request.Paused = &[]model.Partitions{}
	for _, o := range request.Owned {
		*request.Paused = append(*request.Paused, model.Partitions{Topic: o.Topic, Partitions: []int32{o.Partition}})
	}
	sent := time.Now()
	_, status, err := s.sendPull(ctx, request)
	if err != nil {
		return err
	}
	s.updateAssignment(status)
	s.renewLease(sent, status)
	s.revokePartitions(status)
	return nil
}

// sendPull sends a pull request. It returns the messages of the response, and the status that ends it.
func (s *natsGroupSession) sendPull(ctx context.Context, request model.PullRequest) ([]*nats.Msg, *model.Status, error) {
	response, end, err := s.requester.request(ctx, s.subject(protocol.VerbPull), request,
		time.Duration(request.WaitMillis)*time.Millisecond)
	if err != nil {
		return nil, nil, err
	}
	status, err := s.decodeStatus(end)
	if err != nil {
		return nil, nil, err
	}
	s.givenUp = nil // the node has received it
	s.answered = true
	return response, status, nil
}

func (s *natsGroupSession) decodeStatus(m *nats.Msg) (*model.Status, error) {
	var status model.Status
	if err := json.Unmarshal(m.Data, &status); err != nil {
		return nil, err
	}
	if status.Error != nil {
		return nil, status.Error
	}
	return &status, nil
}

// membership describes the member and its position in each partition.
func (s *natsGroupSession) membership() model.Membership {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := model.Membership{
		Member: s.memberID, Topics: s.topics, Instance: s.cfg.instanceID, Client: cmp.Or(s.cfg.memberName, s.backend.cfg.name),
		SessionMillis: s.cfg.sessionTimeout.Milliseconds(), RebalanceMillis: s.cfg.rebalanceTimeout().Milliseconds(),
		Reset: model.FromEarliest, OutOfRange: model.FromEarliest, Format: model.FormatBatches, Managed: true,
		MemberEpoch: s.memberEpoch, ReportGaps: true, Isolation: model.IsolationUncommitted,
	}
	if s.cfg.pattern != nil {
		m.Pattern = s.cfg.pattern.String()
	}
	if s.cfg.copartitioned {
		m.Assignor = s.cfg.sets.assignor()
	}
	if s.cfg.readCommitted {
		m.Isolation = model.IsolationCommitted
	}
	for _, tp := range s.owned() {
		m.Owned = append(m.Owned, s.position(tp, s.nextOffsets[tp]))
	}
	return m
}

// receipt reports up to which delivery everything was received, which partitions were given up, and which are paused.
func (s *natsGroupSession) receipt() model.Receipt {
	s.mu.Lock()
	defer s.mu.Unlock()
	paused := encodePartitions(slices.DeleteFunc(s.owned(), s.wanted))
	return model.Receipt{After: s.lastDelivery, Revoked: encodePartitions(s.givenUp), Paused: &paused}
}

// updateAssignment adds newly assigned partitions, and drops those that were lost.
func (s *natsGroupSession) updateAssignment(status *model.Status) {
	var assigned []TopicPartition
	s.mu.Lock()
	lost := slices.DeleteFunc(decodePartitions(status.Lost), func(tp TopicPartition) bool { _, owned := s.nextOffsets[tp]; return !owned })
	s.memberEpoch = status.MemberEpoch
	if status.MemberEpoch > 0 {
		s.waitingSince = time.Time{}
	}
	for _, tp := range lost {
		s.removePartition(tp)
	}
	s.mu.Unlock()
	// A lost partition may be assigned again. Until the listener knows of the loss, it must not be able to commit with the new epoch.
	s.notify(s.listener.partitionsLost, lost)
	s.mu.Lock()
	for _, t := range status.Assignment {
		for _, n := range t.Partitions {
			tp := TopicPartition{t.Topic, n}
			if _, known := s.nextOffsets[tp]; !known {
				s.nextOffsets[tp], s.topicIDs[tp], s.assignedAt[tp] = -1, t.TopicID, status.MemberEpoch
				assigned = append(assigned, tp)
			}
		}
	}
	s.mu.Unlock()
	s.notify(s.listener.partitionsAssigned, assigned)
}

// notify calls a method of the listener, and meanwhile shows that the member is alive.
func (s *natsGroupSession) notify(listener func([]TopicPartition), partitions []TopicPartition) {
	if len(partitions) > 0 {
		defer s.keepAlive()()
		listener(partitions)
	}
}

// position returns an offset in a partition, in the form in which it is sent. The caller holds mu.
func (s *natsGroupSession) position(tp TopicPartition, offset int64) model.Position {
	return model.Position{Topic: tp.Topic, TopicID: s.topicIDs[tp], Partition: tp.Partition, Offset: offset}
}

func (s *natsGroupSession) removePartition(tp TopicPartition) {
	delete(s.nextOffsets, tp)
	delete(s.topicIDs, tp)
	delete(s.assignedAt, tp)
	delete(s.paused, tp)
	delete(s.moved, tp)
	delete(s.revoking, tp)
}

// wanted reports whether messages of a partition are accepted now. The caller holds mu.
func (s *natsGroupSession) wanted(tp TopicPartition) bool {
	_, assigned := s.nextOffsets[tp]
	return assigned && !s.paused[tp] && !s.moved[tp] && !s.revoking[tp]
}

// acceptMessages returns the wanted messages of a response: not those of paused partitions, and none that were received
// before. None is from before a seek: those belong to the previous pull, which the seek has ended.
func (s *natsGroupSession) acceptMessages(runs []batchRun) (polled, error) {
	all, decoded := makeMessages(runs), make([][]Message, len(runs))
	for i, run := range runs { // all first: if one can't be decoded, the whole response is requested again
		first := len(all)
		var err error
		if all, err = run.appendMessages(all); err != nil {
			return polled{}, err
		}
		decoded[i] = all[first:]
		s.cfg.sizer.observe(len(decoded[i]), len(run.batches), sumOf(decoded[i], (*Message).memory))
		s.cfg.sizer.observeCompression(run.partition, len(run.batches), sumOf(decoded[i], (*Message).encodedSize))
	}
	got := newPolled()
	got.messages = all[:0] // they only move if some are dropped
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, run := range runs {
		tp := run.partition
		switch next, assigned := s.nextOffsets[tp]; {
		case !assigned, s.revoking[tp]:
		case !s.wanted(tp):
			s.moved[tp] = true
			if next < 0 {
				s.nextOffsets[tp] = run.startOffset // there was no position yet, and sendSeeks needs one to return to
			}
		case run.nextOffset > next:
			got.messages = append(got.messages, decoded[i][countBefore(decoded[i], next):]...)
			s.nextOffsets[tp], got.next[tp] = run.nextOffset, run.nextOffset
		}
	}
	clear(all[len(got.messages):])
	return got, nil
}

// acceptGaps adds the gaps of a complete response to got.
func (s *natsGroupSession) acceptGaps(gaps []model.Position, got polled) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, gap := range gaps {
		switch tp := (TopicPartition{gap.Topic, gap.Partition}); {
		case !s.wanted(tp):
		case gap.Error != nil:
			got.outOfRange[tp] = max(gap.Offset, s.nextOffsets[tp])
		case gap.Offset > s.nextOffsets[tp]:
			s.nextOffsets[tp], got.next[tp] = gap.Offset, gap.Offset
		}
	}
}

func (s *natsGroupSession) heartbeatInterval() time.Duration {
	return min(s.nodeSession()/4, time.Second)
}

// keepAlive sends signs of life at intervals, until stop is called.
func (s *natsGroupSession) keepAlive() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		payload, err := json.Marshal(model.CreditRequest{Member: s.memberID})
		for err == nil {
			elapsed := make(chan struct{})
			end := s.backend.cfg.clock.AfterFunc(s.heartbeatInterval(), func() { close(elapsed) })
			select {
			case <-elapsed:
				// A lost one is not repeated: the next one follows soon.
				_ = s.backend.nc.Publish(s.subject(protocol.VerbCredit), payload)
			case <-ctx.Done():
				end()
				return
			}
		}
	})
	return func() { cancel(); running.Wait() }
}

func decodePartitions(all []model.Partitions) []TopicPartition {
	m := map[string][]int32{}
	for _, t := range all {
		m[t.Topic] = append(m[t.Topic], t.Partitions...)
	}
	return flattenPartitions(m)
}

func encodePartitions(partitions []TopicPartition) []model.Partitions {
	all := []model.Partitions{}
	for _, tp := range partitions {
		if n := len(all); n > 0 && all[n-1].Topic == tp.Topic {
			all[n-1].Partitions = append(all[n-1].Partitions, tp.Partition)
		} else {
			all = append(all, model.Partitions{Topic: tp.Topic, Partitions: []int32{tp.Partition}})
		}
	}
	return all
}
