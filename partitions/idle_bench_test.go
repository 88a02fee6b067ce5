package partitions

import (
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/leaders"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/wal"
)

// loopback is the Transport of a node whose peers are in the same process.
type loopback struct {
	from  msg.NodeID
	hosts map[msg.NodeID]*Host
}

func (w *loopback) Send(to msg.NodeID, id msg.TopicPartition, messages []*raftpb.Message) {
	if p, ok := w.hosts[to].Partition(id); ok {
		for _, m := range messages {
			_ = p.Post(&Step{Message: m, From: w.from})
		}
	}
}

func (w *loopback) Release([]byte) {}

func (w *loopback) Echo(msg.NodeID) time.Time { return time.Now() }

func (*loopback) RoundTrip(msg.NodeID) time.Duration { return 0 }

// BenchmarkIdle is what replicas cost that nobody writes to: memory, and the processor's time, of which 1 is a core.
// Each group has a member on each of three nodes in this process.
func BenchmarkIdle(b *testing.B) {
	const groups, nodes = 1000, 3
	hosts := map[msg.NodeID]*Host{}
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	for id := range msg.NodeID(nodes) {
		store, err := wal.OpenStore(wal.Options{Dir: b.TempDir(), Log: zerolog.Nop(), Fatal: func(err error) { b.Error(err) }})
		if err != nil {
			b.Fatal(err)
		}
		sys := actors.NewSystem(actors.Options{Node: id, Log: zerolog.Nop()})
		hosts[id] = NewHost(HostOptions{System: sys, Store: store, Node: id, Log: zerolog.Nop(), Transport: &loopback{id, hosts}})
		n := &node{t: b, sys: sys, store: store, host: hosts[id]}
		b.Cleanup(n.stop)
	}
	voters := []replica.Voter{{Node: 0, RaftID: 1}, {Node: 1, RaftID: 2}, {Node: 2, RaftID: 3}}
	for i := range int32(groups) {
		for id := range msg.NodeID(nodes) {
			s := replica.Spec{ID: msg.TopicPartition{Topic: msg.TopicID{7}, Partition: i}, Topic: "t", Self: uint64(id) + 1, Voters: voters,
				TopicConfig: replicatest.TopicConfig()}
			if err := hosts[id].Start(s); err != nil {
				b.Fatal(err)
			}
		}
	}
	for _, h := range hosts {
		for _, id := range h.All() {
			(&node{t: b, host: h, watch: leaders.NewWatch(clock.System())}).awaitLeader(id, 0)
		}
	}
	time.Sleep(4 * time.Second) // idle groups stop ticking
	runtime.GC()
	runtime.ReadMemStats(&after)
	for b.Loop() {
		busy := processorTime(b)
		time.Sleep(5 * time.Second)
		perSecond := (processorTime(b) - busy).Seconds() / 5
		b.ReportMetric(perSecond*10_000/(groups*nodes), "cores/10k-replicas")
	}
	b.ReportMetric(float64(after.HeapAlloc+after.StackInuse-before.HeapAlloc-before.StackInuse)/(groups*nodes), "B/replica")
}

func processorTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
