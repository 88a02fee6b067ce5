//go:build e2e

package fairness

import (
	"encoding/json"
	"strconv"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// natsClient is connected to the first node, and gets all responses in one inbox.
type natsClient struct {
	*trial
	conn  *nats.Conn
	inbox *nats.Subscription
}

func withNATS(r *trial, consume func(natsClient) error) error {
	conn, err := nats.Connect(natsURL(r.cluster), nats.Timeout(hangAfter))
	if err != nil {
		return err
	}
	defer conn.Close()
	inbox, err := conn.SubscribeSync(conn.NewInbox())
	if err != nil {
		return err
	}
	return consume(natsClient{r, conn, inbox})
}

// send sends a request to the group. Without a reply subject it gets no response.
func (c natsClient) send(verb, reply string, request any) error {
	payload, err := json.Marshal(request)
	if err != nil {
		return err
	}
	return c.conn.PublishMsg(&nats.Msg{Subject: protocol.GroupSubject(c.group, verb), Reply: reply, Data: payload})
}

// next handles and returns the next record. It returns nil for a status.
func (c natsClient) next() (nats.Header, error) {
	m, err := c.inbox.NextMsgWithContext(c.ctx)
	if err != nil {
		return nil, err
	}
	if name := m.Header.Get(protocol.ErrorName); name != "" {
		if err := protocol.ParseError(name, m.Data); !model.ErrorOf(err).Retriable {
			return nil, err
		}
	}
	if m.Header.Get(protocol.PartitionHeader) == "" {
		return nil, nil
	}
	partition, err := strconv.Atoi(m.Header.Get(protocol.PartitionHeader))
	c.handle(m.Header.Get(protocol.TopicHeader), int32(partition))
	return m.Header, err
}

// request handles the records of a response, and returns the last one, or nil.
func (c natsClient) request(verb string, request any) (last nats.Header, _ error) {
	if err := c.send(verb, c.inbox.Subject, request); err != nil {
		return nil, err
	}
	for {
		record, err := c.next()
		if record == nil || err != nil {
			return last, err
		}
		last = record
	}
}

func (c natsClient) membership() model.Membership {
	return model.Membership{Member: "member", Topics: c.topics, Reset: model.FromEarliest}
}

func receiptOf(record nats.Header) model.Receipt {
	delivery, _ := strconv.ParseInt(record.Get(protocol.DeliveryHeader), 10, 64) // 0 acknowledges nothing, and the trial then hangs
	return model.Receipt{After: &delivery}
}

func natsPull(r *trial) error {
	return withNATS(r, func(c natsClient) error {
		pull := model.PullRequest{Membership: c.membership(), WaitMillis: 1000}
		for {
			last, err := c.request(protocol.VerbPull, pull)
			if err != nil {
				return err
			}
			if last != nil {
				pull.Receipt = receiptOf(last)
			}
		}
	})
}

func natsPush(r *trial) error {
	return withNATS(r, func(c natsClient) error {
		push := model.PushRequest{Membership: c.membership(), Deliver: c.inbox.Subject, Credit: 100, MaxBytes: 1 << 20}
		if err := c.send(protocol.VerbPush, c.inbox.Subject, push); err != nil {
			return err
		}
		for {
			record, err := c.next()
			if err != nil {
				return err
			}
			if record == nil {
				continue
			}
			if err := c.send(protocol.VerbCredit, "", model.CreditRequest{Member: push.Member, Receipt: receiptOf(record)}); err != nil {
				return err
			}
		}
	})
}

func natsTake(r *trial, worker string) error {
	return withNATS(r, func(c natsClient) error {
		for {
			job, err := c.request(protocol.VerbTake, model.TakeRequest{Worker: worker, Topics: r.topics, WaitMillis: 1000})
			if job != nil && err == nil {
				accept := model.JobAck{Receipt: job.Get(protocol.ReceiptHeader), Outcome: model.OutcomeAccept}
				_, err = c.request(protocol.VerbAck, model.JobAcks{Acks: []model.JobAck{accept}})
			}
			if err != nil {
				return err
			}
		}
	})
}
