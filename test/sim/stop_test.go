package sim

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// stopWithin is how long a stop may take, as in troupe serve.
const stopWithin = 30 * time.Second

// withMemoryLogs draws the seed's knobs without real files, which are not safe for the goroutines of nodes. It must follow Seed.
func withMemoryLogs(o *options) {
	knobs := drawKnobs(o.seed, stream(o.seed, streamCluster))
	knobs.files = false
	o.knobs = &knobs
}

// allowGoroutines lets the nodes have goroutines from now on. The simulation must run inside synctest.Test.
func (c *Cluster) allowGoroutines() {
	if c.inbox != nil {
		return
	}
	if c.knobs.files || c.knobs.bus {
		c.t.Fatal("nodes can't have goroutines with the knobs files or bus: use withMemoryLogs")
	}
	c.Dialer()
	c.inbox = &inbox{wake: c.guests.poke}
	c.t.Cleanup(c.endGoroutines)
}

// endGoroutines kills all processes, and lets their timeouts expire, since no goroutine may outlast the bubble.
func (c *Cluster) endGoroutines() {
	c.atStart, c.healed = nil, true
	for _, n := range c.nodes {
		c.Kill(int(n.id))
	}
	for range unwindTime / time.Second {
		synctest.Wait()
		c.inbox.drain()
		c.guests.serve()
		c.clock.Advance(time.Second)
		time.Sleep(time.Second)
	}
}

// onSimulation runs f on the simulation's goroutine, for a guest, and waits for it.
func (c *Cluster) onSimulation(f func()) {
	done := make(chan struct{})
	c.guests.ask(0, func() {
		defer close(done)
		f()
	})
	<-done
}

// stopNode begins a clean stop, as SIGTERM does. The process ends when Node.Stop has returned.
func (c *Cluster) stopNode(id int) {
	c.allowGoroutines()
	n := c.node(id)
	p := n.process
	p.life.do(func() {
		if p.life.stopping {
			return
		}
		if s := p.nats; s != nil && s.gateway.opened && !s.gateway.started.Load() { // a stop never runs beside a step of the start
			c.clock.AfterFunc(gatewayPoll, func() { p.life.do(func() { c.stopNode(id) }) })
			return
		}
		p.inside.Kafka() // opens the server, as a real start would have
		c.logFault("node %d: stopping", id)
		p.life.stopping = true
		ctx, cancel := context.WithTimeout(context.Background(), stopWithin)
		p.life.atEnd = append(p.life.atEnd, cancel)
		go func() {
			err := p.inside.Stop(ctx)
			c.guests.ask(0, func() { n.stopped(p.life, err) }) // after what the NATS gateway has written
		}()
	})
}

// stopped ends a process whose stop has returned, unless it was killed meanwhile.
func (n *node) stopped(l *life, err error) {
	l.do(func() {
		if err != nil && !l.slept { // a pause can outlast the stop's deadline
			n.cluster.violated("stop", "node %d did not stop cleanly: %v", n.id, err)
		}
		n.cluster.logFault("node %d: stopped", n.id)
		n.end(false)
	})
}

// awaitEnd runs the cluster until a node's process has ended, and returns how long that took.
func (c *Cluster) awaitEnd(id int) time.Duration {
	began := c.Now()
	c.host(began+2*stopWithin, func() bool { return c.node(id).life.dead })
	return c.Now() - began
}

func TestCleanStopHandsOverBeforeTheProcessEnds(t *testing.T) {
	for seed := range uint64(4) {
		synctest.Test(t, func(t *testing.T) {
			c := New(t, Seed(seed), withMemoryLogs)
			c.ServeNATS()
			c.CreateTopic("orders", 6, 3)
			c.Produce("orders", 2)
			for id := 1; id <= 3; id++ {
				c.Run(3 * time.Second)
				c.stopNode(id)
				if took := c.awaitEnd(id); took > 3*time.Second {
					t.Errorf("seed %d: node %d stopped after %v, want at most 3s", seed, id, took)
				}
				for p := range 6 {
					leads := func(n *node) bool { return n.running() && c.state(n, "orders", p).Leads(n.id) }
					if !slices.ContainsFunc(c.nodes, leads) {
						t.Errorf("seed %d: got no leader of partition %d when node %d had stopped, want another node", seed, p, id)
					}
				}
				c.Run(200 * time.Millisecond) // far less than the node's lease lasts
				if self, _ := c.node(id%3 + 1).inside.Image().Node(c.node(id).id); !self.Fenced {
					t.Errorf("seed %d: node %d has stopped and is not fenced", seed, id)
				}
				c.Restart(id)
			}
			c.Check()
		})
	}
}

func TestCleanStopRespondsToAWaitingFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(t, Nodes(1), withMemoryLogs)
		c.CreateTopic("orders", 1, 1)
		a, err := c.asker(c.node(1), "reader")
		if err != nil {
			t.Fatal(err)
		}
		fetch := &kmsg.FetchRequest{Version: 4, ReplicaID: -1, MinBytes: 1, MaxBytes: 1000, MaxWaitMillis: 20_000,
			Topics: []kmsg.FetchRequestTopic{{Topic: "orders", Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 1000}}}}}
		var response kmsg.Response
		a.ask(fetch, func(r kmsg.Response) { response = r })
		c.Run(time.Second)
		c.stopNode(1)
		took := c.awaitEnd(1)
		c.Run(time.Second)
		if response == nil || took > time.Second {
			t.Errorf("got the response %v and a stop of %v, want a response and at most 1s", response, took)
		}
	})
}

func TestNodeCanBeKilledAtAnyMomentOfItsStop(t *testing.T) {
	for after := time.Duration(0); after < 20*time.Millisecond; after += 4 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			c := New(t, withMemoryLogs)
			c.ServeNATS()
			c.CreateTopic("orders", 3, 3)
			c.Produce("orders", 2)
			c.Run(time.Second)
			c.stopNode(1)
			c.Run(after)
			c.Restart(1)
			c.Run(time.Second)
			c.Check()
		})
	}
}
