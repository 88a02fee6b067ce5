package share

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/broker/rights"
)

// A worker is a member without a session: it may send each request to any node, and its name is all that ties them together. These
// methods authorize and bound its requests. Their callbacks are called once, on any goroutine, and must not block.

const (
	// MaxNameBytes limits the name of a worker, and that of its group.
	MaxNameBytes = 255
	// MaxRecords limits the records of one request: those to take, the acknowledgements, or those to reopen.
	MaxRecords = 1000
)

// Worker identifies a worker.
type Worker struct {
	Client      *auth.Client
	Group, Name string
}

// workerSeparator is between the principal and the name in the member id of a worker.
const workerSeparator = "\x00"

func isWorker(member string) bool { return strings.Contains(member, workerSeparator) }

func (w Worker) request() *Request {
	principal := auth.PrincipalOf(w.Client)
	return &Request{Group: w.Group, Member: principal.String() + workerSeparator + w.Name, Worker: true, Principal: principal}
}

// check returns an error unless a worker may read topics.
func (s *Shares) check(w Worker, topics ...string) error {
	if err := rights.JoinGroup.Check(s.o.Authority, w.Client, w.Group); err != nil {
		return err
	}
	for _, topic := range topics {
		if err := rights.Consume.Check(s.o.Authority, w.Client, topic); err != nil {
			return err
		}
	}
	isValid := func(name string) bool { return name != "" && len(name) <= MaxNameBytes && utf8.ValidString(name) }
	switch {
	case !isValid(w.Group):
		return msg.Errorf(kerr.InvalidGroupID, "invalid group: got %.300q, want text of 1 to %d bytes", w.Group, MaxNameBytes)
	case !isValid(w.Name):
		return msg.Errorf(kerr.InvalidRequest, "invalid worker: got %.300q, want text of 1 to %d bytes", w.Name, MaxNameBytes)
	}
	return nil
}

var errBusy = msg.Errorf(kerr.ThrottlingQuotaExceeded, "the client has %d requests for share groups in flight on this node: try again",
	maxWorkerCalls)

// Settlement is what a worker says about records of one partition, in any order.
type Settlement struct {
	Topic     string
	Partition int32
	Acks      []queue.Ack
	// Reopen, instead of Acks, has the offsets of finished records that the group is to get again.
	Reopen []int64
	// Purge, instead of both, finishes all records that the log has, except for those that wait for their dead letter.
	Purge bool
}

// Acknowledge carries out settlements. done gets the outcome of each, or an error if none was tried.
func (s *Shares) Acknowledge(w Worker, all []Settlement, done func([]Acked, error)) {
	topics, records := map[string]bool{}, 0
	for _, one := range all {
		topics[one.Topic], records = true, records+max(1, len(one.Acks)+len(one.Reopen))
	}
	slot := s.busy.For(auth.PrincipalOf(w.Client))
	err := s.check(w, slices.Sorted(maps.Keys(topics))...)
	if err == nil && records > MaxRecords {
		err = msg.Errorf(kerr.InvalidRequest, "got %d acknowledgements, want at most %d in one request", records, MaxRecords)
	} else if err == nil && !slot.TryGrow(1+records/16) {
		err = errBusy
	}
	if err != nil {
		done(nil, err)
		return
	}
	// One that only reopens or purges is not counted as a worker: the group would seem to be served, and could not be reset.
	q := w.request()
	q.Worker = slices.ContainsFunc(all, func(one Settlement) bool { return len(one.Reopen) == 0 && !one.Purge })
	outcomes := make([]Acked, len(all))
	var places []int
	for i, one := range all {
		acks, err := s.resolve(one)
		if outcomes[i].Err = err; err == nil {
			q.Acks, places = append(q.Acks, acks), append(places, i)
		}
	}
	s.sendAcks(q, func(got []Acked) {
		for i, place := range places {
			outcomes[place] = got[i]
		}
		slot.Release()
		done(outcomes, nil)
	})
}

// sendAcks sends each of a request's Acks to its partition's leader, and follows a leadership that moves.
func (s *Shares) sendAcks(q *Request, done func([]Acked)) {
	s.sendMisdirected(q, misdirected(q, nil).Acked, s.o.Clock.Now().Add(handoverTime), done)
}

func (s *Shares) sendMisdirected(q *Request, outcomes []Acked, deadline time.Time, done func([]Acked)) {
	requests, places := map[msg.NodeID]*Request{}, map[msg.NodeID][]int{}
	for i, acks := range q.Acks {
		if !outcomes[i].misdirected {
			continue
		}
		leader := s.o.Leadership(acks.Partition).Leader
		if requests[leader] == nil {
			requests[leader] = &Request{Group: q.Group, Member: q.Member, Worker: q.Worker, Principal: q.Principal}
		}
		requests[leader].Acks, places[leader] = append(requests[leader].Acks, acks), append(places[leader], i)
	}
	s.sendAll(requests, func(node msg.NodeID, r *Response) {
		for i, place := range places[node] {
			outcomes[place] = r.Acked[i]
		}
	}, func() {
		if slices.ContainsFunc(outcomes, func(a Acked) bool { return a.misdirected }) && s.o.Clock.Now().Before(deadline) && !s.isClosed() {
			s.o.Clock.AfterFunc(hedgeDelay, func() { s.sendMisdirected(q, outcomes, deadline, done) })
		} else {
			done(outcomes)
		}
	})
}

func (s *Shares) resolve(one Settlement) (Acks, error) {
	t, exists := s.o.Image().Topic(one.Topic)
	if !exists || !t.Has(one.Partition) {
		return Acks{}, msg.Errorf(kerr.UnknownTopicOrPartition, "there is no partition %d of %.255s", one.Partition, one.Topic)
	}
	acks := Acks{Partition: msg.TopicPartition{Topic: t.ID, Partition: one.Partition}, Purge: one.Purge}
	if len(one.Reopen) > 0 {
		acks.Reopen = slices.Compact(slices.Sorted(slices.Values(one.Reopen)))
		return acks, nil
	}
	acks.List = slices.SortedFunc(slices.Values(one.Acks), func(a, b queue.Ack) int { return cmp.Compare(a.First, b.First) })
	for i := range acks.List {
		a := &acks.List[i]
		if err := a.Check(); err != nil {
			return Acks{}, msg.Errorf(kerr.InvalidRequest, "%v", err)
		}
		a.Reason = a.Reason[:min(len(a.Reason), queue.MaxReasonBytes)]
	}
	return acks, nil
}

// sendAll sends a request to each of some nodes. It calls each with their responses, one at a time, and then done.
func (s *Shares) sendAll(requests map[msg.NodeID]*Request, each func(msg.NodeID, *Response), done func()) {
	if len(requests) == 0 {
		done()
	}
	var mu sync.Mutex
	missing := len(requests)
	for _, node := range slices.Sorted(maps.Keys(requests)) {
		s.send(node, requests[node], func(r *Response) {
			mu.Lock()
			each(node, r)
			missing--
			last := missing == 0
			if mu.Unlock(); last {
				done()
			}
		})
	}
}

// Leave ends a worker's waits, and releases its records without a backoff, on each node that responds.
func (s *Shares) Leave(w Worker, done func(error)) {
	slot := s.busy.For(auth.PrincipalOf(w.Client))
	if err := s.Interrupt(w); err != nil {
		done(err)
		return
	} else if !slot.TryGrow(1) {
		done(errBusy)
		return
	}
	requests := map[msg.NodeID]*Request{}
	for _, node := range s.o.Image().Nodes() {
		if !node.Fenced {
			requests[node.ID] = w.request()
			requests[node.ID].Leave = true
		}
	}
	s.sendAll(requests, func(msg.NodeID, *Response) {}, func() {
		slot.Release()
		done(nil)
	})
}

// Describe returns how far a group has come in the topics that a client may see.
func (s *Shares) Describe(c *auth.Client, group string, done func(*msg.DescribeShares, error)) {
	if err := rights.DescribeGroup.Check(s.o.Authority, c, group); err != nil {
		done(nil, err)
		return
	}
	q := &msg.DescribeShares{Group: group}
	s.o.Coordinate(group, q, func(err error) {
		if err != nil {
			done(nil, err)
			return
		}
		q.Partitions = slices.DeleteFunc(q.Partitions, func(p msg.DescribedShare) bool {
			return !rights.ListedTopic.Shows(s.o.Authority, c, p.Topic)
		})
		for i := range q.Partitions {
			q.Partitions[i].Blocker.Key = "" // it needs the permission to read
		}
		done(q, nil)
	})
}
