package share

import (
	"cmp"
	"crypto/rand"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/broker/rights"
)

// NewWorkerName returns a name for a worker that has given none.
func NewWorkerName() string { return rand.Text()[:16] }

// Authorize returns an error if a client may not work for a group. Protocols call it before they decode a request.
func (s *Shares) Authorize(c *auth.Client, group string) error {
	return rights.JoinGroup.Check(s.o.Authority, c, group)
}

// DeliveryCount returns how often the record at an offset has been delivered, or 0 if it is not among those that were acquired.
func (d *Delivery) DeliveryCount(offset int64) int {
	at, _ := slices.BinarySearchFunc(d.Ranges, offset, func(r queue.Range, offset int64) int { return cmp.Compare(r.Last, offset) })
	if at == len(d.Ranges) || offset < d.Ranges[at].First {
		return 0
	}
	return d.Ranges[at].Deliveries
}

var outcomes = map[string]queue.Outcome{model.OutcomeAccept: queue.Accept, model.OutcomeRelease: queue.Release,
	model.OutcomeReject: queue.Reject, model.OutcomeRenew: queue.Renew, model.OutcomeReturn: queue.Return}

// AcknowledgeReceipts is Acknowledge for the receipts of any of a client's workers. An expired lock fails only its own acknowledgement.
// done gets the error of each, or an error if one is invalid or denied: then none was tried.
func (s *Shares) AcknowledgeReceipts(c *auth.Client, group string, acks []model.JobAck, done func([]error, error)) {
	settlements, places, err := s.settlementsOf(c, group, acks)
	if err != nil {
		done(nil, err)
		return
	}
	var mu sync.Mutex
	errs, missing := make([]error, len(acks)), len(settlements)
	for _, name := range slices.Sorted(maps.Keys(settlements)) {
		s.Acknowledge(Worker{c, group, name}, settlements[name], func(results []Acked, err error) {
			mu.Lock()
			for i, place := range places[name] {
				if errs[place] = err; err == nil {
					errs[place] = results[i].Err
				}
			}
			missing--
			last := missing == 0
			if mu.Unlock(); last {
				done(errs, nil)
			}
		})
	}
}

// settlementsOf returns a settlement for each acknowledgement, and its index among them, by worker.
func (s *Shares) settlementsOf(c *auth.Client, group string, acks []model.JobAck) (map[string][]Settlement, map[string][]int, error) {
	if len(acks) == 0 || len(acks) > MaxRecords {
		return nil, nil, msg.Errorf(kerr.InvalidRequest, "got %d acknowledgements, want 1 to %d in one request", len(acks), MaxRecords)
	}
	settlements, places, topics, worker := map[string][]Settlement{}, map[string][]int{}, map[string]bool{}, ""
	for i := range acks {
		r, ack, err := parseAck(&acks[i])
		if err != nil {
			return nil, nil, err
		}
		worker, topics[r.Topic] = r.Worker, true
		settlements[worker] = append(settlements[worker], Settlement{Topic: r.Topic, Partition: r.Partition, Acks: []queue.Ack{ack}})
		places[worker] = append(places[worker], i)
	}
	return settlements, places, s.check(Worker{c, group, worker}, slices.Sorted(maps.Keys(topics))...)
}

func parseAck(a *model.JobAck) (model.JobReceipt, queue.Ack, error) {
	r, err := model.ParseJobReceipt(a.Receipt)
	ack := queue.Ack{First: r.First, Last: r.Last, Outcome: outcomes[a.Outcome], Reason: a.Reason}
	if a.DelayMillis != nil {
		ack.Delay = new(time.Duration(*a.DelayMillis) * time.Millisecond)
	}
	switch {
	case err != nil:
	case ack.Outcome == 0:
		err = msg.Errorf(kerr.InvalidRequest, "invalid outcome: got %.40q, want accept, release, reject, renew or return", a.Outcome)
	case a.DelayMillis != nil && (*a.DelayMillis < 0 || *a.DelayMillis > queue.MaxDelay.Milliseconds()):
		err = msg.Errorf(kerr.InvalidRequest, "invalid delay: got %d ms, want 0 to %v", *a.DelayMillis, queue.MaxDelay)
	case len(a.Reason) > queue.MaxReasonBytes:
		err = msg.Errorf(kerr.InvalidRequest, "invalid reason: got %d bytes, want at most %d", len(a.Reason), queue.MaxReasonBytes)
	default:
		if invalid := ack.Check(); invalid != nil {
			err = msg.Errorf(kerr.InvalidRequest, "%v", invalid)
		}
	}
	return r, ack, err
}
