//go:build synctests

package brokersim_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
	"github.com/troupe/troupe/test/brokersim"
)

// readWorld is a client of three nodes, whose dials and received bytes are counted.
type readWorld struct {
	*testing.T
	client.Client
	dials, received atomic.Int64
}

type countedConn struct {
	net.Conn
	received *atomic.Int64
}

func (c countedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.received.Add(int64(n))
	return n, err
}

// faultTime is when a test's fault begins. The client is connected by then.
const faultTime = 10 * time.Second

// withReadWorld calls prepare with the cluster, and then test with a client.
func withReadWorld(t *testing.T, protocol string, prepare func(*brokersim.Cluster), test func(*readWorld) error) {
	synctest.Test(t, func(t *testing.T) {
		c := brokersim.New(t, brokersim.Seed(1), brokersim.Nodes(3))
		url, dial, w := c.ServeNATS(), c.Dialer(), &readWorld{T: t}
		if protocol == "kafka" {
			url = "kafka://" + strings.Join(c.Brokers(), ",")
		}
		prepare(c)
		counting := client.WithDialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			w.dials.Add(1)
			conn, err := dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return countedConn{conn, &w.received}, nil
		})
		err := c.During(func() (err error) {
			if w.Client, err = client.Connect(t.Context(), url, counting, client.WithLogger(slog.New(slog.DiscardHandler))); err != nil {
				return err
			}
			defer w.Close()
			return test(w)
		})
		if err != nil {
			t.Error(err)
		}
	})
}

// fill publishes five messages to each of the first partitions.
func (w *readWorld) fill(topic string, partitions int32) error {
	p := w.Publisher(client.PartitionBy(client.ByPartition))
	var failures []error
	for i := range 5 * partitions {
		_, err := p.Publish(w.Context(), client.Message{Topic: topic, Partition: i % partitions, Value: []byte("event")})
		failures = append(failures, err)
	}
	return errors.Join(append(failures, p.Close(w.Context()))...)
}

// load reads the five messages of a partition.
func (w *readWorld) load(topic string, partition int32, opts ...client.ConsumerOption) error {
	count := 0
	for _, err := range w.Consumer(topic, append(opts, client.Partitions(partition), client.UntilEnd())...).Messages(w.Context()) {
		if err != nil {
			return err
		}
		count++
	}
	if count != 5 {
		return fmt.Errorf("partition %d: got %d messages, want 5", partition, count)
	}
	return nil
}

func TestLoadCostsTheSameInALargeTopic(t *testing.T) {
	create := func(c *brokersim.Cluster) {
		c.CreateTopic("small", 2, 1)
		c.CreateTopic("large", 60, 1)
	}
	for _, protocol := range []string{"nats", "kafka"} {
		withReadWorld(t, protocol, create, func(w *readWorld) error {
			costs := map[string]int64{}
			for _, topic := range []string{"small", "large"} {
				if err := errors.Join(w.fill(topic, 1), w.load(topic, 0)); err != nil {
					return err
				}
				time.Sleep(time.Second) // franz-go's own cache of metadata expires
				dials, received := w.dials.Load(), w.received.Load()
				if err := w.load(topic, 0); err != nil {
					return err
				}
				costs[topic] = w.received.Load() - received
				if got := w.dials.Load() - dials; got > 0 {
					w.Errorf("%s: got %d new connections for a second load, want none", protocol, got)
				}
			}
			if costs["large"] > costs["small"]*5/4 {
				w.Errorf("%s: got these bytes for a load: %v, want about the same", protocol, costs)
			}
			return nil
		})
	}
}

// failoverTime is how long a client may wait for a frozen node. franz-go's own timeouts are longer.
const failoverTime = 9 * time.Second

func freezeNodeOne(c *brokersim.Cluster) {
	c.CreateTopic("events", 3, 3)
	c.Suffer([]brokersim.Fault{{At: c.Now() + faultTime, Kind: "pause", A: 1, For: 30 * time.Second}})
}

func TestLoadsOverKafkaAvoidAFrozenNode(t *testing.T) {
	withReadWorld(t, "kafka", freezeNodeOne, func(w *readWorld) error {
		began := time.Now()
		if err := w.fill("events", 3); err != nil {
			return err
		}
		for i := int32(0); time.Since(began) < faultTime+45*time.Second; i++ {
			at := time.Now()
			if err := w.load("events", i%3); err != nil {
				return err
			}
			took, want := time.Since(at), time.Second
			if since := at.Sub(began) - faultTime; -time.Second < since && since < failoverTime {
				want = failoverTime
			}
			if took > want {
				w.Errorf("after %v: got a load that took %v, want at most %v", at.Sub(began), took, want)
			}
			time.Sleep(time.Second)
		}
		return nil
	})
}

func TestMemberOverKafkaContinuesSoonAfterANodeFreezes(t *testing.T) {
	withReadWorld(t, "kafka", freezeNodeOne, func(w *readWorld) error {
		ctx, stop := context.WithTimeout(w.Context(), faultTime+30*time.Second)
		defer stop()
		var publishers sync.WaitGroup
		defer publishers.Wait()
		for partition := range int32(3) {
			publishers.Go(func() {
				p := w.Publisher(client.PartitionBy(client.ByPartition))
				for ; ctx.Err() == nil; time.Sleep(500 * time.Millisecond) {
					_, _ = p.Publish(ctx, client.Message{Topic: "events", Partition: partition}) // a failure shows as silence
				}
			})
		}
		last := [3]time.Time{time.Now(), time.Now(), time.Now()}
		note := func(partition int32) {
			if got, want := time.Since(last[partition]), failoverTime; got > want {
				w.Errorf("partition %d: got no message for %v, want at most %v", partition, got, want)
			}
			last[partition] = time.Now()
		}
		for m, err := range w.Group("billing", []string{"events"}).Messages(ctx) {
			if err != nil {
				return err
			}
			note(m.Partition)
		}
		for partition := range int32(3) {
			note(partition)
		}
		return nil
	})
}

func TestBoundedReadOverKafkaFailsIfItsOnlyReplicaDies(t *testing.T) {
	kill := func(c *brokersim.Cluster) {
		c.CreateTopic("events", 1, 1)
		c.Run(5 * time.Second) // for the election
		c.Suffer([]brokersim.Fault{{At: c.Now() + faultTime, Kind: "kill", A: c.Leader("events", 0), For: time.Minute}})
	}
	withReadWorld(t, "kafka", kill, func(w *readWorld) error {
		if err := w.fill("events", 1); err != nil {
			return err
		}
		began := time.Now()
		err := w.load("events", 0, clientinternal.OnEndOffset(func(int32, int64) { time.Sleep(faultTime) }))
		const timeout = 15 * time.Second
		if took := time.Since(began) - faultTime; err == nil || !strings.Contains(err.Error(), "reading partition 0 of events") ||
			took < timeout || took > timeout+2*time.Second {
			w.Errorf("got %v after %v, want the partition's error after %v", err, took, timeout)
		}
		return nil
	})
}

// A dial that takes seconds, as when the first DNS server is down, makes a node look frozen.
func TestSlowNodeOverKafkaIsNotTakenForDead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokersim.New(t, brokersim.Seed(1), brokersim.Nodes(3))
		c.CreateTopic("events", 3, 1)
		dial, addresses := c.Dialer(), c.Brokers()
		slowly := client.WithDialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			if address == addresses[2] {
				select {
				case <-time.After(6 * time.Second):
				case <-ctx.Done():
					return nil, ctx.Err()
				}
			}
			return dial(ctx, network, address)
		})
		err := c.During(func() (err error) {
			w := &readWorld{T: t}
			if w.Client, err = client.Connect(t.Context(), "kafka://"+addresses[0], slowly, client.WithTimeout(time.Minute)); err != nil {
				return err
			}
			defer w.Close()
			return errors.Join(w.fill("events", 3), w.load("events", 0), w.load("events", 1), w.load("events", 2))
		})
		if err != nil {
			t.Error(err)
		}
	})
}
