//go:build e2e

package streams

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
	"github.com/troupe/troupe/test/sim"
)

// These tests are of what streams need from the client, where that takes a fault. test/clients/sdk has the rest.

// connect returns the client of an instance that does nothing by itself.
func connect(s *sim.Scenario, protocol, name string, opts ...client.Option) (*sim.Instance, client.Client) {
	clients := make(chan client.Client, 1)
	i := starter(s, protocol)(name, func(ctx context.Context, connected client.Client) error {
		clients <- connected
		<-ctx.Done()
		return nil
	}, opts...)
	return i, <-clients
}

// join returns when the member has the words.
func (c *counting) join(with client.Client) clientinternal.Member {
	assigned := make(chan struct{}, 1)
	m, err := clientinternal.Join(c.t.Context(), with, "readers", []string{"words"}, client.SessionTimeout(sessionTimeout),
		client.OnAssigned(func(context.Context, []client.TopicPartition) { assigned <- struct{}{} }))
	must(c.t, err)
	<-assigned
	return m
}

func TestMemberCommitsNothingAfterItHasLostItsPartitions(t *testing.T) {
	withCounter(t, 1, func(t *testing.T, c *counting) {
		a, ofA := connect(c.Scenario, c.protocol, "a")
		old, words := c.join(ofA), client.TopicPartition{Topic: "words"}
		tx, err := client.NewTransactionalPublisher(ofA, "a").Begin(t.Context())
		must(t, err)
		_, err = tx.Publish(t.Context(), client.Message{Topic: "counts"})
		must(t, err)
		a.Pause()
		_, ofB := connect(c.Scenario, c.protocol, "b")
		must(t, c.join(ofB).Leave()) // so the partition is free again
		a.Resume()
		err = old.CommitWith(t.Context(), tx, map[client.TopicPartition]clientinternal.Offset{words: {Offset: 1}})
		if !errors.Is(err, client.ErrAborted) || !errors.Is(err, client.ErrUnknownMember) {
			t.Errorf("got %v, want ErrAborted and ErrUnknownMember", err)
		}
		if <-old.Done(); !errors.Is(old.Err(), client.ErrUnknownMember) {
			t.Errorf("got a member that has ended with %v, want ErrUnknownMember", old.Err())
		}
		must(t, c.want.check(t.Context(), c.Client(), "counts"))
	})
}

func TestPublishingWaitsForItsTopicNoLongerThanItsTransactionLasts(t *testing.T) {
	withCounter(t, 1, func(t *testing.T, c *counting) {
		a, ofA := connect(c.Scenario, c.protocol, "a")
		tx, err := client.NewTransactionalPublisher(ofA, "a", client.TransactionTimeout(time.Second)).Begin(t.Context())
		must(t, err)
		a.Pause()
		published := make(chan struct{})
		go func() {
			defer close(published)
			tx.PublishAsync(t.Context(), client.Message{Topic: "counts"})
		}()
		select {
		case <-published:
		case <-time.After(2 * time.Second):
			t.Error("got a call that still waits, want it to end with the transaction's timeout")
		}
		a.Resume()
		time.Sleep(time.Second)
		if err := tx.Commit(t.Context()); !errors.Is(err, client.ErrAborted) {
			t.Errorf("got %v, want ErrAborted", err)
		}
	})
}
