package brokersim

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/wal/record"
)

var (
	sickSeeds     = flag.Int("sim.sick", long.Size(1, 12), "how many seeds with a sick node to run")
	firstSickSeed = flag.Uint64("sim.sick-seed", 0, "the first of them")
)

// Twelve seeds have each kind of sickness, alone and beside the replacement of another node. Of the next twelve the sick node restarts.
func TestOneSickNodeIsNoWorseThanADeadOne(t *testing.T) {
	kinds := []string{"clock-ahead", "clock-behind", "full", "freeze", "hang", "slow"}
	for i := range uint64(*sickSeeds) {
		seed := *firstSickSeed + i
		p := Draw(seed, 0, 35*time.Second)
		p.knobs.pause = max(p.knobs.pause, 100*time.Millisecond)
		r := Stream(seed, streamFaults)
		sick := Fault{At: 17 * time.Second, Kind: kinds[seed%6], A: 1 + r.IntN(p.Nodes), For: 15 * time.Second}
		if sick.Kind == "slow" {
			sick.For = 40 * time.Second // which makes each sync take 2 s
		}
		p.Faults = []Fault{sick}
		beside := func(kind string, node int) {
			at := time.Duration(15000+r.IntN(12000)) * time.Millisecond
			p.Faults = append(p.Faults, Fault{At: at, Kind: kind, A: node, For: time.Second})
		}
		if seed/6%2 == 1 {
			beside("wipe", sick.A%p.Nodes+1)
		}
		if seed/12%2 == 1 {
			beside("kill", sick.A)
		}
		o, err := Play(p)
		if err != nil {
			t.Fatal(err)
		}
		if o.Broken != nil {
			t.Errorf("-sim.sick-seed %d: %v\n%s\n%s", seed, o.Broken, p, o.Trace.Last(15))
		}
	}
}

// ward returns three nodes with these broker configs, each of which leads a partition of orders.
func ward(t *testing.T, files bool, broker, topic map[string]string) *Cluster {
	p := newPlan(3, 3, 0)
	p.knobs.files, p.knobs.caching, p.knobs.pause = files, false, 200*time.Millisecond
	c := New(t, p.apply)
	maps.Copy(c.static, broker)
	c.onAll(c.Restart)
	c.createTopic("orders", 3, 3, topic)
	c.Run(3 * time.Second)
	if got := slices.Sorted(slices.Values(c.orderLeaders())); !slices.Equal(got, []int{1, 2, 3}) {
		t.Fatalf("got the leaders %v, want each node once", got)
	}
	return c
}

func (c *Cluster) onAll(f func(id int)) {
	for _, n := range c.nodes {
		f(int(n.id))
	}
}

func (c *Cluster) orderLeaders() []int {
	return []int{c.Leader("orders", 0), c.Leader("orders", 1), c.Leader("orders", 2)}
}

var eagerRetention = map[string]string{"log.retention.check.interval.ms": "200"}

func TestLeadersStayIfAllNodesAreSick(t *testing.T) {
	long.Test(t)
	for name, set := range map[string]func(c *Cluster, id int, on time.Duration){
		"full":   func(c *Cluster, id int, on time.Duration) { c.FillDisk(id, on > 0) },
		"slow":   func(c *Cluster, id int, on time.Duration) { c.SlowDisk(id, on*time.Duration(2+id)*time.Second/2) },
		"clocks": func(c *Cluster, id int, on time.Duration) { c.setClock(id, on*time.Duration(id)*wrongBy) },
	} {
		t.Run(name, func(t *testing.T) {
			c := ward(t, false, eagerRetention, nil)
			c.Produce("orders", 3)
			c.Run(time.Second)
			want := c.orderLeaders()
			for _, on := range []time.Duration{1, 0} {
				c.onAll(func(id int) { set(c, id, on); c.Run(200 * time.Millisecond) })
				c.Run(25 * time.Second)
				if got := c.orderLeaders(); !slices.Equal(got, want) {
					t.Fatalf("got the leaders %v, want %v", got, want)
				}
				if s, _ := c.node(1).inside.Monitor().Status(2); (s.Sick != 0 || s.ClockUnconfirmed) != (on > 0) {
					t.Errorf("with the fault %t: got the status %+v", on > 0, s)
				}
			}
			if got := c.state(c.node(1), "orders", 0).LogStart; got != 0 {
				t.Errorf("got the log start %d, want 0", got)
			}
			c.Check()
		})
	}
}

func TestLeadershipReturnsOnlyAfterRecovery(t *testing.T) {
	c := ward(t, false, map[string]string{"leader.imbalance.check.interval.seconds": "1"}, nil)
	want, led := c.orderLeaders(), slices.Index(c.orderLeaders(), 1)
	epoch := c.LeaderEpoch("orders", led)
	for i := range 10 {
		c.FillDisk(1, i%2 == 0)
		c.Run(3 * time.Second)
	}
	if got := c.LeaderEpoch("orders", led); got != epoch+1 {
		t.Errorf("got %d elections, want 1", got-epoch)
	}
	if n, _ := c.node(2).inside.Image().Node(1); n.Sick != msg.FullDisk {
		t.Errorf("got %q in the metadata, want a full disk", n.Sick)
	}
	c.Run(40 * time.Second)
	if got := c.orderLeaders(); !slices.Equal(got, want) {
		t.Errorf("got the leaders %v, want %v", got, want)
	}
}

func TestRetentionFreesAFullFollower(t *testing.T) {
	c := ward(t, true, eagerRetention, map[string]string{"retention.ms": "600000"})
	c.Produce("orders", 3)
	c.Run(2 * time.Second)
	c.FillDisk(1, true)
	c.Run(time.Second)
	followed := slices.Index(c.orderLeaders(), 2)
	before := c.state(c.node(1), "orders", followed)
	c.Run(3 * time.Second)
	if got, led := c.LogEnd(1, "orders", followed), c.LogEnd(2, "orders", followed); got != before.LogEnd || led <= got {
		t.Fatalf("got the log end %d at the full node and %d at the leader, want %d and more", got, led, before.LogEnd)
	}
	c.clients.quiet = true
	c.Run(time.Second)
	c.onAll(func(id int) { c.JumpClock(id, time.Hour) })
	c.Run(3 * time.Second)
	if got := c.node(1).disk.real.open[c.topics[1].partitions[followed].String()].Size(); got != 0 {
		t.Errorf("got %d of %d bytes on the full disk, want none", got, before.Size)
	}
	c.Check()
}

func TestRecordsAreRejectedButExpireWhileAMajorityIsFull(t *testing.T) {
	c := ward(t, true, eagerRetention, map[string]string{"retention.ms": "600000"})
	c.Produce("orders", 3)
	c.Run(2 * time.Second)
	c.FillDisk(1, true)
	c.FillDisk(2, true)
	c.Run(5 * time.Second)
	want := c.Acknowledged()
	c.onAll(func(id int) { c.JumpClock(id, time.Hour) })
	c.Run(5 * time.Second)
	for i := range 9 {
		if s := c.state(c.nodes[i/3], "orders", i%3); s.LogStart != s.LogEnd || c.Acknowledged() != want {
			t.Errorf("node %d: got the offsets %d to %d and %d new records, want none", i/3+1, s.LogStart, s.LogEnd, c.Acknowledged()-want)
		}
	}
	c.Check()
}

func TestIdleGroupLeavesALeaderThatIsStuck(t *testing.T) {
	c := ward(t, false, nil, map[string]string{"segment.ms": "600000"})
	c.Produce("orders", 3)
	c.Run(time.Second)
	c.clients.quiet = true
	c.onAll(func(id int) { c.JumpClock(id, time.Hour) })
	c.Run(3 * time.Second)
	c.freezeDisk(1, 20*time.Second)
	c.node(1).retain() // which rolls the logs, and sends nothing
	c.Run(slowWithin)
	if got, stuck := c.orderLeaders(), len(c.node(1).disk.stuck); slices.Min(got) < 2 || stuck < 3 {
		t.Errorf("got the leaders %v and %d stuck actors, want nodes 2 and 3, and at least 3", got, stuck)
	}
	c.Check()
}

// call sends a request to a node, and reports whether it has ended after some time.
func (c *Cluster) call(id int, q kmsg.Request, wait time.Duration) (response kmsg.Response, ended bool) {
	a, err := c.asker(c.node(id), "test")
	if err != nil {
		c.t.Fatal(err)
	}
	a.ask(q, func(r kmsg.Response) { response, ended = r, true })
	c.Run(wait)
	return response, ended
}

func (c *Cluster) orderAt(id int) *kmsg.ProduceRequest {
	return &kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 30000, Topics: []kmsg.ProduceRequestTopic{{
		Topic: "orders", Partitions: []kmsg.ProduceRequestTopicPartition{{
			Partition: int32(slices.Index(c.orderLeaders(), id)), Records: record.Build([]record.Record{{}}, c.clock.Now()),
		}},
	}}}
}

func TestProducerDoesNotWaitForALeaderThatIsStuck(t *testing.T) {
	c := ward(t, false, nil, nil)
	led := slices.Index(c.orderLeaders(), 1)
	c.freezeDisk(1, 20*time.Second)
	if _, ended := c.call(1, c.orderAt(1), slowWithin); !ended {
		t.Errorf("the request still waits after %v, want a response or a closed connection", slowWithin)
	}
	if s := c.state(c.node(1), "orders", led); s.Role == msg.Leader {
		t.Errorf("got the view %+v, want none that has gateways take its requests", s)
	}
	c.Check()
}

func TestNodeIsFencedAndServesNobodyWhileItsMetadataIsStuck(t *testing.T) {
	c := ward(t, false, nil, nil)
	c.freezeDisk(3, 25*time.Second)
	c.Produce("orders", 3)
	for _, want := range []bool{false, true} {
		c.Run(20 * time.Second)
		if got := c.node(1).inside.Image().Alive(3); got != want {
			t.Errorf("at %v: got alive %t, want %t", c.Now(), got, want)
		}
		if r, _ := c.call(3, &kmsg.MetadataRequest{Version: 9}, time.Second); (r != nil) != want {
			t.Errorf("at %v: got the metadata %v, want a response: %t", c.Now(), r, want)
		}
	}
}

func TestFullFollowerSendsConsumersToTheLeader(t *testing.T) {
	c := ward(t, false, nil, nil)
	c.FillDisk(1, true)
	c.Run(3 * time.Second)
	r, _ := c.call(1, &kmsg.FetchRequest{Version: 11, ReplicaID: -1, SessionEpoch: -1, Topics: []kmsg.FetchRequestTopic{{
		Topic: "orders", Partitions: []kmsg.FetchRequestTopicPartition{kmsg.NewFetchRequestTopicPartition()},
	}}}, time.Second)
	if got := kerr.ErrorForCode(r.(*kmsg.FetchResponse).Topics[0].Partitions[0].ErrorCode); got != kerr.NotLeaderForPartition {
		t.Errorf("got %v, want %v", got, kerr.NotLeaderForPartition)
	}
}

func TestNodeFarBehindStampsRecordsWithTheTimeOfTheMajority(t *testing.T) {
	c := ward(t, false, nil, map[string]string{"message.timestamp.type": "LogAppendTime"})
	c.setClock(1, -wrongBy)
	r, _ := c.call(1, c.orderAt(1), 200*time.Millisecond)
	got := time.UnixMilli(r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].LogAppendTime)
	if got.Sub(c.clock.Now()).Abs() > clockTolerance {
		t.Errorf("got the timestamp %v, want about %v", got, c.clock.Now())
	}
}

func TestNothingExpiresUntilAMajorityAgreesOnTheTime(t *testing.T) {
	c := ward(t, false, map[string]string{
		"log.retention.check.interval.ms": "200", "offsets.retention.check.interval.ms": "200",
		"transaction.remove.expired.transaction.cleanup.interval.ms": "200",
	}, nil)
	c.Produce("orders", 3)
	for kind := range int8(2) {
		c.call(1, &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: "a", CoordinatorType: kind}, 2*time.Second)
	}
	c.clients.quiet = true
	c.onAll(func(id int) {
		c.call(id, &kmsg.InitProducerIDRequest{Version: 1, TransactionalID: new("a"), TransactionTimeoutMillis: 1000}, time.Second)
		c.call(id, &kmsg.OffsetCommitRequest{Version: 7, Group: "a", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{{
			Topic: "orders", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 1}},
		}}}, time.Second)
	})
	expect := func(want string) {
		t.Helper()
		c.Run(8 * time.Second)
		groups, ids := 0, 0
		c.onAll(func(id int) {
			r, _ := c.call(id, &kmsg.ListGroupsRequest{}, time.Second)
			groups += len(r.(*kmsg.ListGroupsResponse).Groups)
			r, _ = c.call(id, kmsg.NewPtrListTransactionsRequest(), time.Second)
			ids += len(r.(*kmsg.ListTransactionsResponse).TransactionStates)
		})
		p, _ := c.node(c.Leader("orders", 0)).partition(c.topics[1].partitions[0])
		v := p.View()
		producers, err := v.Producers()
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(groups, ids, len(producers), v.State().LogStart == 0); got != want {
			t.Errorf("groups, transactional ids, producers, records: got %s, want %s", got, want)
		}
	}
	c.onAll(func(id int) { c.JumpClock(id, time.Duration(id)*wrongBy); c.Restart(id) })
	expect("1 1 1 true")
	c.onAll(func(id int) { c.setClock(id, 4*wrongBy) })
	expect("0 0 0 false")
}
