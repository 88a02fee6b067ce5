package sdk

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
)

// withExpiry runs a test over both protocols, on a node with room for two transactional ids. expire makes the node forget them all. It
// deletes their topic, since a short transactional.id.expiration.ms would also remove ids that the test still needs.
func withExpiry(t *testing.T, test func(w *world, expire func())) {
	t.Helper()
	for _, protocol := range []string{"kafka", "nats"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			node := cluster.Start(t, cluster.Nodes(1), cluster.Room(0), cluster.LogLevel("error"),
				cluster.Set("transaction.state.log.num.partitions", "1"), cluster.Set("max.transactional.ids.per.coordinator", "2"))
			urls := map[string]string{"kafka": "kafka://" + strings.Join(node.Bootstrap(), ","), "nats": node.NATS()}
			w := &world{T: t, dial: dialer(urls[protocol]), number: new(atomic.Int64)}
			admin, err := franz.NewClient(kgo.SeedBrokers(node.Bootstrap()...))
			w.must(err)
			defer admin.Close()
			test(w, func() {
				_, err := kadm.NewClient(admin).DeleteTopic(w.ctx(), msg.TransactionsTopic)
				w.must(err)
			})
		})
	}
}

// commitOne publishes a message in a transaction of its own.
func (w *world) commitOne(p *client.TransactionalPublisher, topic, value string) error {
	tx, err := p.Begin(w.ctx())
	if err != nil {
		return err
	}
	tx.Add(w.ctx(), message(topic, value))
	return tx.Commit(w.ctx())
}

func TestPublisherOutlivesItsExpiredIDUnlessItWasReplaced(t *testing.T) {
	t.Parallel()
	withExpiry(t, func(w *world, expire func()) {
		c := w.connect()
		topic := w.topic(c, 1)
		idle, replaced := client.NewTransactionalPublisher(c, "idle"), client.NewTransactionalPublisher(c, "shared")
		w.must(w.commitOne(idle, topic, "a"))
		w.must(w.commitOne(replaced, topic, "b"))
		w.awaitCommitted(c, topic, 2)
		expire()
		successor := client.NewTransactionalPublisher(c, "shared")
		w.must(w.commitOne(successor, topic, "c"))
		for _, p := range []*client.TransactionalPublisher{idle, replaced} {
			if err := w.commitOne(p, topic, "aborted"); !errors.Is(err, client.ErrAborted) {
				w.Errorf("the first transaction after the expiry: got %v, want ErrAborted", err)
			}
		}
		if err := w.commitOne(replaced, topic, "fenced"); !errors.Is(err, client.ErrFenced) {
			w.Errorf("the publisher that was replaced: got %v, want ErrFenced", err)
		}
		w.must(w.commitOne(idle, topic, "d"))
		w.must(w.commitOne(successor, topic, "e"))
		same(w.T, "messages", w.awaitCommitted(c, topic, 5), []string{"a", "b", "c", "d", "e"})
	})
}

func TestRejectedPublisherBeginsOnceTheCauseIsGone(t *testing.T) {
	t.Parallel()
	withExpiry(t, func(w *world, expire func()) {
		c := w.connect()
		topic := w.topic(c, 1)
		for _, id := range []string{"a", "b"} {
			w.must(w.commitOne(client.NewTransactionalPublisher(c, id), topic, id))
		}
		late := client.NewTransactionalPublisher(c, "late")
		if err := w.commitOne(late, topic, "rejected"); err == nil {
			w.Fatal("a third transactional id: got no error, want POLICY_VIOLATION")
		}
		expire()
		w.must(w.commitOne(late, topic, "c"))
	})
}
