package share

import (
	"encoding/json"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/remote"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/queue"
)

// A call of remote.Share has the JSON of a Request as its body. The head of the response is the JSON of a wireResponse, and its body has
// the batches of all deliveries.

type wireResponse struct {
	Acked      []wireAcked    `json:"acked,omitempty"`
	Deliveries []wireDelivery `json:"deliveries,omitempty"`
	Lock       time.Duration  `json:"lock"`
	Yielding   bool           `json:"yielding,omitempty"`
}

type wireAcked struct {
	Error       *model.Error `json:"error,omitempty"`
	Gone        []int64      `json:"gone,omitempty"`
	Unfinished  int64        `json:"unfinished,omitempty"`
	Purged      int64        `json:"purged,omitempty"`
	Misdirected bool         `json:"misdirected,omitempty"`
}

type wireDelivery struct {
	Partition msg.TopicPartition `json:"partition"`
	Ranges    []queue.Range      `json:"ranges,omitempty"`
	Bytes     int                `json:"bytes,omitempty"`
	Error     *model.Error       `json:"error,omitempty"`
	Released  bool               `json:"released,omitempty"`
}

// failureBytes is how much text of failed acknowledgements a response has, since its head is limited. Further ones keep only their code.
const failureBytes = 64 << 10

// callMargin is how much longer than its wait a call may take. The other node responds sooner if it is alive.
const callMargin = coordinatorWait + 3*tidyEvery

// send is Serve on any node.
func (s *Shares) send(to msg.NodeID, q *Request, done func(*Response)) {
	if to == s.o.Node {
		s.Serve(q, done)
		return
	}
	if to == msg.NoNode || s.o.Calls == nil {
		done(misdirected(q, msg.Errorf(kerr.LeaderNotAvailable, "the partition has no leader at the moment: try again")))
		return
	}
	timeout := q.Wait + callMargin
	if q.Yield != nil {
		timeout = yieldTimeout
	}
	s.remoteCalls.Add(1)
	finish := func(r *Response) {
		done(r) // first, as it may send a further request
		s.remoteCalls.Add(-1)
	}
	body, err := json.Marshal(q)
	if err == nil {
		_, err = s.o.Calls.Send(remote.Request{To: to, Service: remote.Share, Body: [][]byte{body}, Timeout: timeout,
			Done: func(head, body []byte, err error) {
				var r *Response
				if err == nil {
					r, err = decodeResponse(q, head, body)
				}
				if msg.Code(err) == kerr.NotLeaderForPartition.Code {
					r = misdirected(q, err)
				} else if err != nil {
					r = failed(q, err)
				}
				finish(r)
			}})
	}
	if err != nil {
		finish(failed(q, err))
	}
}

// serveCall serves a worker of another node, which authorizes it and charges its quota.
func (s *Shares) serveCall(in *remote.Incoming) {
	in.Receive(func(body []byte, err error) {
		q := &Request{}
		if err != nil {
			return
		} else if err := json.Unmarshal(body, q); err != nil {
			in.Fail(msg.Malformedf("invalid request of another node for a share group: %v", err))
			return
		}
		memory := s.transit.For(q.Principal)
		q.Memory = &memory
		s.Serve(q, func(r *Response) {
			head, batches := encodeResponse(r)
			in.Respond(head, batches, memory.Release)
		})
		if q.ID != 0 {
			in.OnCancel(func() { s.Serve(q.Cancellation(), func(*Response) {}) })
		}
	})
}

func encodeResponse(r *Response) (head []byte, batches [][]byte) {
	w := wireResponse{Lock: r.Lock, Yielding: r.Yielding}
	room := failureBytes
	for _, a := range r.Acked {
		failure := model.ErrorOf(a.Err)
		if failure != nil {
			if room -= len(failure.Message); room < 0 {
				failure = &model.Error{Code: failure.Code, Message: "the acknowledgement has failed, like many others of the request"}
			}
		}
		w.Acked = append(w.Acked, wireAcked{failure, a.Gone, a.Unfinished, a.Purged, a.misdirected})
	}
	failures := 0
	for _, d := range r.Deliveries {
		if d.Err != nil {
			if failures++; failures > 1 {
				continue // workers get only the first, and the head is limited
			}
		}
		out := wireDelivery{Partition: d.Partition, Ranges: d.Ranges, Error: model.ErrorOf(d.Err), Released: d.Released}
		for _, b := range d.Batches {
			out.Bytes, batches = out.Bytes+len(b), append(batches, b)
		}
		w.Deliveries = append(w.Deliveries, out)
	}
	head, _ = json.Marshal(w) // it has only plain values
	return head, batches
}

func decodeResponse(q *Request, head, body []byte) (*Response, error) {
	var w wireResponse
	invalid := msg.Failedf("invalid response of another node for share group %.255s", q.Group)
	if err := json.Unmarshal(head, &w); err != nil || len(w.Acked) != len(q.Acks) {
		return nil, invalid
	}
	r := &Response{Lock: w.Lock, Yielding: w.Yielding}
	for _, a := range w.Acked {
		r.Acked = append(r.Acked, Acked{orNil(a.Error), a.Gone, a.Unfinished, a.Purged, a.Misdirected})
	}
	for _, d := range w.Deliveries {
		if d.Bytes < 0 || d.Bytes > len(body) {
			return nil, invalid
		}
		r.Deliveries = append(r.Deliveries, Delivery{d.Partition, d.Ranges, [][]byte{body[:d.Bytes]}, orNil(d.Error), d.Released})
		body = body[d.Bytes:]
	}
	if q.Memory != nil {
		q.Memory.Correct(r.Bytes()) // the records are locked, and here already
	}
	return r, nil
}

func orNil(e *model.Error) error {
	if e == nil {
		return nil
	}
	return &msg.Error{Kafka: kerr.TypedErrorForCode(e.Code), Detail: e.Message}
}
