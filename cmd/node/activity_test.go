package node

import (
	"encoding/json"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/top"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/scratch"
	"github.com/troupe/troupe/wal"
)

func startThree(t *testing.T, change func(*Options)) (nodes []*Node) {
	var seeds []string
	for id := range msg.NodeID(3) {
		o := withPeers(options(t, scratch.Dir(t)), seeds...)
		o.ID, o.NATS, o.Routes = id+1, "127.0.0.1:0", "127.0.0.1:0"
		change(&o)
		nodes = append(nodes, start(t, o))
		seeds = []string{nodes[0].PeerAddr()}
	}
	return nodes
}

func awaitTop(t *testing.T, n *Node, want string, holds func(*top.Snapshot) bool) {
	t.Helper()
	poll.NoError(t, func() error {
		var s top.Snapshot
		status, body := get(t, n, "/admin/top")
		return poll.Want(status == 200 && json.Unmarshal([]byte(body), &s) == nil && holds(&s), "got %.6000s, want %s", body, want)
	})
}

func awaitClient(t *testing.T, n *Node, id, want string, holds func(top.Client) bool) {
	t.Helper()
	awaitTop(t, n, id+" "+want, func(s *top.Snapshot) bool {
		return slices.ContainsFunc(s.Clients, func(c top.Client) bool { return c.ID == id && holds(c) })
	})
}

func TestTopDescribesClientsOfEachProtocol(t *testing.T) {
	t.Parallel()
	o := options(t, scratch.Dir(t))
	o.NATS = "127.0.0.1:0"
	n := start(t, o)
	createTopic(t, n, "orders", 1)
	admin := kadm.NewClient(client(t, n))
	c := crowdAt(t, n)
	for protocol, dial := range c.protocols() {
		if _, err := admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"max.message.bytes": new("62")}, protocol); err != nil {
			t.Fatal(err)
		}
		one := dial(protocol+"/1.2", false)
		t.Cleanup(one.close)
		c.repeat(100*time.Millisecond, func(int) {
			one.produce("orders", "key", 10)
			one.produce(protocol, "too large", 1)
		})
	}
	for protocol, library := range map[string]string{"kafka": "kgo", "nats": "go", "http": "http"} {
		awaitClient(t, n, protocol+"/1.2", "with its library, batches and errors", func(c top.Client) bool {
			return c.Protocol == protocol && c.Library == library && c.Version != "" && c.Address == "127.0.0.1" && c.User == "ANONYMOUS" &&
				min(c.BytesIn, c.BytesOut, c.RecordsIn, c.Requests, c.Errors) > 0 && (c.BatchRecords > 1) == (protocol != "nats")
		})
		topic, _ := n.image.Load().Topic(protocol)
		awaitTop(t, n, "rejections over "+protocol, func(*top.Snapshot) bool { return n.actors.host.TakeTraffic()[topic.ID].Rejected > 0 })
	}
}

func TestTopTellsTheNATSClientsOfOneUserApart(t *testing.T) {
	t.Parallel()
	s := newSecured(t, "ann")
	createTopic(t, s.node, "orders", 1)
	s.allow("ann", kadm.NewACLs().Topics("orders").Operations(kmsg.ACLOperationWrite))
	allowed, denied := s.connect("ann", nats.Name("allowed")), s.connect("ann", nats.Name("denied"))
	silent := s.connect("ann", nats.Name("silent"))
	crowdAt(t, s.node).repeat(50*time.Millisecond, func(int) {
		_, _ = allowed.RequestWithContext(t.Context(), "troupe.orders", make([]byte, 900))
		_, _ = denied.RequestWithContext(t.Context(), "troupe.secrets", nil)
		_ = silent.Publish("troupe.orders", nil)
	})
	awaitClient(t, s.node, "allowed", "with records", func(c top.Client) bool {
		return c.User == "ann" && c.RecordsIn > 0 && c.Errors == 0
	})
	awaitClient(t, s.node, "denied", "with errors", func(c top.Client) bool { return c.RecordsIn == 0 && c.Errors > 0 })
	awaitClient(t, s.node, "silent", "with records", func(c top.Client) bool { return c.RecordsIn > 0 })
	s.setQuota("producer_byte_rate", 10, "user", "ann")
	awaitClient(t, s.node, "allowed", "throttled", func(c top.Client) bool { return c.Throttled > 0 })
}

// laggingDisk is the real disk, which takes longer to make anything durable while lags returns true.
type laggingDisk struct {
	wal.Disk
	lags func() bool
}

func (d laggingDisk) wait() {
	if d.lags() {
		time.Sleep(150 * time.Millisecond)
	}
}

func (d laggingDisk) Sync(f *os.File) error {
	d.wait()
	return d.Disk.Sync(f)
}

func (d laggingDisk) WriteDirect(f *os.File, p []byte, off int64) error {
	d.wait()
	return d.Disk.WriteDirect(f, p, off)
}

func (laggingDisk) SyncAll(*os.File) error { return wal.ErrNoSyncAll }

func TestTopSaysWhatSlowRequestsWaitFor(t *testing.T) {
	long.Test(t)
	t.Parallel()
	var slow [4]atomic.Bool
	nodes := startThree(t, func(o *Options) { o.Disk = laggingDisk{wal.RealDisk(), slow[o.ID].Load} })
	s := &secured{T: t, admin: kadm.NewClient(client(t, nodes[0]))}
	if _, err := s.admin.CreateTopic(t.Context(), 1, 3, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	c := crowdAt(t, nodes[0])
	producer := c.dialKafka("app", false)
	t.Cleanup(producer.close)
	c.repeat(20*time.Millisecond, func(int) { producer.produce("orders", "key", 10) })
	awaitStage := func(name string, slowLeader, slowFollowers bool, stage func(top.SlowNode) float64) {
		awaitTop(t, nodes[0], "most time in "+name, func(s *top.Snapshot) bool {
			for id := range slow {
				leads := slices.ContainsFunc(s.Partitions, func(p top.Partition) bool {
					return p.Topic.Topic == "orders" && int(p.Node) == id
				})
				slow[id].Store(leads && slowLeader || !leads && slowFollowers)
			}
			return slices.ContainsFunc(s.Slow, func(n top.SlowNode) bool { return 2*stage(n) > n.Quota+n.Queue+n.Disk+n.Replication })
		})
	}
	awaitStage("disk", true, true, func(n top.SlowNode) float64 { return n.Disk })
	awaitStage("replication", false, true, func(n top.SlowNode) float64 { return n.Replication })
	s.setQuota("producer_byte_rate", 200, "client-id", "app")
	awaitStage("quota", false, false, func(n top.SlowNode) float64 { return n.Quota })
}
