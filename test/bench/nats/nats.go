package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/bench/trio"
)

// subjects uses Troupe's NATS API through a plain NATS client. Each message is a record.
type subjects struct {
	format string // of the records that it reads
	conn   *nats.Conn
	admin  *messages
	inbox  string
	mu     sync.Mutex
	next   int
	waits  map[string]func(error)
	window chan struct{}
}

func openSubjects(ctx context.Context, c *trio.Cluster, format string) (*subjects, error) {
	w := &subjects{format: format, waits: map[string]func(error){}, window: make(chan struct{}, window), inbox: nats.NewInbox()}
	var err error
	if w.admin, err = openMessages(ctx, c); err != nil {
		return w, err
	}
	if w.conn, err = nats.Connect(strings.Join(c.NATS, ",")); err != nil {
		return w, err
	}
	_, err = w.conn.Subscribe(w.inbox+".*", w.answered)
	return w, err
}

func (w *subjects) close() {
	w.conn.Close()
	w.admin.close()
}

func (w *subjects) create(ctx context.Context, topic string, durable bool) error {
	return w.admin.create(ctx, topic, durable)
}

// answered handles the acknowledgement of one message.
func (w *subjects) answered(m *nats.Msg) {
	w.mu.Lock()
	done := w.waits[m.Subject]
	delete(w.waits, m.Subject)
	w.mu.Unlock()
	if done == nil {
		return
	}
	<-w.window
	done(failure(m))
}

func failure(m *nats.Msg) error {
	if m.Header.Get("Status") == "503" {
		return errors.New("nobody answers there")
	}
	if name := m.Header.Get(protocol.ErrorName); name != "" {
		var f protocol.Failure
		if json.Unmarshal(m.Data, &f) == nil && f.Error != nil {
			return f.Error
		}
		return fmt.Errorf("%s: %s", name, m.Data)
	}
	return nil
}

func (w *subjects) send(_ context.Context, topic string, value []byte, done func(error)) error {
	w.window <- struct{}{}
	w.mu.Lock()
	w.next++
	reply := w.inbox + "." + strconv.Itoa(w.next)
	w.waits[reply] = done
	w.mu.Unlock()
	return w.conn.PublishRequest(protocol.PublishSubject(topic), reply, value)
}

func (w *subjects) publish(ctx context.Context, topic string, n int, value []byte) error {
	var open sync.WaitGroup
	var mu sync.Mutex
	var failed error
	for range n {
		open.Add(1)
		err := w.send(ctx, topic, value, func(err error) {
			if err != nil {
				mu.Lock()
				failed = err
				mu.Unlock()
			}
			open.Done()
		})
		if err != nil {
			return err
		}
	}
	open.Wait()
	return failed
}

func (w *subjects) oneByOne(ctx context.Context, topic string, n int, value []byte) error {
	for range n {
		m, err := w.conn.RequestWithContext(ctx, protocol.PublishSubject(topic), value)
		if err == nil {
			err = failure(m)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// consume joins a group as its only member. Records are pushed to it, as JetStream does for its client.
func (w *subjects) consume(ctx context.Context, topic string, n int) error {
	return w.read(ctx, topic, func([]byte) { n-- }, func() bool { return n > 0 })
}

func (w *subjects) receive(ctx context.Context, topic string, ready func(), took func([]byte)) error {
	ready() // the topic is empty, so reading from its start returns exactly the new records
	return w.read(ctx, topic, took, func() bool { return ctx.Err() == nil })
}

// read calls each with every record until more returns false. It acknowledges received records from time to time, which
// renews its credit.
func (w *subjects) read(ctx context.Context, topic string, each func([]byte), more func() bool) error {
	in, err := w.conn.SubscribeSync(nats.NewInbox())
	if err != nil {
		return err
	}
	defer in.Unsubscribe()
	err = w.ask(ctx, topic, protocol.VerbPush, model.PushRequest{
		Membership: model.Membership{Member: in.Subject, Topics: []string{topic}, Reset: model.FromEarliest, Format: w.format},
		Deliver:    in.Subject, Credit: window, MaxBytes: model.MaxWindowBytes,
	})
	if err != nil {
		return err
	}
	for n := 1; more(); {
		m, err := in.NextMsgWithContext(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		if err := failure(m); err != nil {
			return err
		}
		if m.Header.Get(protocol.StatusHeader) != "" {
			continue
		}
		each(m.Data)
		if n++; n%(window/8) != 0 {
			continue
		}
		delivery := m.Header.Get(protocol.DeliveryHeader)
		if w.format == model.FormatBare {
			delivery = m.Reply[strings.LastIndexByte(m.Reply, '.')+1:]
		}
		after, err := strconv.ParseInt(delivery, 10, 64)
		if err != nil {
			return err
		}
		text, err := json.Marshal(model.CreditRequest{Member: in.Subject, Receipt: model.Receipt{After: &after}})
		if err != nil {
			return err
		}
		if err := w.conn.Publish(protocol.GroupSubject(topic, protocol.VerbCredit), text); err != nil {
			return err
		}
	}
	return w.ask(ctx, topic, protocol.VerbLeave, model.LeaveRequest{Member: in.Subject})
}

// ask sends a request to a group and waits for the answer.
func (w *subjects) ask(ctx context.Context, group, verb string, body any) error {
	text, err := json.Marshal(body)
	if err != nil {
		return err
	}
	m, err := w.conn.RequestWithContext(ctx, protocol.GroupSubject(group, verb), text)
	if err != nil {
		return err
	}
	return failure(m)
}
