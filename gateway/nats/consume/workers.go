package consume

import (
	"cmp"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/share"
	"github.com/troupe/troupe/gateway/nats/payload"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// workerVerbs has the requests to share groups. Unless it returns an error, a handler releases the request.
var workerVerbs = map[string]func(*Consumers, undecodedRequest) error{
	protocol.VerbTake: (*Consumers).take, protocol.VerbAck: (*Consumers).acknowledge,
	protocol.VerbCancelTake: (*Consumers).cancelTake, protocol.VerbLeaveQueue: (*Consumers).leaveQueue,
}

// serveWorker handles a request to a share group. It returns false for any other.
func (c *Consumers) serveWorker(q undecodedRequest) bool {
	handle := workerVerbs[q.Verb]
	if handle == nil {
		return false
	}
	err := c.o.Broker.Shares().Authorize(q.From.Client, q.Group)
	if err == nil {
		err = handle(c, q)
	}
	if err != nil {
		q.Reject(err)
	}
	return true
}

func (q undecodedRequest) decodeStrictly(to any) error {
	if err := payload.Check(q.payload); err != nil {
		return err
	}
	if err := payload.DecodeStrictly(q.payload, to); err != nil {
		return msg.Errorf(kerr.InvalidRequest, "%s of group %.255s: invalid payload: %.300v", q.Verb, q.Group, err)
	}
	return nil
}

func (q undecodedRequest) worker(name string) share.Worker {
	return share.Worker{Client: q.From.Client, Group: q.Group, Name: name}
}

func (c *Consumers) take(q undecodedRequest) error {
	var body model.TakeRequest
	switch err := q.decodeStrictly(&body); {
	case err != nil:
		return err
	case q.Reply == "":
		return msg.Errorf(kerr.InvalidRequest, "a take needs a reply subject")
	case body.Format != "" && body.Format != model.FormatRecords && body.Format != model.FormatBatches:
		return msg.Errorf(kerr.InvalidRequest, "invalid format: got %.40q, want records or batches", body.Format)
	}
	if body.Worker == "" {
		body.Worker = share.NewWorkerName()
	}
	h := &handover{c: c, to: q.From, reply: q.Reply, worker: q.worker(body.Worker), batches: body.Format == model.FormatBatches,
		ascii: c.wantsASCII(body.HeaderEncoding)}
	c.o.Broker.Shares().Take(share.Take{Worker: h.worker, Topics: body.Topics, MaxRecords: cmp.Or(body.MaxRecords, 1),
		MaxBytes: body.MaxBytes, Wait: time.Duration(body.WaitMillis) * time.Millisecond}, h.begin)
	q.Release()
	return nil
}

func (c *Consumers) acknowledge(q undecodedRequest) error {
	var body model.JobAcks
	if err := q.decodeStrictly(&body); err != nil {
		return err
	}
	request := q.Request // its reservation counts the receipts and reasons until they are saved
	c.saving.Add(1)
	c.o.Broker.Shares().AcknowledgeReceipts(q.From.Client, q.Group, body.Acks, func(errs []error, err error) {
		defer c.saving.Add(-1)
		results := model.AckResultsOf(errs, err)
		request.Release()
		sendStatus(c.conn, request.Reply, protocol.StatusEnd, results, results.Error)
	})
	return nil
}

func (c *Consumers) cancelTake(q undecodedRequest) error {
	var body model.WorkerRequest
	if err := q.decodeStrictly(&body); err != nil {
		return err
	}
	if err := c.o.Broker.Shares().Interrupt(q.worker(body.Worker)); err != nil {
		return err
	}
	q.Release()
	sendStatus(c.conn, q.Reply, protocol.StatusEnd, struct{}{}, nil)
	return nil
}

func (c *Consumers) leaveQueue(q undecodedRequest) error {
	var body model.WorkerRequest
	if err := q.decodeStrictly(&body); err != nil {
		return err
	}
	reply := q.Reply
	c.saving.Add(1)
	c.o.Broker.Shares().Leave(q.worker(body.Worker), func(err error) {
		defer c.saving.Add(-1)
		if err != nil {
			refuse(c.conn, reply, err)
			return
		}
		sendStatus(c.conn, reply, protocol.StatusEnd, struct{}{}, nil)
	})
	q.Release()
	return nil
}
