package kafka

import (
	"cmp"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/broker/share"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// shareExchange is what ShareFetch and ShareAcknowledge have in common: it converts one of them to a share.Request, and collects the
// outcome for each partition.
type shareExchange struct {
	*Server
	call    *conn.Call
	request share.Request
	epoch   int32
	renews  bool
	// rights is the version of the rights from before the topics are checked.
	rights uint64

	outcomes map[msg.TopicPartition]*shareOutcome
	// failures has the partitions that can't be fetched, and denials why each topic can't be read, or nil.
	failures []msg.TopicPartition
	denials  map[msg.TopicID]error
	leaders  []fetchNode
}

type shareOutcome struct {
	share.Delivery
	acks   []queue.Ack
	ackErr error
}

func (s *Server) newShareExchange(c *conn.Call, group, member *string, epoch int32, renews bool) *shareExchange {
	return &shareExchange{Server: s, call: c, epoch: epoch, renews: renews, outcomes: map[msg.TopicPartition]*shareOutcome{},
		rights: s.rightsVersion.Load(), denials: map[msg.TopicID]error{}, request: share.Request{Group: orEmpty(group),
			Member: orEmpty(member), Principal: c.Client().Principal, Leave: epoch == finalSessionEpoch, ID: 1}}
}

func (x *shareExchange) outcomeOf(id msg.TopicPartition) *shareOutcome {
	if x.outcomes[id] == nil {
		x.outcomes[id] = &shareOutcome{}
	}
	return x.outcomes[id]
}

// gap is the acknowledge type for an offset without a record. The others are the values of queue.Outcome.
const gap = 0

// addAcks adds a batch of acknowledgements, which has one type for all its offsets, or one for each.
func (x *shareExchange) addAcks(id msg.TopicPartition, first, last int64, types []int8) {
	o := x.outcomeOf(id)
	if first < 0 || last < first || len(types) != 1 && int64(len(types)-1) != last-first {
		o.ackErr = msg.Errorf(kerr.InvalidRequest, "%v: got %d types for the offsets %d to %d", queue.ErrInvalid, len(types), first, last)
		return
	}
	for i, t := range types {
		outcome := queue.Outcome(t)
		switch {
		case t == gap:
			outcome = queue.Accept
		case outcome < queue.Accept || outcome > queue.Renew || outcome == queue.Renew && !x.renews:
			o.ackErr = msg.Errorf(kerr.InvalidRequest, "%v: this request can't have the type %d", queue.ErrInvalid, t)
			return
		}
		if i == 0 || t != types[i-1] {
			o.acks = append(o.acks, queue.Ack{First: first + int64(i), Outcome: outcome})
		}
		o.acks[len(o.acks)-1].Last = first + int64(i)
	}
	o.acks[len(o.acks)-1].Last = last
}

// denial returns why the client can't read a topic, or nil.
func (x *shareExchange) denial(topic msg.TopicID) error {
	err, known := x.denials[topic]
	if known {
		return err
	}
	if t, exists := x.Image().TopicByID(topic); !exists {
		err = kerr.UnknownTopicID
	} else if !rights.Consume.Allows(x.Authority, x.call.Client(), t.Name) {
		err = rights.Consume.Code()
	}
	x.denials[topic] = err
	return err
}

// permitted returns the partitions that the client may read, and notes the errors of the others.
func (x *shareExchange) permitted(all []msg.TopicPartition) []msg.TopicPartition {
	for _, id := range all {
		if err := x.denial(id.Topic); err != nil {
			x.outcomeOf(id).Err, x.failures = err, append(x.failures, id)
		}
	}
	if len(x.failures) == 0 {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), func(id msg.TopicPartition) bool { return x.denials[id.Topic] != nil })
}

// size returns about the memory that the exchange needs while it waits, beyond that of its session.
func (x *shareExchange) size() (n int) {
	for _, o := range x.outcomes {
		n += elementMemory + 64*len(o.acks)
	}
	return n
}

func (x *shareExchange) sorted() []msg.TopicPartition {
	return slices.SortedFunc(maps.Keys(x.outcomes), msg.TopicPartition.Compare)
}

// serve carries the request out, and calls respond when the outcomes are complete.
func (x *shareExchange) serve(respond func(*share.Response)) {
	q, shares := &x.request, x.Broker.Shares()
	for _, id := range x.sorted() {
		o := x.outcomes[id]
		if o.acks != nil {
			o.ackErr = cmp.Or(x.denial(id.Topic), o.ackErr)
		}
		if o.acks != nil && o.ackErr == nil {
			q.Acks = append(q.Acks, share.Acks{Partition: id, List: o.acks})
		}
	}
	var responded atomic.Bool
	x.call.Interrupt(func() {
		if !responded.Load() {
			shares.Serve(q.Cancellation(), func(*share.Response) {})
		}
	})
	shares.Serve(q, func(r *share.Response) {
		responded.Store(true)
		if x.rights != x.rightsVersion.Load() && len(r.Deliveries) > 0 { // the next request is checked again
			undo := &share.Request{Group: q.Group, Member: q.Member, Principal: q.Principal, Acks: r.Returns()}
			shares.Serve(undo, func(*share.Response) {})
			r.Deliveries = nil
		}
		for i, a := range r.Acked {
			x.outcomes[q.Acks[i].Partition].ackErr = a.Err
		}
		for _, d := range r.Deliveries {
			if o := x.outcomeOf(d.Partition); o.Ranges == nil {
				o.Delivery = d
			}
		}
		respond(r)
	})
}

func (x *shareExchange) lockMillis(r *share.Response) int32 {
	if r.Lock == 0 {
		return int32(x.Broker.Shares().Config(x.request.Group).Lock.Milliseconds())
	}
	return int32(r.Lock.Milliseconds())
}

// redirect returns the leader to tell the client of with an error, and notes its address (KIP-951). -1 means that it is not known.
func (x *shareExchange) redirect(id msg.TopicPartition, err error) (leader msg.NodeID, epoch int32) {
	if msg.Code(err) != kerr.NotLeaderForPartition.Code {
		return 0, 0
	}
	l := x.Broker.Leadership(id)
	node, at, alive := x.aliveNodeEndpoint(x.Image(), l.Leader, x.call.Listener)
	if !alive || l.Leader == x.Node {
		return -1, -1
	}
	if !slices.ContainsFunc(x.leaders, func(n fetchNode) bool { return n.node.ID == l.Leader }) {
		x.leaders = append(x.leaders, fetchNode{node, at})
	}
	return l.Leader, l.Epoch
}
