package client

import (
	"context"
	"errors"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The test plays a version of franz-go that logs nothing. It rejects two messages, and may have appended a third before it says so.
func TestRejectedBatchIsSplitWithoutTheLogUnlessItWasOvertaken(t *testing.T) {
	cl, err := kgo.NewClient(kgo.Dialer(func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for _, want := range []error{nil, ErrTooLarge} {
		s := newKafkaSender(configurePublisher(nil))
		defer s.cancel()
		buffer := func() (*kafkaMessage, *Future) {
			m := &kafkaMessage{sender: s, cl: cl, future: &Future{}, delivery: &kafkaDelivery{ctx: s.ctx}}
			m.promise = m.finish
			s.buffer.add(m)
			s.splitter.admit(m)
			s.splitter.OnProduceRecordPartitioned(&m.record, 0)
			return m, m.future
		}
		first, firstOutcome := buffer()
		second, secondOutcome := buffer()
		var third *kafkaMessage
		if want != nil {
			third, _ = buffer()
		} else {
			s.splitter.resend = func(round []*kafkaMessage) {
				for _, m := range round {
					m.finish(&m.record, nil)
				}
			}
		}
		first.fail(kerr.MessageTooLarge)
		second.fail(kerr.MessageTooLarge)
		if third != nil {
			third.finish(&third.record, nil)
		}
		for _, f := range []*Future{firstOutcome, secondOutcome} {
			if _, err := f.Wait(t.Context()); !errors.Is(err, want) {
				t.Errorf("overtaken %v: got %v, want %v", third != nil, err, want)
			}
		}
	}
}
