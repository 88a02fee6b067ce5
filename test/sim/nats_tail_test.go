package sim_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/brokersim"
	"github.com/troupe/troupe/test/sim"
	"github.com/troupe/troupe/wal/record"
)

func TestTailHasEachRecordOnceWhileLeadersMoveAndOtherNodesRestart(t *testing.T) {
	for _, replicas := range []int{1, 3} {
		runOnce(t, func(s *sim.Scenario) {
			s.Inside(func(c *brokersim.Cluster) { c.CreateTopic("orders", 3, replicas) })
			conn := connectToNode(t, s, 1)
			defer conn.Close()
			tail, err := conn.SubscribeSync(protocol.TailSubject("orders"))
			if err != nil {
				t.Error(err)
				return
			}
			time.Sleep(time.Second)
			eachPartition := func(f func(int, brokersim.PartitionProbe)) {
				s.Inside(func(c *brokersim.Cluster) {
					_, all := c.Probe("orders")
					for i, p := range all {
						f(i, p)
					}
				})
			}
			for _, step := range []func(){
				func() { eachPartition(func(_ int, p brokersim.PartitionProbe) { p.Transfer() }) },
				func() { s.Inside(func(c *brokersim.Cluster) { c.StopNode(2) }) },
				func() { s.Inside(func(c *brokersim.Cluster) { c.Restart(2) }) },
			} {
				for i := range 100 {
					eachPartition(func(_ int, p brokersim.PartitionProbe) { p.Append(record.Record{Value: []byte("order")}) })
					if i == 10 {
						step()
					}
					time.Sleep(2 * time.Millisecond)
				}
				time.Sleep(3 * time.Second)
			}
			got := map[int][]int64{}
			for m, err := tail.NextMsg(time.Second); err == nil; m, err = tail.NextMsg(time.Second) {
				got[int(partitionOf(m))] = append(got[int(partitionOf(m))], number(m, protocol.OffsetHeader))
			}
			eachPartition(func(i int, p brokersim.PartitionProbe) {
				var want []int64
				p.Read(0, func(r record.Record) { want = append(want, r.Offset) })
				if len(want) == 0 || !slices.Equal(got[i], want) {
					t.Errorf("%d replicas, partition %d: got the offsets %v, want all %d in order", replicas, i, got[i], len(want))
				}
			})
		})
	}
}

// tailOfOrders is a subscriber at a node, with the offsets that it has got.
type tailOfOrders struct {
	*nats.Subscription
	offsets []int64
}

func subscribeToOrders(t *testing.T, conn *nats.Conn, queue string) *tailOfOrders {
	s, err := conn.QueueSubscribeSync(protocol.TailSubject("orders"), queue)
	if err != nil {
		t.Error(err)
	}
	time.Sleep(time.Second)
	return &tailOfOrders{Subscription: s}
}

// received waits for a second without a record.
func (o *tailOfOrders) received() []int64 {
	for m, err := o.NextMsg(time.Second); err == nil; m, err = o.NextMsg(time.Second) {
		o.offsets = append(o.offsets, number(m, protocol.OffsetHeader))
	}
	return o.offsets
}

// appendOrders appends ten records to the only partition, and returns its leader.
func appendOrders(s *sim.Scenario) (leader int) {
	for range 10 {
		s.Inside(func(c *brokersim.Cluster) {
			_, all := c.Probe("orders")
			leader = all[0].Leader
			all[0].Append(record.Record{Value: []byte("order")})
		})
		time.Sleep(10 * time.Millisecond)
	}
	return leader
}

func wantFirstOffsets(t *testing.T, who string, got []int64, count int) {
	var want []int64
	for offset := range int64(count) {
		want = append(want, offset)
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s: got the offsets %v, want the first %d", who, got, count)
	}
}

func TestFrozenNodeDelaysNoOtherTailAndCatchesUpWithItsOwn(t *testing.T) {
	runOnce(t, func(s *sim.Scenario) {
		s.Inside(func(c *brokersim.Cluster) { c.CreateTopic("orders", 1, 3) })
		tails := map[int]*tailOfOrders{}
		for node := 1; node <= 3; node++ {
			conn := connectToNode(t, s, node)
			defer conn.Close()
			tails[node] = subscribeToOrders(t, conn, "")
		}
		frozen := appendOrders(s)%3 + 1
		s.Inside(func(c *brokersim.Cluster) { c.Pause(frozen, 10*time.Second) })
		time.Sleep(3 * time.Second)
		appendOrders(s)
		wantFirstOffsets(t, "the tail of a running node", tails[frozen%3+1].received(), 20)
		time.Sleep(time.Minute)
		wantFirstOffsets(t, "the tail of the node that was frozen", tails[frozen].received(), 20)
	})
}

func TestQueueGroupOnTwoNodesSharesATailWithoutRepeatsForOthers(t *testing.T) {
	runOnce(t, func(s *sim.Scenario) {
		s.Inside(func(c *brokersim.Cluster) { c.CreateTopic("orders", 1, 3) })
		first, second := connectToNode(t, s, 1), connectToNode(t, s, 2)
		defer first.Close()
		defer second.Close()
		alone, staying := subscribeToOrders(t, first, ""), subscribeToOrders(t, first, "workers")
		appendOrders(s)
		leaving := subscribeToOrders(t, second, "workers")
		appendOrders(s)
		shared := leaving.received()
		if err := leaving.Unsubscribe(); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Second)
		appendOrders(s)
		wantFirstOffsets(t, "the subscriber without a group", alone.received(), 30)
		wantFirstOffsets(t, "the group", slices.Sorted(slices.Values(append(shared, staying.received()...))), 30)
	})
}

func TestOnlyTailCatchesUpAfterAFreezeWithoutAFurtherRecord(t *testing.T) {
	runOnce(t, func(s *sim.Scenario) {
		var frozen int
		s.Inside(func(c *brokersim.Cluster) {
			c.CreateTopic("orders", 1, 3)
			_, all := c.Probe("orders")
			frozen = all[0].Leader%3 + 1
		})
		conn := connectToNode(t, s, frozen)
		defer conn.Close()
		tail := subscribeToOrders(t, conn, "")
		appendOrders(s)
		s.Inside(func(c *brokersim.Cluster) { c.Pause(frozen, 20*time.Second) })
		time.Sleep(15 * time.Second)
		appendOrders(s)
		time.Sleep(time.Minute)
		wantFirstOffsets(t, "the tail", tail.received(), 20)
	})
}

// runOnce runs a scenario on three nodes that serve HTTP.
func runOnce(t *testing.T, scenario func(*sim.Scenario)) {
	for _, problem := range sim.RunOnce(t, 1, nil, scenario) {
		t.Error(problem)
	}
}

// connectToNode connects a NATS client that knows no other node. It returns nil after an error.
func connectToNode(t *testing.T, s *sim.Scenario, node int) *nats.Conn {
	var address string
	var dial natsDialer
	s.Inside(func(c *brokersim.Cluster) {
		address, dial = strings.Split(c.ServeNATS(), ",")[node-1], natsDialer(c.Dialer())
	})
	conn, err := nats.Connect(address, nats.SkipHostLookup(), nats.SetCustomDialer(dial), nats.SyncQueueLen(1024),
		nats.ReconnectWait(100*time.Millisecond))
	if err != nil {
		t.Error(err)
	}
	return conn
}
