package sim_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/sim"
	"github.com/troupe/troupe/wal/record"
)

func TestTailHasEachRecordOnceWhileLeadersMoveAndOtherNodesRestart(t *testing.T) {
	for _, replicas := range []int{1, 3} {
		runOnce(t, func(s *sim.Scenario) {
			s.Cluster(func(c *sim.Cluster) { c.CreateTopic("orders", 3, replicas) })
			conn := connectToNode(t, s, 1)
			defer conn.Close()
			tail, err := conn.SubscribeSync(protocol.TailSubject("orders"))
			if err != nil {
				t.Error(err)
				return
			}
			time.Sleep(time.Second)
			eachPartition := func(f func(int, sim.PartitionProbe)) {
				s.Cluster(func(c *sim.Cluster) {
					_, all := c.Probe("orders")
					for i, p := range all {
						f(i, p)
					}
				})
			}
			for _, step := range []func(){
				func() { eachPartition(func(_ int, p sim.PartitionProbe) { p.Transfer() }) },
				func() { s.Cluster(func(c *sim.Cluster) { c.StopNode(2) }) },
				func() { s.Cluster(func(c *sim.Cluster) { c.Restart(2) }) },
			} {
				for i := range 100 {
					eachPartition(func(_ int, p sim.PartitionProbe) { p.Append(record.Record{Value: []byte("order")}) })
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
			eachPartition(func(i int, p sim.PartitionProbe) {
				var want []int64
				p.Read(0, func(r record.Record) { want = append(want, r.Offset) })
				if len(want) == 0 || !slices.Equal(got[i], want) {
					t.Errorf("%d replicas, partition %d: got the offsets %v, want all %d in order", replicas, i, got[i], len(want))
				}
			})
		})
	}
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
	s.Cluster(func(c *sim.Cluster) {
		address, dial = strings.Split(c.ServeNATS(), ",")[node-1], natsDialer(c.Dialer())
	})
	conn, err := nats.Connect(address, nats.SkipHostLookup(), nats.SetCustomDialer(dial), nats.SyncQueueLen(1024),
		nats.ReconnectWait(100*time.Millisecond))
	if err != nil {
		t.Error(err)
	}
	return conn
}
