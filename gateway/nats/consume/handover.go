package consume

import (
	"bytes"
	"errors"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/expand"
	"github.com/troupe/troupe/gateway/broker/groups"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/broker/share"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/wal/record"
)

// plainBytes is how much of uncompressed batches is decoded for a worker without a goroutine.
const plainBytes = 64 << 10

var (
	errNoListener = msg.Errorf(kerr.NetworkException, "nobody subscribes to the reply subject, so the records were returned: try again")
	errCongested  = msg.Errorf(kerr.ThrottlingQuotaExceeded, "the node has too many records queued for sending: try again")
)

// handover sends the result of a take to its worker.
type handover struct {
	c       *Consumers
	to      *groups.Caller
	reply   string
	worker  share.Worker
	batches bool
	ascii   bool

	taken *share.Taken
	out   sender
	// sent has the last offset that was sent of each of the deliveries that were begun, and records their number.
	sent    []int64
	records int
}

// begin is the callback of a Take, and so does not block.
func (h *handover) begin(taken *share.Taken, err error) {
	if err != nil {
		refuse(h.c.conn, h.reply, err)
		return
	}
	h.taken, h.out = taken, sender{conn: h.c.conn}
	switch {
	case len(taken.Deliveries) == 0:
		h.end(nil)
	case !h.isAwaited():
		h.end(errNoListener)
	case h.c.conn.Pending() > maxPending:
		h.end(errCongested)
	case h.isSmall():
		h.end(h.send(nil))
	case h.c.o.Broker.Decoder().Go(h.to.Client.Principal, nil, nil, h.sendLarge) == nil:
		h.end(errCongested)
	}
}

// isAwaited reports whether the client is still there. It may have gone while its request waited.
func (h *handover) isAwaited() bool {
	if h.to.Listens != nil {
		return h.to.Listens(strings.TrimPrefix(h.reply, h.to.ID))
	}
	return h.c.o.HasSubscribers(h.reply)
}

// isSmall reports whether sending needs neither pacing nor memory.
func (h *handover) isSmall() bool {
	size := 0
	for _, d := range h.taken.Deliveries {
		for _, batches := range d.Batches {
			size += len(batches)
			for b := range (&msg.Run{Bytes: batches}).Batches() {
				if !h.batches && (b == nil || b.Compression() != record.None) {
					return false
				}
			}
		}
	}
	return size <= plainBytes || h.batches && size <= paceBytes
}

func (h *handover) sendLarge(l *expand.Large) {
	var err error
	if h.out.pace = h.c.pace; !h.batches {
		err = l.Reserve(expand.StepBytes)
	}
	if err == nil {
		err = h.send(l.Reserve)
	}
	h.end(err)
}

func (h *handover) send(reserve record.Reserve) error {
	for i := range h.taken.Deliveries {
		d := &h.taken.Deliveries[i]
		h.sent = append(h.sent, -1)
		place := member.Place{Topic: h.taken.Topics[d.Partition.Topic], Partition: d.Partition.Partition}
		if h.batches {
			h.sendBatches(d, place)
		} else if err := h.sendRecords(d, place, reserve); err != nil {
			return model.InPartition("reading", place.Topic, place.Partition, err)
		}
	}
	return nil
}

func (h *handover) lockField(to []byte) []byte {
	return appendNumber(to, protocol.LockHeader, h.taken.Lock.Milliseconds())
}

func (h *handover) sendBatches(d *share.Delivery, place member.Place) {
	run := msg.Run{Offset: d.Ranges[0].First, Next: d.Ranges[len(d.Ranges)-1].Last + 1, Epoch: -1, Bytes: d.Batches[0]}
	if len(d.Batches) > 1 {
		run.Bytes = bytes.Join(d.Batches, nil)
	}
	acquired := make([]string, len(d.Ranges))
	for i, r := range d.Ranges {
		acquired[i] = protocol.Acquired(r).String()
		run.Count += int(r.Last - r.First + 1)
	}
	more := wire.AppendField(h.lockField(nil), protocol.AcquiredHeader, strings.Join(acquired, ","))
	if d.Released {
		more = wire.AppendField(more, protocol.ReleasedHeader, "true")
	}
	h.out.send(h.reply, &outgoing{place: place, run: run, more: more})
	h.sent[len(h.sent)-1], h.records = run.Next-1, h.records+run.Count
}

func (h *handover) sendRecords(d *share.Delivery, place member.Place, reserve record.Reserve) error {
	o := outgoing{place: place, ascii: h.ascii}
	for _, batches := range d.Batches {
		for b, err := range (&msg.Run{Bytes: batches}).Batches() {
			if err != nil {
				return err
			}
			for r, err := range b.RecordsWithin(reserve) {
				if err != nil {
					return err
				}
				count := d.DeliveryCount(r.Offset)
				if count == 0 {
					continue
				}
				receipt := model.JobReceipt{Topic: place.Topic, Partition: place.Partition, First: r.Offset, Last: r.Offset,
					Worker: h.worker.Name}
				o.more = wire.AppendField(h.lockField(o.more[:0]), protocol.ReceiptHeader, receipt.String())
				o.more = wire.AppendField(o.more, protocol.DeliveryCountHeader, strconv.Itoa(count))
				o.record, o.run = &r, msg.Run{Offset: r.Offset, Next: r.Offset + 1, Epoch: b.LeaderEpoch()}
				h.out.send(h.reply, &o)
				h.sent[len(h.sent)-1], h.records = r.Offset, h.records+1
			}
		}
	}
	return nil
}

// end sends the last message. After an error it returns the records that were not sent, unless they can't be decoded: then their locks
// expire, and they use up their attempts.
func (h *handover) end(err error) {
	defer h.taken.Release()
	if err == nil {
		sendStatus(h.c.conn, h.reply, protocol.StatusEnd, model.TakeStatus{Worker: h.worker.Name, Records: h.records}, nil)
		return
	}
	if _, corrupt := errors.AsType[*record.Error](err); !corrupt {
		for i, last := range h.sent {
			h.taken.Deliveries[i].Ranges = rangesAfter(h.taken.Deliveries[i].Ranges, last)
		}
		h.taken.Return()
	}
	refuse(h.c.conn, h.reply, err)
}

func rangesAfter(all []queue.Range, offset int64) (rest []queue.Range) {
	for _, r := range all {
		if r.First = max(r.First, offset+1); r.First <= r.Last {
			rest = append(rest, r)
		}
	}
	return rest
}
