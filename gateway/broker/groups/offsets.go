package groups

import (
	"errors"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
)

// commit commits offsets and responds. Missing offsets, those of unknown partitions, and those that have an error already are refused
// individually. others are the member's commits in flight. answered gets the coordinator's verdicts before the client does.
func (g *Groups) commit(c member.Commit, from *Caller, out Output, others *commits, answered func(commitAnswered)) {
	q, reply, image := c.Request, c.Reply, g.o.Image()
	var refused []msg.CommittedOffset
	kept := 0
	q.Offsets = slices.DeleteFunc(slices.Clone(q.Offsets), func(o msg.CommittedOffset) bool {
		if err := rights.CommitTopic.Check(g.o.Authority, from.checked(), o.Topic); err != nil {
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
	g.o.Activity.Caller(from.Client, reply).Committed(q.Group, q.Offsets)
	number := others.begin(q.Offsets)
	var overtaken []msg.CommittedOffset
	build := func() *msg.CommitOffsets {
		anew := *q
		anew.Completion = msg.Completion{}
		anew.Offsets, overtaken = others.split(number, q.Offsets)
		return &anew
	}
	coordinateWithRetry(g, from, q.Group, kept, build, func(q *msg.CommitOffsets, err error) {
		others.end()
		if err == nil {
			answered(q.Offsets)
		}
		a := model.OffsetsAnswer{Offsets: []model.Position{}, Warning: c.Warning, Error: model.ErrorOf(err), FailsWithEntry: true}
		for _, o := range slices.Concat(q.Offsets, overtaken, refused) {
			a.Offsets = append(a.Offsets, model.Position{Topic: o.Topic, Partition: o.Partition, Offset: o.Offset,
				Error: model.ErrorOf(o.Err)})
			// The Go client of release 0.9.0 would repeat a marked commit for a deleted topic until its timeout.
			if code := msg.Code(o.Err); c.FromGoClient && (code == kerr.UnknownTopicOrPartition.Code || code == kerr.UnknownTopicID.Code) {
				a.FailsWithEntry = false
			}
		}
		if g.o.Audit.RecordCommit(from.Client, nil, q, err) {
			g.o.Audit.After(func() { out.Respond(reply, model.StatusEnd, &a, a.Error) })
			return
		}
		out.Respond(reply, model.StatusEnd, &a, a.Error)
	})
}

// leaveFor removes a member without a session on this node from its group.
func (g *Groups) leaveFor(q *model.LeaveRequest, r *Request) error {
	group := r.Group
	if q.Member == "" {
		return unknownMember(group)
	}
	build := func() *msg.HeartbeatConsumer {
		return &msg.HeartbeatConsumer{Group: group, MemberID: q.Member, Epoch: -1, RebalanceTimeout: -1}
	}
	coordinateWithRetry(g, r.From, group, 0, build, func(_ *msg.HeartbeatConsumer, err error) {
		s := model.Status{Member: q.Member, Assignment: []model.Partitions{}, Error: model.ErrorOf(err)}
		r.respond(&s, s.Error)
	})
	return nil
}

// findOffset finds the offset for a start position, on whichever node the partition's leader is.
func (g *Groups) findOffset(from *Caller, admitted fetch.Admission, to *model.SeekPosition, done func(offset int64, err error)) {
	if topic, ok := g.o.Image().Topic(to.Topic); !ok || !topic.Has(to.Partition) {
		done(0, msg.Errorf(kerr.UnknownTopicOrPartition, "there is no partition %d of %s", to.Partition, to.Topic))
		return
	}
	q := fetch.Request{Topic: to.Topic, Partition: to.Partition, Start: to.Start, Admitted: admitted}
	g.o.Reader.Read(from.checked(), q, func(result fetch.Result) {
		if result.Release(); errors.Is(result.Err, kerr.LeaderNotAvailable) {
			result.Err = msg.Errorf(kerr.NotLeaderForPartition, "no node leads the partition now")
		}
		done(result.Status.Offset, result.Err)
	})
}

// seekFor moves a group without members, by committing the positions. Of several for one partition, the last one counts.
func (g *Groups) seekFor(q *model.SeekRequest, r *Request) error {
	group, admitted := r.Group, g.o.Reader.Admit()
	if err := g.checkPositions(r.From, q.Positions); err != nil {
		return err
	}
	if q.Member != "" {
		return unknownMember(group)
	}
	caller := r.From
	waits := g.retrying.For(caller.principal())
	if !waits.TryGrow(len(q.Positions)*rejectedOverhead + 2*r.bytes) {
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
			g.commitFound(found, r)
		}
	}
	for i := range q.Positions {
		to := &q.Positions[i]
		at := member.Place{Topic: to.Topic, Partition: to.Partition}
		same := indexes[at]
		if i != same[len(same)-1] {
			continue
		}
		g.findOffset(caller, admitted, to, func(offset int64, err error) {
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
func (g *Groups) commitFound(found []model.Position, r *Request) {
	group := r.Group
	whole := slices.DeleteFunc(slices.Clone(found), func(p model.Position) bool { return p.Error != nil })
	build := func() *msg.CommitOffsets {
		return &msg.CommitOffsets{Group: group, Epoch: msg.Unassigned, KnowsEpochs: true, Retention: -1, Offsets: member.Commits(whole)}
	}
	coordinateWithRetry(g, r.From, group, len(found)*rejectedOverhead, build, func(q *msg.CommitOffsets, err error) {
		next := 0
		for i := range found {
			if found[i].Error == nil {
				found[i].Error = model.ErrorOf(q.Offsets[next].Err)
				next++
			}
		}
		a := model.OffsetsAnswer{Offsets: found, Error: model.ErrorOf(err)}
		g.o.Audit.RecordRequest(r.From.Client, q, err, func() { r.respond(&a, a.Error) })
	})
}

// describe answers with a group's members and committed offsets. stable is model.DescribeRequest.Stable.
func (g *Groups) describe(stable bool, r *Request) {
	group := r.Group
	g.describeAs(r.From, consumerType, group, func(q *msg.DescribeGroup, err error) {
		d := model.Description{Group: group, Members: []model.DescribedMember{}, Offsets: []model.Position{}, Stable: stable,
			Error: model.ErrorOf(err)}
		if err != nil {
			r.respond(&d, d.Error)
			return
		}
		d.State, d.Protocol, d.Epoch = q.State, "consumer", q.Epoch
		if q.Share {
			d.Protocol = "share"
		} else if q.Streams {
			d.Protocol = "streams"
		} else if !q.Consumer {
			d.Protocol = "classic"
		}
		for i := range q.Members {
			d.Members = append(d.Members, g.described(r.From, &q.Members[i]))
		}
		if err := g.checkMembers(r.From, d.Members); err != nil {
			d.Members, d.Error = []model.DescribedMember{}, model.ErrorOf(err)
			r.respond(&d, d.Error)
			return
		}
		offsets := func() *msg.FetchOffsets {
			return &msg.FetchOffsets{Group: group, MemberEpoch: msg.Unassigned, All: true, RequireStable: stable, AlsoPending: stable}
		}
		coordinateWithRetry(g, r.From, group, 0, offsets, func(q *msg.FetchOffsets, err error) {
			d.Error = model.ErrorOf(err)
			for _, o := range q.Offsets {
				if !g.shows(r.From, o.Topic) {
					continue
				}
				d.Offsets = append(d.Offsets, model.Position{Topic: o.Topic, Partition: o.Partition, Offset: o.Offset,
					Metadata: o.Metadata, Error: model.ErrorOf(o.Err)})
			}
			r.respond(&d, d.Error)
		})
	})
}

// groupType is a type of group, in the order in which describeAs tries them.
type groupType int

const (
	consumerType groupType = iota
	classicType
	shareType
	streamsType
)

// describeAs describes a group of the wanted type. If there is no consumer group it tries the other types in turn.
func (g *Groups) describeAs(from *Caller, wanted groupType, group string, done func(*msg.DescribeGroup, error)) {
	build := func() *msg.DescribeGroup {
		return &msg.DescribeGroup{Group: group, Consumer: wanted == consumerType, Share: wanted == shareType,
			Streams: wanted == streamsType}
	}
	coordinateWithRetry(g, from, group, 0, build, func(q *msg.DescribeGroup, err error) {
		if wanted < streamsType && errors.Is(err, kerr.GroupIDNotFound) {
			g.describeAs(from, wanted+1, group, done)
			return
		}
		done(q, err)
	})
}

// described converts a member for the answer. The assignments of classic members are opaque, and left out.
func (g *Groups) described(from *Caller, m *msg.DescribedMember) model.DescribedMember {
	d := model.DescribedMember{Member: m.ID, Client: m.ClientID, Host: m.ClientHost, Epoch: m.Epoch, Assigned: []model.Partitions{}}
	if m.InstanceID != nil {
		d.Instance = *m.InstanceID
	}
	for _, topic := range m.Topics {
		if rights.SeeAssignment.Allows(g.o.Authority, from.checked(), topic) {
			d.Topics = append(d.Topics, topic)
		}
	}
	for _, t := range m.Assigned {
		d.Assigned = append(d.Assigned, model.Partitions{Topic: t.Name, Partitions: t.Partitions})
	}
	return d
}
