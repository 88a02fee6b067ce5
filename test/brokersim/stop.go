package brokersim

import (
	"context"
	"testing/synctest"
	"time"
)

// stopWithin is how long a stop may take, as in troupe serve.
const stopWithin = 30 * time.Second

// allowGoroutines lets the nodes have goroutines from now on. The simulation must run inside synctest.Test.
func (c *Cluster) allowGoroutines() {
	if c.inbox != nil {
		return
	}
	if c.knobs.files || c.knobs.bus {
		c.t.Fatal("nodes can't have goroutines with the knobs files or bus")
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

// StopNode begins a clean stop, as SIGTERM does. The process ends when Node.Stop has returned.
func (c *Cluster) StopNode(id int) {
	c.allowGoroutines()
	n := c.node(id)
	p := n.process
	p.life.do(func() {
		if p.life.stopping {
			return
		}
		if s := p.nats; s != nil && s.gateway.opened && !s.gateway.started.Load() { // a stop never runs beside a step of the start
			c.clock.AfterFunc(gatewayPoll, func() { p.life.do(func() { c.StopNode(id) }) })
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
