package groups

import (
	"reflect"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/budget"
)

// Request is a client's request to a group.
type Request struct {
	From  *Caller
	Group string
	// Verb is model.VerbPull or one of its siblings. Body has the type of model.NewGroupRequest, and belongs to the request.
	Verb string
	Body any
	// Out gets the response, at the address Reply.
	Out   Output
	Reply string
	// Inbox is the client's own name for Reply, which its later requests may have, too. It is empty for a caller inside the node.
	Inbox string
	// Lent is the memory for the large frames that a pull reads on this node, or nil for the principal's share.
	Lent msg.FrameMemory
	// EndsPull makes a credit request end the member's pull, for a caller inside the node whose client no longer waits.
	EndsPull bool
	// Memory is what the caller has reserved for the request, if anything. It is released when the request is handled.
	Memory budget.Reservation

	// queued is the request's part of MaxQueuedBytes, which is bytes.
	queued     budget.Reservation
	bytes      int
	authorized bool
}

// queuedOverhead is roughly the memory of a queued request beside its body.
const queuedOverhead = 256

// Admit counts a request with a body of this size as queued, unless it counts as more already. Serve does that, too; a protocol calls it
// before it queues a request for decoding. It then passes the request to Serve or Reject.
func (g *Groups) Admit(q *Request, bodyBytes int) error {
	if q.bytes == 0 {
		q.queued = g.queued.For(q.From.principal())
	}
	size := max(q.bytes, len(q.Group)+len(q.Reply)+bodyBytes+queuedOverhead)
	if size > q.bytes && !q.queued.TryGrow(size-q.bytes) {
		return msg.Errorf(kerr.ThrottlingQuotaExceeded,
			"%s of group %s: %s has used its share of the requests that node %d queues, at most %d MiB: try again", q.Verb, q.Group,
			q.From.principal(), g.o.Node, MaxQueuedBytes>>20)
	}
	q.bytes = size
	return nil
}

// Reject responds with an error, and releases the request.
func (q *Request) Reject(err error) {
	q.release()
	q.Out.Refuse(q.Reply, err)
}

// Release releases a request that was admitted, and that its protocol serves itself.
func (q *Request) Release() { q.release() }

func (q *Request) release() {
	q.Body = nil // the request may still wait for a coordinator
	q.queued.Release()
	q.Memory.Release()
}

// respond sends the only response to a request.
func (q *Request) respond(body any, err *model.Error) {
	q.Out.Respond(q.Reply, model.StatusEnd, body, err)
}

// Bytes implements msg.Message.
func (q *Request) Bytes() int { return q.bytes }

// Refuse responds to a request that an actor can no longer handle.
func (q *Request) Refuse(error) {
	q.Reject(msg.Errorf(kerr.NotCoordinator, "the member's session at this node has ended: try again"))
}

// inspect returns the member that a body names, the length of its main list, and roughly its memory. That can be 30 times the size of its
// JSON.
func inspect(body any) (member string, items, bytes int) {
	switch q := body.(type) {
	case *model.PullRequest:
		return q.Member, len(q.Topics), sizeOfMembership(&q.Membership) + sizeOfReceipt(&q.Receipt)
	case *model.PushRequest:
		return q.Member, len(q.Topics), sizeOfMembership(&q.Membership) + sizeOfReceipt(&q.Receipt) + len(q.Deliver)
	case *model.CreditRequest:
		return q.Member, 0, sizeOfReceipt(&q.Receipt)
	case *model.CommitRequest:
		return q.Member, len(q.Offsets), sizeOfPositions(q.Offsets)
	case *model.SeekRequest:
		return q.Member, len(q.Positions), sizeOf(q.Positions, func(p *model.SeekPosition) int { return len(p.Topic) + len(p.From) })
	case *model.LeaveRequest:
		return q.Member, 0, 0
	}
	return "", 0, 0
}

// sizeOf returns the memory of a slice, and of what its elements refer to.
func sizeOf[T any](all []T, beside func(*T) int) int {
	size := cap(all) * int(reflect.TypeFor[T]().Size())
	for i := range all {
		size += beside(&all[i])
	}
	return size
}

func sizeOfMembership(m *model.Membership) int {
	return len(m.Pattern) + len(m.Instance) + len(m.Client) + len(m.Reset) + len(m.OutOfRange) + len(m.Format) + len(m.Isolation) +
		len(m.Assignor) + sizeOf(m.Topics, func(t *string) int { return len(*t) }) + sizeOfPositions(m.Owned)
}

func sizeOfReceipt(r *model.Receipt) int {
	beside := func(p *model.Partitions) int { return len(p.Topic) + 4*cap(p.Partitions) }
	if r.Paused == nil {
		return sizeOf(r.Revoked, beside)
	}
	return sizeOf(r.Revoked, beside) + sizeOf(*r.Paused, beside)
}

func sizeOfPositions(all []model.Position) int {
	return sizeOf(all, func(p *model.Position) int {
		if p.Error != nil { // it has no meaning in a request, but is decoded
			return len(p.Topic) + len(p.Metadata) + len(p.Error.Name) + len(p.Error.Message) + int(reflect.TypeFor[model.Error]().Size())
		}
		return len(p.Topic) + len(p.Metadata)
	})
}
