package node

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/scratch"
	"github.com/troupe/troupe/wal/objects"
)

func createTiered(t *testing.T, n *Node) {
	t.Helper()
	configs := map[string]*string{"remote.storage.enable": new("true"), "segment.ms": new("50")}
	c := kadm.NewClient(client(t, n))
	poll.NoError(t, func() error { // until all nodes have read the marker
		_, err := c.CreateTopic(t.Context(), 1, -1, configs, "tiered")
		return err
	})
}

func expectSuspension(t *testing.T, n *Node, when, want string) {
	t.Helper()
	if got := n.Image().Collector().Suspended; !strings.Contains(got, want) || want == "" && got != "" {
		t.Fatalf("%s: got the suspension %q, want %q", when, got, want)
	}
}

func adopt(t *testing.T, n *Node) {
	t.Helper()
	poll.NoError(t, func() error {
		_, err := admin.Await(n.adminClient(), hangAfter, func() *msg.AlterCollector {
			return &msg.AlterCollector{State: n.Image().Collector().Adopted()}
		})
		return err
	})
}

func TestNodeAtNewAddressesKeepsItsObjectsUntilItIsAdopted(t *testing.T) {
	t.Parallel()
	o, free := options(t, scratch.Dir(t)), ports.Free(t, 5)
	o.ObjectStore = objects.Directory(scratch.Dir(t))
	var n *Node
	restartAt := func(kafka, peer string) {
		if n != nil {
			stop(t, n)
		}
		o.Kafka, o.Peer = []Listener{{Name: "PLAINTEXT", Bind: kafka}}, peer
		n = start(t, o)
	}
	restartAt(free[0], free[1])
	restartAt(free[2], free[3])
	expectSuspension(t, n, "without a use of the store", "")
	createTiered(t, n)
	restartAt(free[4], free[3])
	expectSuspension(t, n, "with the same peer address", "")
	restartAt("127.0.0.1:0", "127.0.0.1:0")
	expectSuspension(t, n, "with any free ports", "")
	restartAt(free[0], free[1])
	expectSuspension(t, n, "at new addresses", "new addresses")
	restartAt(free[0], free[1])
	expectSuspension(t, n, "after another restart", "new addresses")
	adopt(t, n)
	restartAt(free[0], free[1])
	expectSuspension(t, n, "after the adoption", "")
}

func TestPeerAddressOnLoopbackExcusesOnlyOneMovedListener(t *testing.T) {
	t.Parallel()
	o, free := options(t, scratch.Dir(t)), ports.Free(t, 6)
	o.ObjectStore, o.Peer, o.HTTP = objects.Directory(scratch.Dir(t)), free[0], free[1]
	restartAt := func(n *Node, kafka, http string) *Node {
		stop(t, n)
		o.Kafka, o.HTTP = []Listener{{Name: "PLAINTEXT", Bind: kafka}}, http
		return start(t, o)
	}
	n := start(t, o)
	createTiered(t, n)
	n = restartAt(n, free[2], free[1])
	expectSuspension(t, n, "with another Kafka address", "")
	n = restartAt(n, free[2], free[3])
	expectSuspension(t, n, "with another HTTP address", "")
	n = restartAt(n, free[4], free[5])
	expectSuspension(t, n, "with only the peer address left", "new addresses")
}

func TestDefaultedHostDoesNotStandInForAChosenOne(t *testing.T) {
	t.Parallel()
	o, free := options(t, scratch.Dir(t)), ports.Free(t, 2)
	o.ObjectStore, o.Kafka[0].Bind, o.Peer = objects.Directory(scratch.Dir(t)), free[0], free[1]
	o.Listen = func(network, address string) (net.Listener, error) {
		return net.Listen(network, withHost("127.0.0.1", address))
	}
	n := start(t, o)
	createTiered(t, n)
	o.Peer = withHost("0.0.0.0", o.Peer)
	for _, step := range []struct{ when, advertise, want string }{
		{"with defaulted hosts", "", ""},
		{"with a chosen host", "prod.invalid", "new addresses"},
		{"after a restart", "prod.invalid", ""},
		{"with another chosen host", "staging.invalid", "new addresses"},
		{"without the chosen host", "", "new addresses"},
		{"with defaulted hosts again", "", ""},
	} {
		stop(t, n)
		o.Kafka = []Listener{{Name: "PLAINTEXT", Bind: withHost("0.0.0.0", free[0])}}
		if step.advertise != "" {
			o.Kafka[0].Advertise = withHost(step.advertise, free[0])
		}
		n = start(t, o)
		expectSuspension(t, n, step.when, step.want)
		adopt(t, n)
	}
	for _, at := range n.presentAddresses() {
		if at.Host != "" {
			t.Errorf("with defaulted hosts: got the address %v, want one that matches a container's former name", at)
		}
	}
}

func TestClusterIsTakenForACopyOnlyIfAllItsAddressesChangeAtOnce(t *testing.T) {
	long.Test(t)
	t.Parallel()
	store := objects.Directory(scratch.Dir(t))
	nodes := startTogether(t, func(o *Options, peers []string, _ int) {
		o.Seeds, o.ObjectStore, o.Kafka[0].Bind = peers, store, ports.Free(t, 1)[0]
	})
	createTiered(t, nodes[0])
	for i, n := range nodes {
		stop(t, n)
		o, free := n.o, ports.Free(t, 2)
		o.Kafka, o.Peer = []Listener{{Name: "PLAINTEXT", Bind: free[0]}}, free[1]
		nodes[i] = start(t, o)
		expectSuspension(t, nodes[i], "after one node has moved", "")
	}
	for _, n := range nodes {
		stop(t, n)
	}
	for _, n := range startTogether(t, func(o *Options, peers []string, i int) {
		o.Dir, o.Seeds, o.ObjectStore, o.Kafka[0].Bind = nodes[i].o.Dir, peers, store, ports.Free(t, 1)[0]
	}) {
		expectSuspension(t, n, "after all nodes have moved", "new addresses")
	}
}

func TestNodeOnASnapshotKeepsLaterUploadsUntilItIsAdopted(t *testing.T) {
	t.Parallel()
	o, store, snapshot, claims := options(t, scratch.Dir(t)), scratch.Dir(t), scratch.Dir(t), scratch.Dir(t)
	o.ObjectStore, o.Static = objects.Directory(store), map[string]string{"log.retention.check.interval.ms": "50"}
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	upload := func(n *Node, end int64) {
		check(client(t, n).ProduceSync(t.Context(), &kgo.Record{Topic: "tiered", Value: []byte("v")}).FirstErr())
		topic, _ := n.Image().Topic("tiered")
		p, _ := n.actors.host.Partition(msg.TopicPartition{Topic: topic.ID})
		poll.Until(t, "the upload", func() bool { return p.View().State().Tier.Remote.End == end })
		stop(t, n)
	}
	n := start(t, o)
	createTiered(t, n)
	stored := filepath.Join(store, n.Image().StorageID(), "claims")
	poll.Until(t, "the first claim", func() bool {
		found, _ := os.ReadDir(stored)
		return len(found) > 0
	})
	upload(n, 1)
	check(os.CopyFS(snapshot, os.DirFS(o.Dir)))
	check(os.CopyFS(claims, os.DirFS(stored)))
	upload(start(t, o), 2)
	check(os.RemoveAll(stored)) // as if the node had kept running, and had been lost before its next claim
	check(os.CopyFS(stored, os.DirFS(claims)))

	o.Dir, o.Static["remote.log.gc.grace.ms"] = snapshot, "1000"
	n = start(t, o)
	deleted := func() bool {
		stats := n.actors.collector.stats.Load()
		return stats != nil && stats.Deleted > 0
	}
	poll.Until(t, "a decision", func() bool { return n.Image().Collector().Suspended != "" || deleted() })
	expectSuspension(t, n, "on the snapshot", "partition 0 of topic tiered that its log lacks, at the offsets 1 to 1")
	adopt(t, n)
	poll.Until(t, "the deletion", deleted)
	expectSuspension(t, n, "after the adoption", "")
}

func TestOnlyVoterMovesUnnoticedBesideANodeThatStays(t *testing.T) {
	t.Parallel()
	first, free := options(t, scratch.Dir(t)), ports.Free(t, 4)
	first.ObjectStore, first.Kafka[0].Bind, first.Peer = objects.Directory(scratch.Dir(t)), free[0], free[1]
	voter, second := start(t, first), withPeers(options(t, scratch.Dir(t)), first.Peer)
	second.ID, second.ObjectStore = 2, first.ObjectStore
	start(t, second)
	createTiered(t, voter)
	stop(t, voter)
	first.Kafka, first.Peer = []Listener{{Name: "PLAINTEXT", Bind: free[2]}}, free[3]
	expectSuspension(t, start(t, first), "after the voter has moved", "")
}
