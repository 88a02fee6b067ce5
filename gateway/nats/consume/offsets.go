package consume

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// commit commits offsets and answers on reply. Missing offsets, and those of unknown partitions, are refused individually.
// others are the member's commits in flight.
func (c *Consumers) commit(q *msg.CommitOffsets, from *Caller, reply string, others *commits) {
	image := c.o.Image()
	var refused []msg.CommittedOffset
	kept := 0
	q.Offsets = slices.DeleteFunc(slices.Clone(q.Offsets), func(o msg.CommittedOffset) bool {
		if err := c.checkTopic(from, o.Topic); err != nil {
			o.Err = err
		} else if t, exists := image.Topic(o.Topic); !exists {
			o.Err = msg.Errorf(kerr.UnknownTopicOrPartition, "committing for partition %d of %s: there is no such topic", o.Partition,
				o.Topic)
		} else if !t.Has(o.Partition) {
			o.Err = msg.Errorf(kerr.UnknownTopicOrPartition, "committing for partition %d of %s: there is no such partition", o.Partition,
				o.Topic)
		} else if o.Offset < 0 {
			o.Err = msg.Errorf(kerr.InvalidRequest, "committing for partition %d of %s: offset is missing, or below 0", o.Partition,
				o.Topic)
		}
		if o.Err != nil {
			refused, kept = append(refused, o), kept+rejectedOverhead+2*len(o.Topic)+len(o.Metadata)
		}
		return o.Err != nil
	})
	number := others.begin(q.Offsets)
	var overtaken []msg.CommittedOffset
	build := func() *msg.CommitOffsets {
		anew := *q
		anew.Completion = msg.Completion{}
		anew.Offsets, overtaken = others.split(number, q.Offsets)
		return &anew
	}
	coordinateWithRetry(c, from, q.Group, kept, build, func(q *msg.CommitOffsets, err error) {
		others.end()
		a := model.OffsetsAnswer{Offsets: []model.Position{}, Error: model.ErrorOf(err)}
		for _, o := range slices.Concat(q.Offsets, overtaken, refused) {
			a.Offsets = append(a.Offsets, model.Position{Topic: o.Topic, Partition: o.Partition, Offset: o.Offset,
				Error: model.ErrorOf(o.Err)})
		}
		sendStatus(c.conn, reply, protocol.StatusEnd, &a, a.Error)
	})
}

// commitFor commits for a member without a session on this node, or for a group without members.
func (c *Consumers) commitFor(group string, q *model.CommitRequest, from *request) error {
	if err := c.checkTransaction(from.from, q.Transaction); err != nil {
		return err
	}
	epoch := int32(msg.Unassigned)
	if q.Member != "" {
		if epoch = q.MemberEpoch; epoch <= 0 {
			return unknownMember(group)
		}
	}
	if q.After != nil {
		return unknownMember(group) // the deliveries are not known here
	}
	var only commits
	commit := &msg.CommitOffsets{
		Group: group, Epoch: epoch, MemberID: q.Member, KnowsEpochs: true, Retention: -1, Offsets: member.Commits(q.Offsets),
	}
	if t := q.Transaction; t != nil {
		commit.Transaction = &msg.OffsetsTransaction{Version: msg.TransactionV2,
			Producer: msg.Producer{TransactionalID: t.TransactionalID, ID: t.ID, Epoch: t.Epoch}}
	}
	c.commit(commit, from.from, from.reply, &only)
	if q.Member != "" {
		only.stop() // its next commit may go through a session
	}
	return nil
}

// leaveFor removes a member without a session on this node from its group.
func (c *Consumers) leaveFor(group string, q *model.LeaveRequest, from *request) error {
	reply := from.reply
	if q.Member == "" {
		return unknownMember(group)
	}
	build := func() *msg.HeartbeatConsumer {
		return &msg.HeartbeatConsumer{Group: group, MemberID: q.Member, Epoch: -1, RebalanceTimeout: -1}
	}
	coordinateWithRetry(c, from.from, group, 0, build, func(_ *msg.HeartbeatConsumer, err error) {
		s := model.Status{Member: q.Member, Assignment: []model.Partitions{}, Error: model.ErrorOf(err)}
		sendStatus(c.conn, reply, protocol.StatusEnd, &s, s.Error)
	})
	return nil
}

// lookupTimeout is the time limit for a leader's answer to a lookup.
const lookupTimeout = 5 * time.Second

// lookup is a request for an offset to a partition's reader, on this node or another one.
type lookup struct {
	once sync.Once
	done func(offset int64, err error)
}

func (l *lookup) receiveAnswer(a *remoteAnswer) { l.finish(a.offset(), a.failure()) }

func (l *lookup) finish(offset int64, err error) {
	l.once.Do(func() {
		l.done(offset, err)
		l.done = nil // the timeout keeps the lookup, and must not keep the request
	})
}

// findOffset finds the offset for a start position, on whichever node the partition's leader is. A time is left to the
// partition's reader on this node, too: it takes a read from the log, for which other group requests must not wait.
func (c *Consumers) findOffset(header []byte, at member.Place, start *model.Start, done func(offset int64, err error)) {
	topic, ok := c.o.Image().Topic(at.Topic)
	if !ok || !topic.Has(at.Partition) {
		done(0, msg.Errorf(kerr.UnknownTopicOrPartition, "there is no partition %d of %s", at.Partition, at.Topic))
		return
	}
	id := msg.TopicPartition{Topic: topic.ID, Partition: at.Partition}
	p, view := c.ledPartition(id)
	if p != nil && start.Time == nil {
		offset, _, err := offsetOf(view, start, msg.ReadUncommitted)
		done(offset, err)
		return
	}
	c.mu.Lock()
	c.lastNumber++
	token := c.lastNumber
	l := &lookup{done: func(offset int64, err error) {
		c.mu.Lock()
		delete(c.lookups, token)
		c.mu.Unlock()
		done(offset, err)
	}}
	c.lookups[token] = l
	c.mu.Unlock()
	c.o.Clock.AfterFunc(lookupTimeout, func() {
		l.finish(0, msg.Errorf(kerr.RequestTimedOut, "the leader of partition %d of %s did not answer in time", at.Partition, at.Topic))
	})
	q := &model.FetchRequest{TopicID: topic.ID, Start: *start, MaxRecords: -1, Format: model.FormatBatches}
	if p == nil {
		c.fetchElsewhere(at, q, header, 0, token)
	} else if r := c.localReader(id); r != nil { // the connection does not receive its own messages
		r.enqueue(&fetchRequest{FetchRequest: *q, lookup: l, from: clientOf(header), bytes: len(header)})
	} else {
		l.finish(0, errLeaderMoves)
	}
}

// seekFor moves a group without members, by committing the positions. Of several for one partition, the last one counts.
func (c *Consumers) seekFor(group string, q *model.SeekRequest, from *request) error {
	if err := c.checkPositions(from.from, q.Positions); err != nil {
		return err
	}
	if q.Member != "" {
		return unknownMember(group)
	}
	caller, reply := from.from, from.reply
	waits := c.retrying.For(caller.principal())
	if !waits.TryGrow(len(q.Positions)*rejectedOverhead + 2*len(from.payload)) {
		return errRetrying(group, caller)
	}
	found, indexes := make([]model.Position, len(q.Positions)), map[member.Place][]int{}
	for i, to := range q.Positions {
		at := member.Place{Topic: to.Topic, Partition: to.Partition}
		found[i], indexes[at] = model.Position{Topic: to.Topic, Partition: to.Partition, Offset: -1}, append(indexes[at], i)
	}
	var mu sync.Mutex
	remaining := len(indexes) + 1
	one := func() {
		mu.Lock()
		remaining--
		last := remaining == 0
		mu.Unlock()
		if last {
			waits.Release()
			c.commitFound(group, found, caller, reply)
		}
	}
	header := caller.fetchHeader()
	for i := range q.Positions {
		to := &q.Positions[i]
		at := member.Place{Topic: to.Topic, Partition: to.Partition}
		same := indexes[at]
		if i != same[len(same)-1] {
			continue
		}
		c.findOffset(header, at, &to.Start, func(offset int64, err error) {
			for _, i := range same {
				if found[i].Error = model.ErrorOf(err); err == nil {
					found[i].Offset = offset
				}
			}
			one()
		})
	}
	one()
	return nil
}

// commitFound commits the positions whose offsets were found, and answers with the errors of the others.
func (c *Consumers) commitFound(group string, found []model.Position, from *Caller, reply string) {
	whole := slices.DeleteFunc(slices.Clone(found), func(p model.Position) bool { return p.Error != nil })
	build := func() *msg.CommitOffsets {
		return &msg.CommitOffsets{Group: group, Epoch: msg.Unassigned, KnowsEpochs: true, Retention: -1, Offsets: member.Commits(whole)}
	}
	coordinateWithRetry(c, from, group, len(found)*rejectedOverhead, build, func(q *msg.CommitOffsets, err error) {
		next := 0
		for i := range found {
			if found[i].Error == nil {
				found[i].Error = model.ErrorOf(q.Offsets[next].Err)
				next++
			}
		}
		a := model.OffsetsAnswer{Offsets: found, Error: model.ErrorOf(err)}
		sendStatus(c.conn, reply, protocol.StatusEnd, &a, a.Error)
	})
}

// describe answers with a group's members and committed offsets.
func (c *Consumers) describe(group string, from *request) {
	reply := from.reply
	c.describeAs(from, group, true, func(q *msg.DescribeGroup, err error) {
		d := model.Description{Group: group, Members: []model.DescribedMember{}, Offsets: []model.Position{},
			Error: model.ErrorOf(err)}
		if err != nil {
			sendStatus(c.conn, reply, protocol.StatusEnd, &d, d.Error)
			return
		}
		d.State, d.Protocol, d.Epoch = q.State, "consumer", q.Epoch
		if !q.Consumer {
			d.Protocol = "classic"
		}
		for i := range q.Members {
			d.Members = append(d.Members, c.described(&q.Members[i]))
		}
		if err := c.checkMembers(from.from, d.Members); err != nil {
			d.Members, d.Error = []model.DescribedMember{}, model.ErrorOf(err)
			sendStatus(c.conn, reply, protocol.StatusEnd, &d, d.Error)
			return
		}
		offsets := func() *msg.FetchOffsets {
			return &msg.FetchOffsets{Group: group, MemberEpoch: msg.Unassigned, All: true}
		}
		coordinateWithRetry(c, from.from, group, 0, offsets, func(q *msg.FetchOffsets, err error) {
			d.Error = model.ErrorOf(err)
			for _, o := range q.Offsets {
				if !c.shows(from.from, o.Topic) {
					continue
				}
				d.Offsets = append(d.Offsets, model.Position{Topic: o.Topic, Partition: o.Partition, Offset: o.Offset,
					Metadata: o.Metadata})
			}
			sendStatus(c.conn, reply, protocol.StatusEnd, &d, d.Error)
		})
	})
}

// describeAs describes a group of the consumer protocol, or a classic group if there is none.
func (c *Consumers) describeAs(from *request, group string, consumer bool, done func(*msg.DescribeGroup, error)) {
	build := func() *msg.DescribeGroup { return &msg.DescribeGroup{Group: group, Consumer: consumer} }
	coordinateWithRetry(c, from.from, group, 0, build, func(q *msg.DescribeGroup, err error) {
		if consumer && errors.Is(err, kerr.GroupIDNotFound) {
			c.describeAs(from, group, false, done)
			return
		}
		done(q, err)
	})
}

// described converts a member for the answer. The assignments of classic members are opaque, and left out.
func (c *Consumers) described(m *msg.DescribedMember) model.DescribedMember {
	d := model.DescribedMember{Member: m.ID, Client: m.ClientID, Host: m.ClientHost, Epoch: m.Epoch, Assigned: []model.Partitions{}}
	if m.InstanceID != nil {
		d.Instance = *m.InstanceID
	}
	for _, t := range m.Assigned {
		d.Assigned = append(d.Assigned, model.Partitions{Topic: t.Name, Partitions: t.Partitions})
	}
	return d
}
