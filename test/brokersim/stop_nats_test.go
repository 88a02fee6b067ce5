package brokersim

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nats-io/nats.go"

	subjects "github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/wal/record"
)

const commitRequest = `{"offsets":[{"topic":"orders","partition":0,"offset":0}]}`

// natsStop is a cluster with the topic orders, whose only partition is on the given nodes and led by the first.
type natsStop struct {
	*Cluster
	t *testing.T
}

func runNATSStop(t *testing.T, replicas []int, test func(natsStop)) {
	synctest.Test(t, func(t *testing.T) {
		c := New(t, Seed(1), withMemoryLogs)
		c.ServeNATS()
		c.CreateTopic("orders", 1, len(replicas))
		c.Move("orders", 0, replicas...)
		c.Run(5 * time.Second)
		for tries := 0; c.Leader("orders", 0) != replicas[0]; tries++ {
			if tries == 20 {
				t.Fatalf("got the leader %d, want %d", c.Leader("orders", 0), replicas[0])
			}
			c.Move("orders", 0, replicas[0])
			c.Run(5 * time.Second)
			c.Move("orders", 0, replicas...)
			c.Run(5 * time.Second)
		}
		c.allowGoroutines()
		test(natsStop{c, t})
	})
}

// stopClient never reconnects. It has the messages that have arrived for it.
type stopClient struct {
	*nats.Conn
	inbox    string
	received chan *nats.Msg
}

// warmUp sends a request, and drops its response. The first commit creates the topic of offsets.
func (c stopClient) warmUp(request *nats.Msg) {
	if c.PublishMsg(request) == nil {
		<-c.received
	}
}

type guestDialer func(context.Context, string, string) (net.Conn, error)

func (dial guestDialer) Dial(network, address string) (net.Conn, error) {
	return dial(context.Background(), network, address)
}

// withClient runs f as a client of a node, and returns all that it has received.
func (s natsStop) withClient(node int, f func(stopClient)) (all []*nats.Msg) {
	dial, c := guestDialer(s.Dialer()), stopClient{inbox: "_INBOX.me", received: make(chan *nats.Msg, 1<<16)}
	err := s.During(func() (err error) {
		c.Conn, err = nats.Connect(s.natsAddresses()[node-1], nats.NoReconnect(), nats.SkipHostLookup(), nats.SetCustomDialer(dial),
			nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))
		if err != nil {
			return err
		}
		defer c.Close()
		if _, err := c.ChanSubscribe(c.inbox, c.received); err != nil {
			return err
		}
		f(c)
		time.Sleep(10 * time.Second) // longer than a stop, and shorter than the timeouts of requests
		return nil
	})
	if err != nil {
		s.t.Fatal(err)
	}
	if !s.node(1).life.dead {
		s.t.Error("node 1 is still running, want it stopped")
	}
	for len(c.received) > 0 {
		all = append(all, <-c.received)
	}
	return all
}

func (s natsStop) stop() { s.onSimulation(func() { s.StopNode(1) }) }

// sendDuringStop sends messages for as long as flushes confirm them, stops node 1 meanwhile, and returns how many were confirmed.
func (s natsStop) sendDuringStop(c stopClient, message func(n int) *nats.Msg) (confirmed int) {
	for ; c.PublishMsg(message(confirmed)) == nil && c.Flush() == nil; confirmed++ {
		if confirmed == 10 {
			s.stop()
		}
	}
	return confirmed
}

func (s natsStop) countRecords() (stored int) {
	_, partitions := s.Probe("orders")
	partitions[0].Read(0, func(record.Record) { stored++ })
	return stored
}

func errorsOf(responses []*nats.Msg) map[string]int {
	count := map[string]int{}
	for _, m := range responses {
		if name := m.Header.Get(subjects.ErrorName); name != "" {
			count[name]++
		}
	}
	return count
}

func TestCleanStopRespondsToNATSRequestsThatWait(t *testing.T) {
	for _, c := range []struct{ subject, request, wantError string }{
		{subjects.GroupSubject("billing", subjects.VerbPull), `{"member":"a","topics":["orders"],"wait_ms":30000}`, ""},
		{subjects.GroupSubject("jobs", subjects.VerbTake), `{"topics":["orders"],"wait_ms":30000}`, "BROKER_NOT_AVAILABLE"},
		{subjects.FetchSubject("orders", 0), `{"offset":0,"wait_ms":30000}`, "NOT_LEADER_OR_FOLLOWER"},
	} {
		runNATSStop(t, []int{1, 2, 3}, func(s natsStop) {
			got := s.withClient(1, func(client stopClient) {
				client.warmUp(&nats.Msg{Subject: subjects.AdminSubject(subjects.AlterGroupConfigs), Reply: client.inbox,
					Data: []byte(`{"group":"jobs","set":{"share.auto.offset.reset":"earliest"}}`)})
				for range 10 { // a pull ends early when its assignment changes
					_ = client.PublishRequest(c.subject, client.inbox, []byte(c.request)) // else the response is missing
					time.Sleep(5 * time.Second)
					if len(client.received) == 0 {
						break
					}
					<-client.received
				}
				s.stop()
			})
			if len(got) != 1 || got[0].Header.Get(subjects.StatusHeader) == "" || got[0].Header.Get(subjects.ErrorName) != c.wantError {
				s.t.Errorf("%s: got %d messages with the errors %v, want a status with the error %q", c.subject, len(got), errorsOf(got),
					c.wantError)
			}
		})
	}
}

func TestCleanStopStoresThePlainPublishesThatItHasConfirmed(t *testing.T) {
	runNATSStop(t, []int{2, 3, 1}, func(s natsStop) {
		confirmed := 0
		s.withClient(1, func(c stopClient) {
			confirmed = s.sendDuringStop(c, func(int) *nats.Msg { return nats.NewMsg(subjects.PublishSubject("orders")) })
		})
		if stored := s.countRecords(); stored < confirmed {
			s.t.Errorf("got %d records, want the %d that were confirmed", stored, confirmed)
		}
	})
}

// Sockets take what a client sends after the node has ceased to read, so the stop must not wait for a frozen node then.
func TestCleanStopBesideAFrozenNodeLosesThePlainPublishesOfAMomentAtMost(t *testing.T) {
	const interval, moment = 5 * time.Millisecond, 100 * time.Millisecond
	for _, frozenFor := range []time.Duration{0, 300 * time.Millisecond, 950 * time.Millisecond, 1500 * time.Millisecond} {
		runNATSStop(t, []int{2}, func(s natsStop) {
			s.CreateTopic("others", 1, 1)
			s.Move("others", 0, 3)
			s.Run(5 * time.Second)
			sent := 0
			s.withClient(1, func(c stopClient) {
				time.AfterFunc(time.Second-frozenFor, func() { s.onSimulation(func() { s.Pause(3, time.Minute) }) })
				time.AfterFunc(time.Second, s.stop)
				for c.Publish(subjects.PublishSubject("orders"), nil) == nil {
					sent++
					time.Sleep(interval)
				}
			})
			if lost := sent - s.countRecords(); lost > int(moment/interval) {
				s.t.Errorf("frozen for %v: got %d of %d publishes lost, want at most those of %v", frozenFor, lost, sent, moment)
			}
		})
	}
}

func TestCleanStopRespondsToTheNATSRequestsThatItHasRead(t *testing.T) {
	for subject, payload := range map[string]string{
		subjects.PublishSubject("orders"):                     "forwarded",
		subjects.LeaderSubject("orders", 0):                   "routed",
		subjects.GroupSubject("billing", subjects.VerbCommit): commitRequest,
	} {
		runNATSStop(t, []int{2, 3, 1}, func(s natsStop) {
			s.SlowDisk(2, 200*time.Millisecond)
			s.SlowDisk(3, 200*time.Millisecond)
			confirmed := 0
			got := s.withClient(1, func(c stopClient) {
				request := func(int) *nats.Msg { return &nats.Msg{Subject: subject, Reply: c.inbox, Data: []byte(payload)} }
				c.warmUp(request(0))
				confirmed = s.sendDuringStop(c, func(n int) *nats.Msg {
					time.Sleep(5 * time.Millisecond)
					return request(n)
				})
			})
			if failed := errorsOf(got); len(got) < confirmed || len(failed) > 0 {
				s.t.Errorf("%s: got %d responses with the errors %v, want %d without errors", subject, len(got), failed, confirmed)
			}
		})
	}
}

func TestCleanStopRespondsToTheNATSClientsOfOtherNodes(t *testing.T) {
	const requests, interval = 1000, time.Millisecond
	runNATSStop(t, []int{1}, func(s natsStop) {
		s.SetRoundTrip(1, 2, 10*time.Millisecond)
		got := s.withClient(2, func(c stopClient) {
			s.stop()
			for range requests {
				_ = c.PublishRequest(subjects.LeaderSubject("orders", 0), c.inbox, nil) // else the response is missing
				time.Sleep(interval)
			}
		})
		if len(got) != requests || got[requests-1].Header.Get("Status") != "503" {
			s.t.Errorf("got %d responses, want %d, of which the last says that there are no responders", len(got), requests)
		}
	})
}

func TestCleanStopWithoutAMajorityRespondsWithAnErrorInTime(t *testing.T) {
	for _, c := range []struct {
		subject, payload string
		replicas         []int
		fault            func(*Cluster, int)
		before           time.Duration
	}{
		{subjects.PublishSubject("orders"), "order", []int{1, 2, 3}, (*Cluster).HangDisk, 0},
		{subjects.GroupSubject("billing", subjects.VerbCommit), commitRequest, []int{1}, (*Cluster).Kill, 10 * time.Second},
	} {
		runNATSStop(t, c.replicas, func(s natsStop) {
			got := s.withClient(1, func(client stopClient) {
				// A node that is cut off keeps the clients of its own partitions.
				client.warmUp(&nats.Msg{Subject: subjects.PublishSubject("orders"), Reply: client.inbox})
				request := &nats.Msg{Subject: c.subject, Reply: client.inbox, Data: []byte(c.payload)}
				client.warmUp(request)
				s.onSimulation(func() {
					c.fault(s.Cluster, 2)
					c.fault(s.Cluster, 3)
				})
				time.Sleep(c.before)
				_ = client.PublishMsg(request) // else the response is missing
				_ = client.Flush()
				s.stop()
				time.Sleep(7 * time.Second)
				if !client.IsClosed() {
					s.t.Errorf("%s: the client is still connected after 7s, want it disconnected", c.subject)
				}
				time.Sleep(stopWithin) // the partitions wait for their followers
			})
			if len(got) != 1 || len(errorsOf(got)) != 1 {
				s.t.Errorf("%s: got %d responses with the errors %v, want one error", c.subject, len(got), errorsOf(got))
			}
		})
	}
}
