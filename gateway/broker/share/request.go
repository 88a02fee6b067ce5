package share

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/budget"
)

// Request is what a member asks of one node. Its parts are carried out in the order of the fields. Its JSON is sent to other nodes.
type Request struct {
	Group  string `json:"group"`
	Member string `json:"member"`
	// Worker is set for a member that sends no heartbeats. Its requests create the group, and keep it from being reset.
	Worker bool `json:"worker,omitempty"`
	// Principal selects the shares of budgets. It never grants access.
	Principal auth.Principal `json:"principal"`

	// Yield, instead of all that follows, has partitions that the sender leads now. The node saves their states for the last time.
	Yield []msg.TopicPartition `json:"yield,omitempty"`

	// Cancel, unless it is 0, ends the wait of the member's request with that ID.
	Cancel uint64 `json:"cancel,omitempty"`
	Acks   []Acks `json:"acks,omitempty"`
	// Leave ends the member's waits, and releases its records.
	Leave bool `json:"leave,omitempty"`

	// Records are acquired from Partitions, and from those of Topics that the node leads.
	ID           uint64               `json:"id,omitempty"`
	Partitions   []msg.TopicPartition `json:"-"`
	Topics       []msg.TopicID        `json:"topics,omitempty"`
	MaxRecords   int                  `json:"maxRecords,omitempty"`
	WholeBatches bool                 `json:"-"`
	// Fresh is the part of MaxRecords that only first deliveries may fill.
	Fresh int `json:"fresh,omitempty"`
	// MaxBytes may be exceeded by the first batch.
	MaxBytes int           `json:"maxBytes,omitempty"`
	Wait     time.Duration `json:"wait,omitempty"`
	// Began is when the Take began that a request is part of, in nanoseconds since 1970. Kafka's members leave it 0.
	Began int64 `json:"began,omitempty"`
	// Payer, unless it is nil, is charged for the batches, and acquires nothing while its quota is overdrawn.
	Payer *auth.Client `json:"-"`
	// Memory grows by the batches of the response. It may be nil.
	Memory *budget.Reservation `json:"-"`
}

// Cancellation returns the request that ends the wait of this one.
func (q *Request) Cancellation() *Request {
	return &Request{Group: q.Group, Member: q.Member, Worker: q.Worker, Principal: q.Principal, Cancel: q.ID}
}

// Acks are the acknowledgements for one partition.
type Acks struct {
	Partition msg.TopicPartition `json:"partition"`
	List      []queue.Ack        `json:"list,omitempty"`
	// Reopen, instead of List, has the offsets of finished records that are to be delivered again.
	Reopen []int64 `json:"reopen,omitempty"`
	// Purge, instead of both, finishes all records.
	Purge bool `json:"purge,omitempty"`
}

// Response is the result of a Request.
type Response struct {
	// Acked has the outcome of each of the Acks.
	Acked []Acked
	// Deliveries has the partitions that have records or an error.
	Deliveries []Delivery
	// Lock is how long the records are locked.
	Lock time.Duration
	// Yielding means that states of Yield are not saved yet.
	Yielding bool
}

// Acked is the outcome of Acks.
type Acked struct {
	// Err is INVALID_RECORD_STATE or INVALID_REQUEST if nothing was applied. After other errors the records may come again, or not.
	Err error
	// Gone has the offsets to reopen that the log no longer has.
	Gone []int64
	// Unfinished counts the offsets to reopen that were open already, as after another redrive.
	Unfinished int64
	// Purged is the number of offsets that a purge has finished.
	Purged int64
	// misdirected means that nothing was applied, as another node leads the partition.
	misdirected bool
}

// Delivery is what a member has acquired from a partition.
type Delivery struct {
	Partition msg.TopicPartition
	// Ranges ascend. Batches has their records, and may have others. They must not be changed.
	Ranges  []queue.Range
	Batches [][]byte
	Err     error
	// Released is queue.Queue.WereReleased.
	Released bool
}

// Bytes returns the size of all batches.
func (r *Response) Bytes() (n int) {
	for i := range r.Deliveries {
		n += r.Deliveries[i].bytes()
	}
	return n
}

func (d *Delivery) bytes() (n int) {
	for _, b := range d.Batches {
		n += len(b)
	}
	return n
}

// failed returns the response to a request that was not carried out.
func failed(q *Request, err error) *Response {
	r := &Response{Acked: make([]Acked, len(q.Acks))}
	for i := range r.Acked {
		r.Acked[i].Err = err
	}
	for _, id := range q.Partitions {
		r.Deliveries = append(r.Deliveries, Delivery{Partition: id, Err: err})
	}
	for _, topic := range q.Topics {
		r.Deliveries = append(r.Deliveries, Delivery{Partition: msg.TopicPartition{Topic: topic, Partition: -1}, Err: err})
	}
	return r
}

// misdirected is failed for a request that has not reached the leader.
func misdirected(q *Request, err error) *Response {
	r := failed(q, err)
	for i := range r.Acked {
		r.Acked[i].misdirected = true
	}
	return r
}

// Returns is the acknowledgements that take back the deliveries of a response which no application will see.
func (r *Response) Returns() (all []Acks) {
	for _, d := range r.Deliveries {
		acks := Acks{Partition: d.Partition}
		for _, taken := range d.Ranges {
			acks.List = append(acks.List, queue.Ack{First: taken.First, Last: taken.Last, Outcome: queue.Return})
		}
		if acks.List != nil {
			all = append(all, acks)
		}
	}
	return all
}
